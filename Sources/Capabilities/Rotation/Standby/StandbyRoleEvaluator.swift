package import API
internal import Access
internal import CommandLine
internal import IAM
internal import Identities
internal import KMS
internal import LMDB
internal import Node
internal import Operator
internal import Policies
internal import RotationClient
package import Secrets
internal import State
internal import Telemetry

/// Evaluates what the role of another region's function could do to a replica once this region rotates it, and to the
/// secrets that its ``LoginShape`` reads or writes. It caches functions, so use it for one batch only.
struct StandbyRoleEvaluator {
    private struct RoleSession: RequestOrigin {
        let principal: Principal
        let now = WallClock.now
        let region: String
        var sourceAddress: String? { nil }
        var userAgent: String? { nil }
        var referer: String? { nil }
    }

    private struct Function {
        let arn: String
        let role: String
        /// The siblings and the administrator that the function's variables name.
        let readSecrets: [String]
        let followers: LoginFollowers?
        /// Nil if the function cannot assume its role here.
        var caller: (session: RoleSession, permissions: CallerPermissions)?
    }

    private typealias Problem = (cause: String, advice: String)

    /// The keys whose values depend on the runner or the step. They count in the role's favour.
    private static let unknownKeys: Set<ConditionKey> = [
        .known(.sourceIP), .known(.userAgent), .known(.currentTime), .known(.epochTime), .known(.versionID),
        .known(.versionStage), .other(KeyUse.contextPrefix + "secretversionid"),
    ]

    private let services: Services
    private let gate: (any RotationGate)?
    private var functions: [RegionalFunctionKey: Function?] = [:]

    private var store: StateStore { services.state.store }

    init(services: Services) {
        self.services = services
        gate = services.state.rotationGate
    }

    /// Returns nil if the role has every permission, or if this region would not rotate the secret with the function.
    mutating func finding(for source: RegionalFunctionKey, secretNumber: UInt64) throws -> Finding? {
        if functions[source] == nil { functions[source] = .some(try load(source)) }
        guard let function = functions[source] ?? nil,
            let (record, attributes) = try secret(secretNumber, rotatedBy: source, as: function)
        else { return nil }
        guard let (cause, advice) = try problem(of: function, from: source, rotating: record, attributes) else {
            return nil
        }
        return Finding(
            RotationFindingCode.standbyFunctionRoleDenied, subject: "\(function.arn) from \(source.region)",
            owner: .account(source.key.account),
            text: "The function's rotations would fail in \(store.scope.region): \(cause).", advice: advice)
    }

    private func problem(
        of function: Function, from source: RegionalFunctionKey, rotating record: SecretRecord,
        _ attributes: SecretAccessAttributes
    ) throws -> Problem? {
        let region = store.scope.region
        guard let (session, permissions) = function.caller else {
            return Self.roleProblem(
                of: function, "does not exist in \(region), or does not trust \(function.arn)",
                fix: "Let the role's trust policy allow \(FunctionRole.service) for the function's ARN in both regions."
            )
        }
        func denial(
            of operations: [String], _ keyActions: [Action], on record: SecretRecord,
            _ attributes: SecretAccessAttributes
        ) throws -> Problem? {
            if let action = deniedAction(among: operations, on: attributes, session, permissions) {
                return Self.roleProblem(
                    of: function, "is not allowed \(action) on \(attributes.arn)",
                    fix: "Allow the role \(operations.joined(separator: ", ")) on the secrets' ARNs in \(region) too, "
                        + "and make sure that no Deny applies there.")
            }
            return try deniedKeyAction(among: keyActions, for: record, session, permissions).map { action, key in
                Self.roleProblem(
                    of: function, "is not allowed \(action.name) on \(key.arn), the key of \(attributes.arn)",
                    fix:
                        "Allow the role \(keyActions.map(\.name).sorted().joined(separator: " and ")) on that key, in the key's "
                        + "policy too, and add secretsmanager.\(region).amazonaws.com to any kms:ViaService condition.")
            }
        }
        if let problem = try denial(
            of: FunctionRole.requiredOperations, [.generateDataKey, .decrypt], on: record, attributes)
        {
            return problem
        }
        var missingNames: [String] = []
        for id in function.readSecrets {
            let address = SecretIdentifier(id, in: store.scope).address(for: source.key.account)
            guard let address, let record = try store.secrets.record(at: address), record.deletion == nil,
                let attributes = try store.secrets.accessAttributes(of: address)
            else {
                missingNames.append(address?.key.name.rawValue ?? id)
                continue
            }
            if let problem = try denial(of: ["GetSecretValue"], [.decrypt], on: record, attributes) { return problem }
        }
        for follower in function.followers?.owner == record.name.rawValue ? function.followers?.secrets ?? [] : [] {
            guard let address = follower.address(in: source.key.account),
                let record = try store.secrets.record(at: address),
                let attributes = try store.secrets.accessAttributes(of: address)
            else {
                missingNames.append(follower.name)
                continue
            }
            guard record.deletion == nil else { continue }
            if let problem = try denial(
                of: FunctionRole.requiredOperations, [.generateDataKey, .decrypt], on: record, asPrimary(attributes))
            {
                return problem
            }
        }
        guard !missingNames.isEmpty else { return nil }
        let prefixes = missingNames.map { " --prefix \($0)" }.joined()
        return (
            "it needs secrets that are missing there: \(missingNames.joined(separator: ", "))",
            "Replicate them: in \(source.region), run 'conclave region standby add \(region)\(prefixes)'."
        )
    }

    /// Returns nothing if the function cannot run at all, since its steps then fail before a password changes.
    fileprivate func deniedFollowers(of key: SecretKey) throws -> [String] {
        guard let owner = try store.secrets.record(at: SecretAddress(key: key)),
            let source = try store.environment.read({ try store.rotations.rotation(of: owner.number, in: $0) })?
                .functionSource,
            let function = try store.environment.read({ try store.rotations.function(of: source, in: $0) }),
            let (session, permissions) = try load(function, from: source)?.caller
        else { return [] }
        return try store.rotations.followers(of: owner).filter { follower in
            guard let attributes = try store.secrets.accessAttributes(of: SecretAddress(key: follower.key)) else {
                return false
            }
            return try deniedAction(among: FunctionRole.requiredOperations, on: attributes, session, permissions) != nil
                || deniedKeyAction(among: [.generateDataKey, .decrypt], for: follower, session, permissions) != nil
        }.map(\.name.rawValue)
    }

    private static func roleProblem(of function: Function, _ problem: String, fix: String) -> Problem {
        (
            "its role \(function.role) \(problem)",
            "\(fix) Change the role in the region that is the home of the accounts."
        )
    }

    /// Returns the function with which `rotation resume` would continue; nil if there is none.
    private func load(_ source: RegionalFunctionKey) throws -> Function? {
        let choice = try store.environment.read { txn in
            try store.rotations.functionChoice(for: source, prefersOwnFunction: false, in: txn)
        }
        switch choice {
        case .own(let chosen, _), .copy(let chosen): return try load(chosen, from: source)
        case .refused: return nil
        }
    }

    private func load(_ chosen: LambdaFunction, from source: RegionalFunctionKey) throws -> Function? {
        let shape = try chosen.loginShape(in: store)
        var function = Function(
            arn: chosen.arn.description, role: chosen.content.role, readSecrets: shape?.readSecrets ?? [],
            followers: shape?.followers)
        guard let account = try services.identities.account(source.key.account), !account.identities.isDisabled else {
            return nil
        }
        guard let role = AssumableRole(function.role, in: account.identities) else { return function }
        let nowSeconds = WallClock.now.millisecondsSince1970 / 1_000
        let principal = Principal(
            .session(Session(role.sessionSource, name: source.key.name, issuedAt: nowSeconds, expiresAt: nowSeconds)),
            in: source.key.account.description, accessKeyID: "", partition: store.scope.partition)
        let session = RoleSession(principal: principal, region: store.scope.region)
        if role.trusts(FunctionRole.service, for: function.arn, during: session) {
            function.caller = CallerPermissions(principal, in: account).map { (session, $0) }
        }
        return function
    }

    /// Returns the secret with the attributes that it would have as a primary.
    private func secret(_ number: UInt64, rotatedBy source: RegionalFunctionKey, as function: Function) throws
        -> (SecretRecord, SecretAccessAttributes)?
    {
        try store.environment.read { txn in
            guard let rotation = try store.rotations.rotation(of: number, in: txn), rotation.isEnabledOrDormant,
                rotation.functionSource == source, let key = try gate?.replicatedSecret(withNumber: number, in: txn),
                let record = try store.secrets.record(key, in: txn), record.deletion == nil
            else { return nil }
            var attributes = asPrimary(try store.secrets.accessAttributes(of: record, in: txn))
            attributes.rotationFunction = function.arn
            return (record, attributes)
        }
    }

    private func asPrimary(_ replica: SecretAccessAttributes) -> SecretAccessAttributes {
        var attributes = replica
        attributes.primaryRegion = store.scope.region
        attributes.isRuleReplica = false
        return attributes
    }

    private func deniedAction(
        among operations: [String], on stored: SecretAccessAttributes, _ session: RoleSession,
        _ permissions: CallerPermissions
    )
        -> String?
    {
        let secret = services.identities.attributes(of: stored)
        let attributes = RequestAttributes(call: session, permissions: permissions, resource: secret) { _ in nil }
        return operations.map { "secretsmanager:\($0)" }.first { action in
            !permissions.policies.conditionalAccess(
                of: AccessRequest(caller: permissions.caller, action: Action(action), resource: secret.name),
                resourcePolicy: secret.policy, isUnknown: Self.unknownKeys.contains, context: attributes.value
            ).isPossible
        }
    }

    /// Ignores a missing key, which has a finding of its own.
    private func deniedKeyAction(
        among actions: [Action], for record: SecretRecord, _ session: RoleSession, _ permissions: CallerPermissions
    )
        throws -> (Action, LoadedKey)?
    {
        guard record.hasOwnKey, let name = try? KeyName(record.kmsKeyID ?? "", for: record.account, in: store.scope),
            let key = try services.keys.key(name)
        else { return nil }
        let use = KeyUse(secret: store.secrets.arn(of: record), version: .random(), alias: name.aliasName)
        let check = KeyCheck(session, permissions, key, use)
        return try actions.first {
            try !check.conditionalAccess(of: $0, isUnknown: Self.unknownKeys.contains).prospect.isPossible
        }.map { ($0, key) }
    }
}

extension Services {
    /// Returns the names of the secret's followers that the role of its function may not write.
    package func deniedFollowers(of owner: SecretKey) throws -> [String] {
        try StandbyRoleEvaluator(services: self).deniedFollowers(of: owner)
    }
}
