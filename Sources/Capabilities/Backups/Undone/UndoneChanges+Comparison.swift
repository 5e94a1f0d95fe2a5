internal import ByteCodec
internal import Identities
internal import KMS
internal import LMDB
internal import ParameterStore
internal import Rotation
internal import Secrets
internal import State

/// Sorts the rows that differ between two states into the lists. Reads and key rotations also rewrite rows, so rows
/// are decoded, and only the fields that users can change are compared.
extension UndoneChanges {
    private struct AccessKey {
        let owner: String
        let isActive: Bool
    }

    mutating func add(_ states: StateComparison) throws {
        try addAccounts(states)
        try addIdentities(states)
        try addFunctionPolicies(states)
        try addKMS(states)
        try addSecrets(states)
        try states.forEachChangedRow(of: .parameters) { row, _, _ in
            let restoredIndex = try row.restored.map(states.restored.parameterChangeIndex)
            if restoredIndex != (try row.later.map(states.later.parameterChangeIndex)) { parameters += 1 }
        }
    }

    // MARK: Identities

    private mutating func addAccounts(_ states: StateComparison) throws {
        func rootARN(_ account: AccountID) -> String { "arn:\(states.restored.scope.partition):iam::\(account):root" }
        func rootKeys(_ store: StateStore) throws -> [String: AccessKey] {
            try store.accessKeys().reduce(into: [:]) {
                $0[$1.id] = AccessKey(owner: rootARN($1.account), isActive: $1.isActive)
            }
        }
        let restoredAccounts = Set(try states.restored.accounts())
        for account in restoredAccounts.symmetricDifference(try states.later.accounts()).sorted() {
            let change: Item.Change = restoredAccounts.contains(account) ? .deleted : .created
            rights.append(Item(type: "account", name: rootARN(account), change: change))
        }
        addAccessKeys(restored: try rootKeys(states.restored), later: try rootKeys(states.later))
    }

    private mutating func addIdentities(_ states: StateComparison) throws {
        // A renamed user takes its keys to another row, so keys are compared at the end of each account.
        var currentAccount: AccountID?
        var restoredKeys: [String: AccessKey] = [:]
        var laterKeys: [String: AccessKey] = [:]
        try states.forEachChangedRow(of: .identities) { row, _, _ in
            let (account, key) = try Self.splitAccount(from: row.key, of: .identities)
            if account != currentAccount {
                addAccessKeys(restored: restoredKeys, later: laterKeys)
                (currentAccount, restoredKeys, laterKeys) = (account, [:], [:])
            }
            func summary(_ content: [UInt8]?, addingKeysTo keys: inout [String: AccessKey]) throws
                -> IdentityRowSummary?
            {
                guard
                    let summary = try IdentityRowSummary(
                        key: key, content: content, account: "\(account)", partition: states.restored.scope.partition)
                else { return nil }
                for (id, isActive) in summary.accessKeys {
                    keys[id] = AccessKey(owner: summary.arn, isActive: isActive)
                }
                return summary
            }
            let restored = try summary(row.restored, addingKeysTo: &restoredKeys)
            let later = try summary(row.later, addingKeysTo: &laterKeys)
            guard let identity = restored ?? later else { return }
            if let restored, let later, restored.uniqueID != later.uniqueID {
                rights.append(Item(type: identity.type, name: identity.arn, change: .replaced))
            } else if let item = Item(identity.type, identity.arn, restored?.attributes, later?.attributes) {
                rights.append(item)
            }
        }
        addAccessKeys(restored: restoredKeys, later: laterKeys)
    }

    private mutating func addAccessKeys(restored: [String: AccessKey], later: [String: AccessKey]) {
        let keys = later.merging(restored) { $1 }.sorted { ($0.value.owner, $0.key) < ($1.value.owner, $1.key) }
        for (id, key) in keys {
            func item(_ change: Item.Change) -> Item {
                Item(type: "access-key", name: id, owner: key.owner, change: change)
            }
            switch (restored[id]?.isActive, later[id]?.isActive) {
            case (true?, nil): reactivatedAccessKeys.append(item(.deleted))
            case (true?, false?): reactivatedAccessKeys.append(item(.deactivated))
            case (nil, _): lostAccessKeys.append(item(.created))
            case (false?, true?): lostAccessKeys.append(item(.activated))
            // The key does not work, but could be activated.
            case (false?, nil): rights.append(item(.deleted))
            case (true?, true?), (false?, false?): break
            }
        }
    }

    private mutating func addFunctionPolicies(_ states: StateComparison) throws {
        try states.forEachChangedRow(of: .functions) { row, _, _ in
            let account = try Self.splitAccount(from: row.key, of: .functions).account
            let restored = try row.restored.flatMap { try states.restored.functionPolicy(inRow: $0, of: account) }
            let later = try row.later.flatMap { try states.later.functionPolicy(inRow: $0, of: account) }
            if let arn = (restored ?? later)?.arn { addResourcePolicy(of: arn, restored?.policy, later?.policy) }
        }
    }

    private mutating func addResourcePolicy(of arn: String, _ restored: [UInt8]?, _ later: [UInt8]?) {
        guard restored != later else { return }
        let change: Item.Change = restored == nil ? .created : later == nil ? .deleted : .changed
        rights.append(Item(type: "resource-policy", name: arn, change: change))
    }

    private static func splitAccount(from key: [UInt8], of table: TableDescription) throws -> (
        account: AccountID, rest: [UInt8]
    ) {
        let prefix = Array(key.prefix(MemoryLayout<UInt64>.size))
        guard let account = StateKeys.number(decoding: prefix.span.bytes).flatMap(AccountID.init(rawValue:)) else {
            throw StoreError.corrupted(table: table.name)
        }
        return (account, Array(key.dropFirst(prefix.count)))
    }

    // MARK: KMS

    private mutating func addKMS(_ states: StateComparison) throws {
        let scope = states.restored.scope
        func summary(_ key: [UInt8], _ content: [UInt8]?) throws -> (
            type: String, name: String, owner: String?, attributes: [String: [String]]
        )? {
            switch try content.map({ try states.restored.keyChange(rowKey: key, content: $0) }) {
            case .key(let key):
                let attributes = [
                    "policy": [key.policy], "state": ["\(key.state)"], "key material": ["\(key.rotations.count)"],
                    "rotation schedule": ["\(key.schedule?.days ?? 0)"],
                    "tags": key.tags.map { "\($0.key.rawValue)\n\($0.value)" }.sorted(),
                ]
                return ("key", key.id.arn(in: scope), nil, attributes)
            case .alias(let alias):
                return ("alias", scope.kmsARN(account: alias.key.account, alias.name), nil, ["key": [alias.key.uuid]])
            // A grant never changes.
            case .grant(let grant): return ("grant", grant.id, grant.key.arn(in: scope), [:])
            default: return nil
            }
        }
        try states.forEachChangedRow(of: .keys) { row, _, _ in
            let restored = try summary(row.key, row.restored)
            let later = try summary(row.key, row.later)
            guard let subject = restored ?? later,
                var item = Item(subject.type, subject.name, restored?.attributes, later?.attributes)
            else { return }
            item.owner = subject.owner
            kms.append(item)
        }
    }

    // MARK: Secrets

    private struct Secret {
        let record: SecretRecord
        let arn: String
        let policy: [UInt8]?
        let rotation: SecretRotation?

        init?(_ content: [UInt8]?, in store: StateStore, _ txn: borrowing ReadTransaction) throws {
            guard let content else { return nil }
            record = try store.decode(store.tables[.secrets]) { try SecretRecord(decoding: content.span.bytes) }
            arn = store.arn(of: record).description
            policy = try store.open(store.tables.policies, key: StateKeys.number(record.number).span.bytes, in: txn)
            rotation = try store.rotation(of: record.number, in: txn)
        }

        /// What a rotation has done to this secret since `restored`, which is nil if the secret did not exist.
        func rotationChange(since restored: Secret?) -> Item.Change? {
            guard let rotation, rotation.settings != nil else { return nil }
            if let time = rotation.lastRotatedAt, time != restored?.rotation?.lastRotatedAt { return .rotated }
            guard rotation.run?.isTest != true, let pending = record.version(labelled: .pending),
                restored?.record.version(pending.id) == nil
            else { return nil }
            return .rotating
        }
    }

    /// A change of a secret's policy, and a rotation's new version, also rewrite the secret's own row.
    private mutating func addSecrets(_ states: StateComparison) throws {
        try states.forEachChangedRow(of: .secrets) { row, restoredTxn, laterTxn in
            let restored = try Secret(row.restored, in: states.restored, restoredTxn)
            let later = try Secret(row.later, in: states.later, laterTxn)
            if let restored { addResourcePolicy(of: restored.arn, restored.policy, later?.policy) }
            if let later, let change = later.rotationChange(since: restored) {
                rotations.append(Item(type: "secret", name: (restored ?? later).arn, change: change))
            } else if restored?.record.number != later?.record.number
                || restored?.record.changedAt != later?.record.changedAt
            {
                otherSecrets += 1
            }
        }
    }
}

extension UndoneChanges.Item {
    /// Compares a thing's attributes, which are nil in the state that lacks it. Returns nil if they are equal.
    fileprivate init?(_ type: String, _ name: String, _ restored: [String: [String]]?, _ later: [String: [String]]?) {
        guard restored != later else { return nil }
        guard let restored, let later else {
            self.init(type: type, name: name, change: restored == nil ? .created : .deleted)
            return
        }
        self.init(
            type: type, name: name, change: .changed,
            attributes: restored.keys.filter { restored[$0] != later[$0] }.sorted())
    }
}
