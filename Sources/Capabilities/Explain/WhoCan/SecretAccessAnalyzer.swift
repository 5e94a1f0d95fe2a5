internal import API
internal import Identities
internal import KMS
internal import Keyring
internal import Policies
internal import Secrets
internal import State

/// Determines what principals may do to one secret, based on its policy, their policies and its KMS keys.
struct SecretAccessAnalyzer {
    /// A key that encrypts versions of the secret.
    private struct VersionKey {
        /// Nil for the default key.
        let name: KeyName?
        let key: LoadedKey?
        let version: VersionID
    }

    let facts: SecretFacts
    let directory: PrincipalDirectory
    private let record: SecretRecord
    private let onlyAccount: AccountID?
    private let actions: [QueriedAction]
    /// The keys of the existing versions, starting with that of the current version.
    private var readKeys: [VersionKey] = []
    private let writeKey: VersionKey

    /// - Parameter onlyAccount: For a key outside this account, the answer reveals only what a real call would. Nil for
    ///   no restriction.
    /// - Returns: Nil if the secret no longer exists.
    init?(of address: SecretAddress, _ services: Services, within onlyAccount: AccountID?) throws {
        let store = services.state.store
        guard let stored = try store.protection(of: address),
            let record = try store.record(at: address, withDeprecated: true),
            let account = try services.identities.account(record.account)
        else { return nil }
        facts = services.identities.facts(of: stored)
        directory = PrincipalDirectory(services: services, account: account)
        self.record = record
        self.onlyAccount = onlyAccount
        let names = services.offered.flatMap { service in
            service.operations.filter {
                $0 is any SecretIDOperation.Type
                    && ($0 is GetSecretValue.Type || !$0.isReadOnly && !$0.isRecordedAsRead)
            }
            .map { "\(service.name):\($0.action)" }
        }
        actions = try Set(names).sorted().map { try QueriedAction($0, on: "*", among: services.offered) }
        func versionKey(_ name: KeyName?, _ version: VersionID) throws -> VersionKey {
            VersionKey(name: name, key: try name.flatMap { try services.keys.key($0) }, version: version)
        }
        writeKey = try versionKey(
            record.hasOwnKey ? try KeyName(record.kmsKeyID ?? "", for: record.account, in: store.scope) : nil, .random()
        )
        let current = record.version(labelled: .current)
        for version in (current.map { [$0] } ?? []) + record.versions {
            let name = try store.keyID(of: version).map(KeyName.key)
            if !readKeys.contains(where: { $0.name == name }) { readKeys.append(try versionKey(name, version.id)) }
        }
        if readKeys.isEmpty { readKeys = [writeKey] }
    }

    var notes: [String] {
        var notes =
            record.deletion == nil
            ? [] : ["The secret is scheduled for deletion: nobody can read it before somebody restores it."]
        if directory.account.identities.isDisabled {
            notes.append("The account \(record.account) is disabled, so nobody of it can call.")
        }
        for versionKey in readKeys + [writeKey] {
            guard let name = versionKey.name, versionKey.key.map(isVisible) ?? true else { continue }
            let failure: KeyFailure? =
                if let key = versionKey.key { key.failure } else { name.notFound(in: directory.services.scope) }
            if let note = failure.map({ "Nobody can use a KMS key of the secret: \($0)" }), !notes.contains(note) {
                notes.append(note)
            }
        }
        return notes
    }

    /// Returns all principals that may have access, in the order of the answer.
    func candidates() throws -> [AnalyzedPrincipal.Name] {
        var named = facts.policy?.namedPrincipals ?? []
        // Include the principals that the keys name: the secret's policy may admit a whole account, and the key only
        // some of its members.
        for key in named.isEmpty ? [] : (readKeys + [writeKey]).compactMap(\.key).filter(isVisible) {
            named.formUnion(key.policy.namedPrincipals)
            for grantee in Set(try directory.services.state.store.grants(on: key.id).map(\.grantee)) {
                named.formUnion((try? Policy(allowing: grantee))?.namedPrincipals ?? [])
            }
        }
        let names = Set([directory.root] + directory.members + (try named.compactMap(directory.name)))
        return names.map { ($0.sortKey, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// - Returns: Nil if the principal can neither read nor change the secret.
    func entry(for party: AnalyzedPrincipal) throws -> SecretAccess.Entry? {
        var grants: [SecretAccess.Grant] = []
        for action in actions {
            guard let reasons = try reasons(for: action, of: party) else { continue }
            let access = action.readsValue ? SecretAccess.Access.read : .change
            if let same = grants.firstIndex(where: {
                $0.access == access && $0.statements == reasons.statements && $0.onlyIf == reasons.onlyIf
            }) {
                grants[same].actions.append(action.action.name)
            } else {
                let grant = SecretAccess.Grant(
                    access: access, actions: [action.action.name], statements: reasons.statements,
                    onlyIf: reasons.onlyIf)
                grants.insert(grant, at: access == .read ? 0 : grants.count)
            }
        }
        return grants.isEmpty ? nil : SecretAccess.Entry(party.name, grants: grants)
    }

    /// - Returns: Nil if no call of that action is allowed.
    private func reasons(for action: QueriedAction, of party: AnalyzedPrincipal) throws -> AccessReasons? {
        if Authorizer.isLockoutExemption(action.action, of: party.principal, facts.name) { return AccessReasons() }
        var all = party.crossAccountCondition
        for needed in [action.action] + (action.additionalAction.map { [Action($0)] } ?? []) {
            let evaluation = conditionalAccess(of: needed, by: party)
            guard evaluation.isPossible else { return nil }
            all.add(party.reasons(evaluation, resourcePolicy: QueriedResource.secretPolicyLabel))
        }
        if let counterpart = action.awsCounterpart, conditionalAccess(of: counterpart, by: party).isForbidden {
            return nil
        }
        guard action.needsValue else { return all }
        for (number, versionKey) in (action.readsValue ? readKeys : [writeKey]).enumerated() {
            guard
                let byKey = try reasons(
                    for: action.readsValue ? [.decrypt] : [.generateDataKey, .decrypt], on: versionKey, of: party)
            else { continue }
            if number > 0 {
                all.onlyIf.append(
                    "the call asks for a version under another KMS key than the current one, such as \(versionKey.version)"
                )
            }
            all.add(byKey)
            return all
        }
        return nil
    }

    private func conditionalAccess(of action: Action, by party: AnalyzedPrincipal) -> ConditionalAccess {
        let request = RequestFacts(call: party, rights: party.rights, resource: facts) { _ in nil }
        return party.rights.policies.conditionalAccess(
            of: AccessRequest(caller: party.rights.caller, action: action, resource: facts.name),
            resourcePolicy: facts.policy,
            isUnknown: { party.isUndetermined($0) || $0.isCallerChosen(inCallOf: action) }, context: request.value)
    }

    private func reasons(for uses: [Action], on versionKey: VersionKey, of party: AnalyzedPrincipal) throws
        -> AccessReasons?
    {
        guard let name = versionKey.name else {
            return party.rights.basis.account == record.account || record.sharesDefaultKey ? AccessReasons() : nil
        }
        guard let key = versionKey.key else { return nil }
        let hidden = AccessReasons(onlyIf: ["the key \(key.arn) allows it; the key's account can see its policy"])
        guard isVisible(key) || party.localCaller != nil else { return hidden }
        guard key.failure == nil else { return nil }
        let check = KeyCheck(
            party, party.rights, key,
            KeyUse(
                secret: directory.services.state.store.arn(of: record), version: versionKey.version,
                alias: name.aliasName))
        var all = AccessReasons()
        for use in uses {
            let (evaluation, grant) = try check.conditionalAccess(of: use) {
                party.isUndetermined($0) || $0 == .other(KeyUse.contextPrefix + "secretversionid")
            }
            guard evaluation.isPossible else { return nil }
            guard isVisible(key) else {
                if !evaluation.isCertain { all.add(hidden) }
                continue
            }
            var reasons = party.reasons(evaluation, resourcePolicy: "the policy of the key \(key.arn)")
            if let grant {
                reasons.statements = [SecretAccess.Statement(place: "the grant \(grant.id) on the key \(key.arn)")]
            }
            all.add(reasons)
        }
        return all
    }

    private func isVisible(_ key: LoadedKey) -> Bool { onlyAccount == nil || key.id.account == onlyAccount }
}

extension SecretRecord {
    /// Whether other accounts may use values under the default key. This holds if the secret has a legacy key ID,
    /// stored before the cluster had KMS keys.
    var sharesDefaultKey: Bool { !hasOwnKey && !DefaultKey.isIdentified(by: kmsKeyID) }
}

extension ConditionKey {
    /// Whether the caller chooses this key's value through the input of a call on a secret.
    fileprivate func isCallerChosen(inCallOf action: Action) -> Bool {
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
