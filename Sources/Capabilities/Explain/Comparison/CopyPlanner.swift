internal import API
internal import Identities
internal import KMS
internal import Policies
internal import Secrets
internal import State

/// Decides what one caller's copy of a secret can carry to a new target, and compares the access to the result.
struct CopyPlanner {
    /// Each is the same for a missing and for a forbidden secret.
    enum Problem: String, Error {
        case source = "the source does not exist, has no such version, or you may not read it"
        case target = "the target is not a secret that you may create or write"
    }

    enum SourcePolicy: String { case none, allows, denies }

    struct Plan {
        let sourcePolicy: SourcePolicy
        let sourceKeyARN: String?
        var target: TargetPlan?
    }

    struct TargetPlan {
        /// Nil if the target was not looked up.
        let exists: Bool?
        /// Whether both secrets are in the caller's account.
        let isInCallersAccount: Bool
        var ended: [EndedProtection] = []
        var keyARN: String?
        var policy: String?
        var notCarried: [String] = []
    }

    private struct Secret {
        let attributes: SecretAccessAttributes
        let record: SecretRecord
    }

    /// Stands for the random end of a new secret's ARN.
    private static let plannedSuffix = ARNSuffix("000000") ?? .random()

    private static let openPolicy =
        #"{"Statement":[{"Effect":"Allow","Principal":"*","Action":"secretsmanager:GetSecretValue","Resource":"*"}]}"#

    private let call: Call
    private let permissions: CallerPermissions
    private var principalsByAccount: [AccountID: ComparedPrincipals] = [:]

    private var services: Services { call.services }

    init(_ call: Call, _ permissions: CallerPermissions) {
        self.call = call
        self.permissions = permissions
    }

    mutating func plan(_ copy: CompareSecretAccess.Copy) throws -> Result<Plan, Problem> {
        do {
            guard let source = try address(of: copy.sourceID).flatMap(find), try isReachable(source),
                let version = copy.sourceVersionID.map(source.record.version)
                    ?? source.record.version(labelled: .current),
                try mayRead(version, of: source)
            else { throw Problem.source }
            let key = try services.state.store.secrets.keyID(of: version)
            let policy = services.identities.attributes(of: source.attributes).policy
            var plan = Plan(
                sourcePolicy: policy.map { $0.hasDeny ? .denies : .allows } ?? .none,
                sourceKeyARN: key?.arn(in: services.scope))
            plan.target = try copy.targetID.map {
                try copy.assumesOpenTarget
                    ? planOpenTarget($0, from: source, key: key) : planTarget($0, from: source, key: key)
            }
            return .success(plan)
        } catch let problem as Problem { return .failure(problem) }
    }

    /// Finds every protection that a target of this name could end, whatever its own policy allows.
    private mutating func planOpenTarget(_ id: String, from source: Secret, key: KeyID?) throws -> TargetPlan {
        guard let name = address(of: id)?.key.name else { throw Problem.target }
        let principals = try principals(of: source.record.account)
        var target = planned(name, in: source.record.account)
        target.policy = Self.openPolicy
        let comparison = try AccessComparison(
            from: SecretAccessAnalyzer(
                source.attributes, record: source.record, key: key.map(KeyName.key), principals.account),
            to: SecretAccessAnalyzer(target, key: nil, principals.account), among: principals)
        return TargetPlan(
            exists: nil, isInCallersAccount: source.record.account == call.account,
            ended: try comparison.endedProtections())
    }

    private func planned(_ name: SecretName, in account: AccountID) -> SecretAccessAttributes {
        SecretAccessAttributes(
            arn: services.scope.arn(account: account, SecretReference(name: name, suffix: Self.plannedSuffix)),
            primaryRegion: services.scope.region, type: nil, tags: [], policy: nil, rotationFunction: nil)
    }

    private mutating func planTarget(_ id: String, from source: Secret, key: KeyID?) throws -> TargetPlan {
        guard let address = address(of: id) else { throw Problem.target }
        let existing = try find(address)
        let mayWrite =
            if let existing { try isReachable(existing) && isAllowed("PutSecretValue", on: existing.attributes) } else {
                try SecretName(id) != nil && mayCreate(id, key: nil)
            }
        guard mayWrite else { throw Problem.target }
        let principals = try principals(of: address.key.account)
        let before = try SecretAccessAnalyzer(
            source.attributes, record: source.record, key: key.map(KeyName.key), principals.account)
        var plan = TargetPlan(
            exists: existing != nil,
            isInCallersAccount: [source.record.account, address.key.account].allSatisfy { $0 == call.account })
        var hasPolicy = existing?.attributes.policy != nil
        if let existing {
            let after = try SecretAccessAnalyzer(
                existing.attributes, record: existing.record, key: existing.record.writeKey(in: services.scope),
                principals.account)
            plan.ended = try AccessComparison(from: before, to: after, among: principals).endedProtections()
        } else {
            var target = planned(address.key.name, in: call.account)
            if let policy = try carriedPolicy(from: source.attributes, to: target) {
                (target.policy, plan.policy) = policy
            }
            hasPolicy = target.policy != nil
            let usableKey = try key.flatMap { try mayUse($0, for: target.arn) ? $0 : nil }
            let result = try compare(before, to: target, offering: usableKey, among: principals)
            (plan.ended, plan.keyARN) = (result.ended, result.key?.arn(in: services.scope))
        }
        if key != nil, plan.keyARN == nil, existing?.record.hasOwnKey != true { plan.notCarried.append("its KMS key") }
        if source.attributes.policy != nil, !hasPolicy { plan.notCarried.append("its resource policy") }
        return plan
    }

    /// Takes the key, unless it would lock out a rightful reader of the target. Production should not depend on the key
    /// of staging, so a promotion takes it only if somebody would otherwise gain access.
    private func compare(
        _ source: SecretAccessAnalyzer, to target: SecretAccessAttributes, offering key: KeyID?,
        among principals: ComparedPrincipals
    ) throws -> (ended: [EndedProtection], key: KeyID?) {
        let plain = try AccessComparison(
            from: source, to: SecretAccessAnalyzer(target, key: nil, principals.account), among: principals)
        let (ended, rightfulReaders) = try plain.outcome()
        guard let key, !plain.isPromotion || ended.contains(where: { $0.kind == .key }) else { return (ended, nil) }
        let keyed = try SecretAccessAnalyzer(target, key: .key(key), principals.account)
        guard try rightfulReaders.allSatisfy({ try keyed.decryptionReasons(of: $0) != nil }) else {
            return (ended, nil)
        }
        guard !ended.isEmpty else { return ([], key) }
        return (try AccessComparison(from: source, to: keyed, among: principals).endedProtections(), key)
    }

    /// - Returns: The source's Deny statements, as stored and as PutResourcePolicy takes them. Nil if there are none,
    ///   or the caller could not read them, put them, or write the value afterwards.
    private func carriedPolicy(from source: SecretAccessAttributes, to target: SecretAccessAttributes) throws -> (
        String, String
    )? {
        guard let stored = CopiedPolicy(of: source)?.denies, try isAllowed("GetResourcePolicy", on: source),
            try isAllowed("PutResourcePolicy", on: target)
        else { return nil }
        var protected = target
        protected.policy = stored
        let text = try PolicyText.replacingPrincipals(in: stored, services.identities.arn(ofPrincipal:))
        // A policy that names a deleted user or role cannot be put again.
        guard try isAllowed("PutSecretValue", on: protected), (try? Policy(text, for: .resource)) != nil else {
            return nil
        }
        return (stored, text)
    }

    // MARK: Lookups

    private func address(of id: String) -> SecretAddress? {
        SecretIdentifier(call.failover?.localID(of: id) ?? id, in: services.scope).address(for: call.account)
    }

    private func find(_ address: SecretAddress) throws -> Secret? {
        let secrets = services.state.store.secrets
        guard let attributes = try secrets.accessAttributes(of: address),
            let record = try secrets.record(at: address, withDeprecated: true)
        else { return nil }
        return Secret(attributes: attributes, record: record)
    }

    private mutating func principals(of id: AccountID) throws -> ComparedPrincipals {
        if let principals = principalsByAccount[id] { return principals }
        guard let account = try services.identities.account(id), !account.identities.isDisabled else {
            throw Problem.target
        }
        let principals = try ComparedPrincipals(AccountPrincipals(of: account, services))
        principalsByAccount[id] = principals
        return principals
    }

    // MARK: The caller's permissions

    private func isReachable(_ secret: Secret) throws -> Bool {
        try call.items.includes(ItemSelector(.secret, secret.record.key.resource))
    }

    private func isAllowed(
        _ operation: String, on secret: SecretAccessAttributes, with conditions: [ConditionKey: String] = [:]
    )
        throws -> Bool
    {
        let address = SecretAddress(
            key: SecretKey(account: secret.arn.account, name: secret.arn.name), suffix: secret.arn.suffix)
        let resource = Resource.secret(
            .local(address), id: secret.arn.description, attributes: services.identities.attributes(of: secret))
        return try isAllowed(operation, on: resource, with: conditions)
    }

    private func isAllowed(_ operation: String, on resource: Resource, with conditions: [ConditionKey: String]) throws
        -> Bool
    {
        try AccessCheck(call, permissions, on: resource) { conditions[$0].map { .text($0) } }
            .isAllowed(Action("secretsmanager:" + operation))
    }

    /// Whether any way to select the version is allowed.
    private func mayRead(_ version: SecretVersion, of secret: Secret) throws -> Bool {
        let selectors: [[ConditionKey: String]] =
            [[:], [.known(.versionID): version.id.rawValue]]
            + version.labels.map { [.known(.versionStage): $0.rawValue] }
        return try selectors.contains { try isAllowed(GetSecretValue.name, on: secret.attributes, with: $0) }
    }

    private func mayCreate(_ name: String, key: LoadedKey?) throws -> Bool {
        var conditions = [ConditionKey("secretsmanager:Name"): name]
        conditions[.known(.kmsKeyID)] = key?.arn
        return try isAllowed("CreateSecret", on: .newSecret(name), with: conditions)
    }

    private func mayUse(_ id: KeyID, for arn: SecretARN) throws -> Bool {
        guard let key = try services.keys.key(.key(id)), key.failure == nil, try mayCreate(arn.name.rawValue, key: key)
        else {
            return false
        }
        let check = KeyCheck(call, permissions, key, KeyUse(secret: arn, version: .random()))
        return try [Action.generateDataKey, .decrypt].allSatisfy { try check.decide($0).isAllowed }
    }
}
