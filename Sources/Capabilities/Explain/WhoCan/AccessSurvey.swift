internal import API
internal import Identities
internal import KMS
internal import Keyring
internal import Policies
internal import Secrets
internal import State

/// Finds what principals may do to one secret, by its policy, theirs, and its KMS keys.
struct AccessSurvey {
    /// A key that versions of the secret are under.
    private struct Lock {
        /// Nil for the default key.
        let name: KeyName?
        let key: LoadedKey?
        let version: VersionID
    }

    let facts: SecretFacts
    let directory: PartyDirectory
    private let record: SecretRecord
    private let onlyAccount: AccountID?
    private let actions: [AskedAction]
    /// That of the current version first.
    private var readLocks: [Lock] = []
    private let writeLock: Lock

    /// - Parameter onlyAccount: Of a key in another account the answer tells only what a call would tell. Nil for no such limit.
    /// - Returns: Nil if the secret is gone.
    init?(of address: SecretAddress, _ services: Services, within onlyAccount: AccountID?) throws {
        let store = services.state.store
        guard let stored = try store.protection(of: address), let record = try store.record(at: address, withDeprecated: true),
            let account = try services.identities.account(record.account)
        else { return nil }
        (facts, directory) = (services.identities.facts(of: stored), PartyDirectory(services: services, account: account))
        (self.record, self.onlyAccount) = (record, onlyAccount)
        let names = services.offered.flatMap { service in
            service.operations.filter { $0 is any SecretNaming.Type && ($0 is GetSecretValue.Type || !$0.isReadOnly && !$0.isRecordedAsRead) }
                .map { "\(service.name):\($0.action)" }
        }
        actions = try Set(names).sorted().map { try AskedAction($0, on: "*", among: services.offered) }
        func lock(_ name: KeyName?, _ version: VersionID) throws -> Lock {
            Lock(name: name, key: try name.flatMap { try services.keys.key($0) }, version: version)
        }
        writeLock = try lock(record.hasOwnKey ? try KeyName(record.kmsKeyID ?? "", for: record.account, in: store.scope) : nil, .random())
        let current = record.version(labelled: .current)
        for version in (current.map { [$0] } ?? []) + record.versions {
            let name = try store.keyID(of: version).map(KeyName.key)
            if !readLocks.contains(where: { $0.name == name }) { readLocks.append(try lock(name, version.id)) }
        }
        if readLocks.isEmpty { readLocks = [writeLock] }
    }

    var notes: [String] {
        var notes = record.deletion == nil ? [] : ["The secret is scheduled for deletion: nobody can read it before somebody restores it."]
        if directory.account.identities.isDisabled { notes.append("The account \(record.account) is disabled, so nobody of it can call.") }
        for lock in readLocks + [writeLock] {
            guard let name = lock.name, lock.key.map(isVisible) ?? true else { continue }
            let failure: KeyFailure? = if let key = lock.key { key.failure } else { name.notFound(in: directory.services.scope) }
            if let note = failure.map({ "Nobody can use a KMS key of the secret: \($0)" }), !notes.contains(note) { notes.append(note) }
        }
        return notes
    }

    /// All who may have a right, in the order of the answer.
    func names() throws -> [Party.Name] {
        var named = facts.policy?.namedPrincipals ?? []
        // The secret's policy may let a whole account in, and the key only some of it.
        for key in named.isEmpty ? [] : (readLocks + [writeLock]).compactMap(\.key).filter(isVisible) {
            named.formUnion(key.policy.namedPrincipals)
            for grantee in Set(try directory.services.state.store.grants(on: key.id).map(\.grantee)) {
                named.formUnion((try? Policy(admitting: grantee))?.namedPrincipals ?? [])
            }
        }
        let names = Set([directory.root] + directory.members + (try named.compactMap(directory.name)))
        return names.map { ($0.position, $0) }.sorted { $0.0 < $1.0 }.map(\.1)
    }

    /// - Returns: Nil for one who can neither read nor change the secret.
    func entry(for party: Party) throws -> SecretAccess.Entry? {
        var grants: [SecretAccess.Grant] = []
        for action in actions {
            guard let reasons = try reasons(for: action, of: party) else { continue }
            let access = action.readsValue ? SecretAccess.Access.read : .change
            if let same = grants.firstIndex(where: { $0.access == access && $0.statements == reasons.statements && $0.onlyIf == reasons.onlyIf }) {
                grants[same].actions.append(action.action.name)
            } else {
                let grant = SecretAccess.Grant(access: access, actions: [action.action.name], statements: reasons.statements, onlyIf: reasons.onlyIf)
                grants.insert(grant, at: access == .read ? 0 : grants.count)
            }
        }
        return grants.isEmpty ? nil : SecretAccess.Entry(party.name, grants: grants)
    }

    /// - Returns: Nil if no call of that action is allowed.
    private func reasons(for action: AskedAction, of party: Party) throws -> Reasons? {
        if Authorizer.isLockoutExemption(action.action, of: party.principal, facts.name) { return Reasons() }
        var all = party.consent
        for needed in [action.action] + (action.companion.map { [Action($0)] } ?? []) {
            let prospect = prospect(of: needed, by: party)
            guard prospect.isPossible else { return nil }
            all.add(party.reasons(prospect, resourcePolicy: AskedResource.secretPolicyWords))
        }
        if let counterpart = action.counterpart, prospect(of: counterpart, by: party).isForbidden { return nil }
        guard action.needsValue else { return all }
        for (number, lock) in (action.readsValue ? readLocks : [writeLock]).enumerated() {
            guard let byKey = try reasons(for: action.readsValue ? [.decrypt] : [.generateDataKey, .decrypt], on: lock, of: party) else { continue }
            if number > 0 { all.onlyIf.append("the call asks for a version under another KMS key than the current one, such as \(lock.version)") }
            all.add(byKey)
            return all
        }
        return nil
    }

    private func prospect(of action: Action, by party: Party) -> Prospect {
        let request = RequestFacts(call: party, rights: party.rights, resource: facts) { _ in nil }
        return party.rights.policies.prospect(
            of: AccessRequest(caller: party.rights.caller, action: action, resource: facts.name), resourcePolicy: facts.policy,
            isOpen: { party.isOpen($0) || $0.isChosen(inCallOf: action) }, context: request.value)
    }

    private func reasons(for uses: [Action], on lock: Lock, of party: Party) throws -> Reasons? {
        guard let name = lock.name else { return party.rights.basis.account == record.account || record.sharesDefaultKey ? Reasons() : nil }
        guard let key = lock.key else { return nil }
        let hidden = Reasons(onlyIf: ["the key \(key.arn) allows it; the key's account can see its policy"])
        guard isVisible(key) || party.own != nil else { return hidden }
        guard key.failure == nil else { return nil }
        let check = KeyCheck(
            party, party.rights, key, KeyUse(secret: directory.services.state.store.arn(of: record), version: lock.version, alias: name.aliasName))
        var all = Reasons()
        for use in uses {
            let (prospect, grant) = try check.prospect(of: use) { party.isOpen($0) || $0 == .other(KeyUse.contextPrefix + "secretversionid") }
            guard prospect.isPossible else { return nil }
            guard isVisible(key) else {
                if !prospect.isCertain { all.add(hidden) }
                continue
            }
            var reasons = party.reasons(prospect, resourcePolicy: "the policy of the key \(key.arn)")
            if let grant { reasons.statements = [SecretAccess.Statement(place: "the grant \(grant.id) on the key \(key.arn)")] }
            all.add(reasons)
        }
        return all
    }

    private func isVisible(_ key: LoadedKey) -> Bool { onlyAccount == nil || key.id.account == onlyAccount }
}

extension SecretRecord {
    /// Whether other accounts may use values that are under the default key: the secret names a key from before the cluster had keys.
    var sharesDefaultKey: Bool { !hasOwnKey && !DefaultKey.isMeant(by: kmsKeyID) }
}

extension ConditionKey {
    /// Whether the input of a call on a secret gives its value.
    fileprivate func isChosen(inCallOf action: Action) -> Bool {
        switch self {
        case .requestTag, .known(.tagKeys): action.name.hasSuffix("agResource")
        case .known(.versionID), .known(.versionStage): true
        case .known(.secretID), .known(.secretPrimaryRegion), .known(.secretResourceType), .known(.allowedRotationFunction): false
        case .known(let key): key.rawValue.hasPrefix("secretsmanager:") && action.name != "secretsmanager:\(GetSecretValue.name)"
        case .principalTag, .resourceTag, .other: false
        }
    }
}
