internal import Identities
internal import KMS
internal import LMDB
internal import Policies
internal import Secrets
internal import State

/// A policy read from a table row.
struct PolicyInRow {
    let policy: Policy
    /// How sentences refer to the policy, such as `its trust policy`.
    let label: String
    /// The identity or key that has the policy; nil if the row does not identify it.
    var owner: Owner?
    /// The stored document of a key or secret.
    var text: String?

    struct Owner: Hashable {
        let account: AccountID
        let arn: String
    }
}

/// A state table whose rows contain policies.
protocol PolicyTable {
    static var table: TableDescription { get }
    static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> [PolicyInRow]
}

enum IdentityPolicies: PolicyTable {
    static var table: TableDescription { .identities }

    static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> [PolicyInRow]
    {
        let accountByteCount = MemoryLayout<UInt64>.size
        guard
            let account = StateKeys.number(decoding: key.span.bytes.extracting(first: accountByteCount)).flatMap({
                AccountID(rawValue: $0)
            }),
            let plaintext = try store.open(store.tables.identities, key: key.span.bytes, in: txn),
            let row = RowPolicies(key: Array(key.dropFirst(accountByteCount)), content: plaintext)
        else { return [] }
        let holder = PolicyInRow.Owner(
            account: account, arn: "arn:\(store.scope.partition):iam::\(account):\(row.resource)")
        return row.policies.map { PolicyInRow(policy: $0.policy, label: $0.words, owner: holder) }
    }
}

enum KeyPolicies: PolicyTable {
    static var table: TableDescription { .keys }

    static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> [PolicyInRow]
    {
        // The policy of Parameter Store's default key is fixed, and opens nothing by itself.
        guard let key = try store.kms.key(inRow: key, txn), !key.id.isParameterDefault,
            let policy = try? Policy(stored: key.policy, for: .key)
        else { return [] }
        return [
            PolicyInRow(
                policy: policy, label: "the key's policy",
                owner: .init(account: key.id.account, arn: key.id.arn(in: store.scope)), text: key.policy)
        ]
    }
}

enum SecretPolicies: PolicyTable {
    static var table: TableDescription { .policies }

    static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> [PolicyInRow]
    {
        guard let text = try store.open(store.tables.policies, key: key.span.bytes, in: txn),
            let policy = try? Policy(stored: String(decoding: text, as: UTF8.self), for: .resource)
        else { return [] }
        return [PolicyInRow(policy: policy, label: "the secret's policy", text: String(decoding: text, as: UTF8.self))]
    }
}
