internal import API
internal import Access
internal import Crypto
internal import Encodings
internal import HTTPServer
internal import JSON
internal import Policies
internal import State

/// Operations that create and end grants (kms-api.md section 9). A grant is in effect on every node once the call
/// returns, so its token is only used to retire it.
extension KMS {
    enum CreateGrant: KMSOperation {
        static let grantsPerKeyMax = 1_000

        struct Input: InputStructure {
            let keyID: String
            let grantee: String
            let retiringPrincipal: String?
            let operations: [String]
            let constraints: GrantConstraints?
            let name: String?
            let isDryRun: Bool
            let hasServicePrincipal: Bool

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                hasServicePrincipal =
                    members.isPresent("GranteeServicePrincipal") || members.isPresent("RetiringServicePrincipal")
                grantee = hasServicePrincipal ? "" : members.required("GranteePrincipal", KMSShapes.principal)
                retiringPrincipal = members.optional("RetiringPrincipal", KMSShapes.principal)
                operations = members.required(
                    "Operations", StringListShape(count: 1...100, element: KMSShapes.grantOperation))
                constraints = members.optional("Constraints", StructureShape(GrantConstraints.self))
                name = members.optional("Name", KMSShapes.name)
                isDryRun = members.flag("DryRun")
            }

            fileprivate func scope() throws(APIError) -> KeyGrant.Scope {
                KeyGrant.Scope(operations: Set(operations).sorted(), constraint: try constraints?.constraint())
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            guard !input.hasServicePrincipal, input.constraints?.hasSourceARN != true else {
                throw .unsupportedByKMS("grants for services")
            }
            return try NamedKey(input.keyID, use: keyUse(input, try input.scope()), call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            let scope = try input.scope()
            try key.requireEnabled()
            try check(scope, isValidFor: key.record.spec.usage)
            var grant = KeyGrant(
                key: key.id, issuer: call.account, createdAt: call.now, grantee: try call.grantPrincipal(input.grantee),
                scope: scope)
            if let principal = input.retiringPrincipal { grant.retiringPrincipal = try call.grantPrincipal(principal) }
            grant.name = input.name
            grant.id = id(of: grant)
            let isNew = try key.grant(grant.id) == nil
            if isNew, try key.grantCount() >= grantsPerKeyMax {
                throw APIError(.limitExceeded, "A key can have \(grantsPerKeyMax) grants.")
            }
            guard !input.isDryRun else { throw .dryRun }
            let answer = ClosureOutput { [id = grant.id] json in
                json.member("GrantId", id)
                json.member("GrantToken", PageTokens.base64(Array("\(key.arn) \(id) \(call.requestID)".utf8)))
            }
            return isNew ? try call.propose([.grant(grant)], of: key, answer: answer) : .now(answer)
        }

        private static func check(_ scope: KeyGrant.Scope, isValidFor usage: KeyUsage) throws(APIError) {
            if let operation = scope.operations.first(where: { KeyUsage(requiredBy: $0) ?? usage != usage }) {
                throw APIError(
                    .validation, "A grant on a key whose usage is \(usage.rawValue) cannot allow \(operation).")
            }
            guard usage == .encryption || scope.constraint == nil else {
                throw APIError(
                    .validation, "A key whose usage is \(usage.rawValue) has no encryption context. Omit Constraints.")
            }
        }

        private static func keyUse(_ input: Input, _ scope: KeyGrant.Scope) -> KeyUse {
            var use = KeyUse(directContext: scope.constraint?.context, grant: scope)
            use.conditionValues["kms:grantoperations"] = .texts(scope.operations)
            use.conditionValues["kms:granteeprincipal"] = .text(input.grantee)
            use.conditionValues["kms:retiringprincipal"] = input.retiringPrincipal.map { .text($0) }
            use.conditionValues["kms:grantconstrainttype"] = scope.constraint.map { .text($0.memberName) }
            use.conditionValues["kms:grantisforawsresource"] = .flag(false)
            return use
        }

        /// Derives the grant ID. Identical grants with the same name get the same ID, so that a retried call creates no
        /// duplicate.
        private static func id(of grant: KeyGrant) -> String {
            var texts = [
                grant.key.uuid, grant.issuer.description, grant.grantee, grant.retiringPrincipal ?? "",
                grant.name ?? "\(RequestID.random())",
            ]
            texts += grant.scope.operations
            if let constraint = grant.scope.constraint {
                texts += [constraint.memberName] + constraint.context.flattenedPairs
            }
            let joined = texts.map { "\($0.utf8.count):\($0)" }.joined()
            return SHA256.hash(joined.utf8.span.bytes).hex
        }
    }

    enum RevokeGrant: KMSOperation {
        struct Input: InputStructure {
            let keyID: String
            let grantID: String
            let isDryRun: Bool

            init(reading members: inout Members) {
                keyID = members.required("KeyId", KMSShapes.keyID)
                grantID = members.required("GrantId", KMSShapes.grantID)
                isDryRun = members.flag("DryRun")
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> NamedKey {
            try NamedKey(input.keyID, call)
        }

        static func perform(_ input: Input, on key: LoadedKey, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
            let grant = try key.requireGrant(input.grantID)
            guard !input.isDryRun else { throw .dryRun }
            return try call.propose([.removeGrant(key.id, id: grant.id)], of: key)
        }
    }

    enum RetireGrant: KMSOperation {
        struct Input: InputStructure {
            let token: String?
            let keyID: String?
            let grantID: String?
            let isDryRun: Bool

            init(reading members: inout Members) {
                token = members.optional("GrantToken", KMSShapes.grantToken)
                keyID = members.optional("KeyId", KMSShapes.keyID)
                grantID = members.optional("GrantId", KMSShapes.grantID)
                isDryRun = members.flag("DryRun")
            }
        }

        static func target(of input: Input, _ call: Call) throws(APIError) -> GrantToRetire {
            let (keyID, grantID) = try keyAndGrantIDs(of: input)
            // An ARN may name another account's key, whose existence must not be revealed.
            return GrantToRetire(
                key: try call.keyName(keyID), id: grantID, hidesAbsence: input.keyID?.hasPrefix("arn:") == true)
        }

        static func perform(_ input: Input, on resolved: GrantToRetire.Resolved, _ call: Call) throws(APIError)
            -> Reply<
                ClosureOutput
            >
        {
            guard !input.isDryRun else { throw .dryRun }
            return try call.propose([.removeGrant(resolved.key.id, id: resolved.grant.id)], of: resolved.key)
        }

        private static func keyAndGrantIDs(of input: Input) throws(APIError) -> (keyID: String, grantID: String) {
            if let keyID = input.keyID, let grantID = input.grantID { return (keyID, grantID) }
            guard let token = input.token else {
                throw APIError(.validation, "Either a GrantToken, or a KeyId and a GrantId must be specified.")
            }
            let text = Base64.decode(token.utf8.span.bytes)?.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
            guard let tokenFields = text?.split(separator: " "), tokenFields.count == 3 else {
                throw APIError(.kms(.invalidGrantToken), nil)
            }
            return (String(tokenFields[0]), String(tokenFields[1]))
        }
    }
}

struct GrantConstraints: InputStructure {
    private let subset: EncryptionContext?
    private let exact: EncryptionContext?
    let hasSourceARN: Bool

    init(reading members: inout Members) {
        subset = members.optional("EncryptionContextSubset", EncryptionContextShape())
        exact = members.optional("EncryptionContextEquals", EncryptionContextShape())
        hasSourceARN = members.isPresent("SourceArn")
    }

    func constraint() throws(APIError) -> KeyGrant.Constraint? {
        // Terraform sends both, one of them empty.
        let subset = subset?.pairs.isEmpty == true ? nil : subset
        let exact = subset != nil && exact?.pairs.isEmpty == true ? nil : exact
        guard subset == nil || exact == nil else { throw APIError(.validation, "More than one constraint supplied") }
        guard let context = subset ?? exact else { return nil }
        try context.validate()
        guard context.pairs.count <= 8, context.pairs.allSatisfy({ $0.value.unicodeScalars.count <= 384 }) else {
            throw APIError(
                .validation, "A grant constraint can have 8 encryption context pairs, with values of 384 characters.")
        }
        return KeyGrant.Constraint(context, isExact: exact != nil)
    }
}

extension KeyGrant.Constraint {
    var memberName: String { isExact ? "EncryptionContextEquals" : "EncryptionContextSubset" }
}

extension Call {
    /// Validates a grantee or retiring principal and converts it to the form that grants store.
    func grantPrincipal(_ name: String) throws(APIError) -> String {
        let invalidPrincipalError = APIError(.kms(.invalidARN), "ARN does not refer to a valid principal: \(name)")
        guard (try? Policy(allowing: name))?.principalAccounts.isEmpty == false else { throw invalidPrincipalError }
        return try storedForm(principal: name, orThrow: invalidPrincipalError)
    }
}

extension LoadedKey {
    fileprivate func requireGrant(_ id: String) throws(APIError) -> KeyGrant {
        guard let existingGrant = try grant(id) else { throw .grantNotFound(id) }
        return existingGrant
    }
}

extension APIError {
    static func grantNotFound(_ id: String) -> APIError { APIError(.kms(.notFound), "Grant ID \(id) not found") }
}
