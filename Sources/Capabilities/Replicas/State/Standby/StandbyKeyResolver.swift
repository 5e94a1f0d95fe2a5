package import KMS
internal import Keyring
package import LMDB
internal import ParameterStore
package import Secrets
package import State

/// The key of a rule's replica: the standby's key with the same alias as the primary's key.
package struct StandbyKey: Equatable {
    /// The alias; nil for the default key. With a ``refusal``, it is a name that no other region resolves, so the
    /// replica waits instead of falling back to the default key.
    package var name: String?
    /// Why no key of the standby may be used.
    package var refusal: DeliveryResult?
}

/// Chooses the keys of a rule's replicas. It caches each account's aliases, so use it within one transaction only.
package struct StandbyKeyResolver {
    package let store: StateStore
    private var aliasesByAccount: [AccountID: [KeyID: [String]]] = [:]

    package init(store: StateStore) { self.store = store }

    /// - Parameter text: The name that the resource has for the key. It is preferred among several aliases.
    /// - Parameter account: The resource's account.
    package mutating func key(
        matching key: KeyID, named text: String?, for account: AccountID,
        in txn: borrowing some Transaction & ~Copyable
    ) throws -> StandbyKey {
        let arn = key.arn(in: store.scope)
        guard let record = try store.kms.key(key, in: txn), record.failure(in: store.scope) == nil else {
            return StandbyKey(name: arn, refusal: .primaryKeyUnusable)
        }
        if aliasesByAccount[account] == nil {
            aliasesByAccount[account] = Dictionary(grouping: try store.kms.aliases(of: account, in: txn), by: \.key)
                .mapValues { $0.map(\.name) }
        }
        let names = aliasesByAccount[account]?[key] ?? []
        let name = names.first { text == $0 || text == store.scope.kmsARN(account: account, $0) } ?? names.first
        return name.map { StandbyKey(name: $0) } ?? StandbyKey(name: arn, refusal: .keyWithoutAlias)
    }

    /// A replica has one key for all its versions, so the secret and its labelled versions must agree on it.
    package mutating func key(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> StandbyKey
    {
        var keys: Set<KeyID?> = []
        for version in record.versions {
            guard let value = try store.secrets.encryptedValue(of: version, in: txn) else { continue }
            keys.insert(KeyGeneration(reference: value.keyReference)?.key)
        }
        let ownKey = try store.standby.ownKey(of: record, in: txn)
        if ownKey != nil || !record.hasOwnKey { keys.insert(ownKey) }
        guard keys.count == 1, let sharedKey = keys.first, sharedKey != nil || !record.hasOwnKey else {
            return StandbyKey(
                name: store.scope.kmsARN(account: record.account, "key/none"),
                refusal: keys.count > 1 ? .mixedKeys : .keyWithoutAlias)
        }
        guard let sharedKey else { return StandbyKey() }
        return try key(matching: sharedKey, named: record.kmsKeyID, for: record.account, in: txn)
    }
}

extension StandbyQueries {
    /// Returns ``StandbyKey/name`` for a single use of a customer's key.
    package func keyName(
        of key: KeyID, named text: String?, for account: AccountID, in txn: borrowing some Transaction & ~Copyable
    ) throws -> String {
        var resolver = StandbyKeyResolver(store: store)
        return try resolver.key(matching: key, named: text, for: account, in: txn).name ?? key.arn(in: store.scope)
    }

    /// Returns nil for a secret under the default key, and for one whose alias was deleted.
    package func ownKey(of record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> KeyID? {
        guard record.hasOwnKey, let text = record.kmsKeyID else { return nil }
        return try store.replicas.keyID(named: text, for: record.account, in: txn)
    }

    /// Whether the labelled versions are under the key that the secret's `KmsKeyId` refers to now.
    func isEncryptedUnderOwnKey(_ record: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        let key = try ownKey(of: record, in: txn)
        for version in record.versions where version.isLabelled {
            if try store.secrets.encryptedValue(of: version, in: txn)?.isEncryptedUnder(key) == false { return false }
        }
        return true
    }

    package func hasWithheldValues(_ resource: ReplicatedResource, in txn: borrowing some Transaction & ~Copyable)
        throws
        -> Bool
    {
        switch resource {
        case .secret(let key, _): try store.secrets.record(key, in: txn)?.areValuesWithheld == true
        case .parameter(let id, _): try store.parameters.hasWithheldVersions(id, in: txn)
        }
    }
}
