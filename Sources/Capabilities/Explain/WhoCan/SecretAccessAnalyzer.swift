internal import API
internal import Identities
internal import KMS
internal import Keyring
internal import Policies
internal import Secrets
internal import SignIn
internal import State

/// Determines what principals may do to one secret, based on its policy, their policies and its KMS keys.
struct SecretAccessAnalyzer: AccessAnalyzer {
    /// A key that encrypts versions of the secret.
    private struct VersionKey {
        /// Nil for the default key.
        let name: KeyName?
        let key: LoadedKey?
        let version: VersionID

        init(_ name: KeyName?, _ version: VersionID, _ services: Services) throws {
            self.name = name
            key = try name.flatMap { try services.keys.key($0) }
            self.version = version
        }
    }

    let secretAttributes: ParsedSecretAttributes
    let accountPrincipals: AccountPrincipals
    private let storedAttributes: SecretAccessAttributes
    /// Nil for a secret that is only planned.
    private let record: SecretRecord?
    let onlyAccount: AccountID?
    let actions: [QueriedAction]
    /// The keys of the existing versions, starting with that of the current version.
    private var readKeys: [VersionKey] = []
    /// The key that would encrypt a new version.
    private let writeKey: VersionKey

    var arn: String { secretAttributes.arn }
    var grantName: String { storedAttributes.arn.name.rawValue }
    var hasResourcePolicies: Bool {
        secretAttributes.policy != nil || (readKeys + [writeKey]).contains { $0.key != nil }
    }

    /// Returns the actions that read a secret's value or change the secret.
    static func allActions(_ services: Services) throws -> [QueriedAction] {
        let actionNames = services.offeredServices.flatMap { service in
            service.operations.filter {
                $0 is any SecretIDOperation.Type
                    && ($0 is GetSecretValue.Type || !$0.isReadOnly && !$0.isAuditedAsRead)
            }
            .map { "\(service.name):\($0.action)" }
        }
        return try Set(actionNames).sorted().map { try QueriedAction($0, on: "*", among: services.offeredServices) }
    }

    /// - Parameter principals: Those of the secret's account, if the caller has them already.
    /// - Returns: Nil if the secret no longer exists.
    init?(
        of address: SecretAddress, for actions: [QueriedAction], _ services: Services, within onlyAccount: AccountID?,
        principals: AccountPrincipals? = nil
    ) throws {
        let store = services.state.store
        guard let storedAttributes = try store.secrets.accessAttributes(of: address),
            let record = try store.secrets.record(at: address, withDeprecated: true),
            let account = try services.identities.account(record.account)
        else { return nil }
        secretAttributes = services.identities.attributes(of: storedAttributes)
        accountPrincipals = try principals ?? AccountPrincipals(of: account, services)
        self.record = record
        self.onlyAccount = onlyAccount
        self.actions = actions
        self.storedAttributes = storedAttributes
        writeKey = try VersionKey(record.writeKey(in: store.scope), .random(), services)
        let currentVersion = record.version(labelled: .current)
        for version in (currentVersion.map { [$0] } ?? []) + record.versions {
            let name = try store.secrets.keyID(of: version).map(KeyName.key)
            if !readKeys.contains(where: { $0.name == name }) {
                readKeys.append(try VersionKey(name, version.id, services))
            }
        }
        if readKeys.isEmpty { readKeys = [writeKey] }
    }

    /// Analyzes one value, under `key`, of a secret that need not exist.
    init(
        _ attributes: SecretAccessAttributes, record: SecretRecord? = nil, key: KeyName?,
        _ principals: AccountPrincipals
    ) throws {
        storedAttributes = attributes
        secretAttributes = principals.services.identities.attributes(of: attributes)
        accountPrincipals = principals
        self.record = record
        onlyAccount = nil
        actions = []
        writeKey = try VersionKey(key, .random(), principals.services)
        readKeys = [writeKey]
    }

    func notes() throws -> [String] {
        var notes =
            record?.deletion == nil
            ? [] : ["The secret is scheduled for deletion: nobody can read it before somebody restores it."]
        if accountPrincipals.account.identities.isDisabled {
            notes.append("The account \(storedAttributes.arn.account) is disabled, so nobody of it can call.")
        }
        for versionKey in readKeys + [writeKey] {
            guard let name = versionKey.name, versionKey.key.map(mayRevealKey) ?? true else { continue }
            let failure: KeyFailure? =
                if let key = versionKey.key { key.failure } else { name.notFound(in: accountPrincipals.services.scope) }
            if let note = failure.map({ "Nobody can use a KMS key of the secret: \($0)" }), !notes.contains(note) {
                notes.append(note)
            }
        }
        if record?.areValuesWithheld == true { notes.append(KeyAccessEvaluator.withheldReason) }
        return notes
    }

    func namedPrincipals() throws -> [AnalyzedPrincipal.Name] {
        var namedPrincipals = secretAttributes.policy?.namedPrincipals ?? []
        // Include the principals that the keys name: the secret's policy may allow a whole account, and the key only
        // some of its users and roles.
        if !namedPrincipals.isEmpty {
            namedPrincipals.formUnion(try principals(namedBy: (readKeys + [writeKey]).compactMap(\.key)))
        }
        return try namedPrincipals.compactMap(accountPrincipals.name)
    }

    func reasons(for action: QueriedAction, of principal: AnalyzedPrincipal) throws -> AccessReasons? {
        if Authorizer.isLockoutExemption(action.action, of: principal.principal, secretAttributes.name) {
            return AccessReasons()
        }
        var allReasons = principal.crossAccountCondition
        for requiredAction in [action.action] + (action.additionalAction.map { [Action($0)] } ?? []) {
            for evaluation in conditionalAccess(of: requiredAction, by: principal) {
                guard evaluation.isPossible else { return nil }
                allReasons.add(principal.reasons(evaluation, resourcePolicy: QueriedResource.secretPolicyLabel))
            }
        }
        if let counterpart = action.awsCounterpart,
            conditionalAccess(of: counterpart, by: principal).contains(where: \.isAlwaysDenied)
        {
            return nil
        }
        guard action.needsValue else { return allReasons }
        if action.readsValue, record?.areValuesWithheld == true { return nil }
        for (index, versionKey) in (action.readsValue ? readKeys : [writeKey]).enumerated() {
            guard
                let keyReasons = try reasons(
                    for: action.readsValue ? [.decrypt] : [.generateDataKey, .decrypt], on: versionKey, of: principal)
            else { continue }
            if index > 0 {
                allReasons.requiredConditions.append(
                    "the call asks for a version under another KMS key than the current one, such as \(versionKey.version)"
                )
            }
            allReasons.add(keyReasons)
            return allReasons
        }
        return nil
    }

    private func conditionalAccess(of action: Action, by principal: AnalyzedPrincipal) -> [ConditionalAccess] {
        requests(for: action, by: principal).map { $0.evaluate() }
    }

    /// Returns the requests that must all be allowed: for this region, and for a standby replica's primary.
    private func requests(for action: Action, by principal: AnalyzedPrincipal) -> [AnalyzedRequest] {
        let requestAttributes = RequestAttributes(
            call: principal, permissions: principal.permissions, resource: secretAttributes
        ) { _ in nil }
        let regions: [String?] = secretAttributes.standbyPrimaryRegion.map { [nil, $0] } ?? [nil]
        return regions.map { region in
            let name = region.map(secretAttributes.name.inRegion) ?? secretAttributes.name
            return AnalyzedRequest(
                action, on: name, policy: secretAttributes.policy, by: principal,
                isSetByCaller: { $0.isSetByCaller(inCallOf: action) },
                context: requestAttributes.inRegion(region).value)
        }
    }

    private func reasons(for keyActions: [Action], on versionKey: VersionKey, of principal: AnalyzedPrincipal) throws
        -> AccessReasons?
    {
        guard let name = versionKey.name else {
            return principal.permissions.basis.account == storedAttributes.arn.account
                || record?.sharesDefaultKey == true
                ? AccessReasons() : nil
        }
        guard let key = versionKey.key else { return nil }
        let primaryKeys = try accountPrincipals.services.primaryKeys(
            matching: key, in: secretAttributes.standbyPrimaryRegion, named: record?.kmsKeyID)
        let use = KeyUse(
            secret: storedAttributes.arn, version: versionKey.version,
            alias: name.aliasName, primaryKeys: primaryKeys)
        return try reasons(for: keyActions, on: key, use, of: principal)
    }
}

extension SecretAccessAnalyzer: ValueAccessAnalyzer {
    private static let read = Action("secretsmanager:\(GetSecretValue.name)")

    var hasCustomerKey: Bool { readKeys[0].name != nil }

    func mayDenyReading(by principal: AnalyzedPrincipal) -> Bool {
        requests(for: Self.read, by: principal).contains(where: \.mayBeDenied)
    }

    func allowsReading(by principal: AnalyzedPrincipal) -> Bool {
        requests(for: Self.read, by: principal).allSatisfy(\.isPossible)
    }

    func readDenials(of principal: AnalyzedPrincipal) -> [AnalyzedRequest.Denial] {
        requests(for: Self.read, by: principal).flatMap { $0.denials() }
    }

    func decryptionReasons(of principal: AnalyzedPrincipal) throws -> AccessReasons? {
        try reasons(for: [.decrypt], on: readKeys[0], of: principal)
    }

    func item(named name: String, withSameTags: Bool) throws -> SecretAccessAnalyzer {
        var attributes = storedAttributes
        attributes.arn.name = SecretName(name) ?? attributes.arn.name
        if !withSameTags { attributes.tags = [] }
        attributes.policy = nil
        return try SecretAccessAnalyzer(attributes, key: nil, accountPrincipals)
    }
}

extension SecretRecord {
    /// Returns the key that would encrypt a new version; nil for the default key.
    func writeKey(in scope: ARNScope) throws -> KeyName? {
        hasOwnKey ? try KeyName(kmsKeyID ?? "", for: account, in: scope) : nil
    }

    /// Whether other accounts may use values under the default key. This holds if the secret has a legacy key ID,
    /// stored before the cluster had KMS keys.
    var sharesDefaultKey: Bool { !hasOwnKey && !DefaultKey.isIdentified(by: kmsKeyID) }
}

extension ConditionKey {
    /// Whether the caller chooses this key's value through the input of a call on a secret.
    fileprivate func isSetByCaller(inCallOf action: Action) -> Bool {
        switch self {
        case .requestTag, .known(.tagKeys): action.name.hasSuffix("agResource")
        case .known(.versionID), .known(.versionStage): true
        case .known(.secretID), .known(.secretPrimaryRegion), .known(.secretResourceType),
            .known(.allowedRotationFunction):
            false
        case .known(let key):
            key.rawValue.hasPrefix("secretsmanager:") && action.name != "secretsmanager:\(GetSecretValue.name)"
        case .principalTag, .resourceTag, .other: false
        }
    }
}
