internal import Identities
internal import KMS
package import LMDB
package import Policies
internal import Secrets
package import State

/// A policy read from a table row.
package struct PolicyInRow {
    package let policy: Policy
    /// How sentences refer to the policy, such as `its trust policy`.
    package let label: String
    /// The identity or key that has the policy; nil if the row does not identify it.
    package var owner: Owner?
    /// The stored document of a key or secret.
    package var text: String?

    package struct Owner: Hashable {
        package let account: AccountID
        package let arn: String
    }
}

/// A state table whose rows contain policies.
package protocol PolicyTable {
    static var table: TableDescription { get }
    static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> [PolicyInRow]
}

package enum IdentityPolicies: PolicyTable {
    package static var table: TableDescription { .identities }

    package static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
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

package enum KeyPolicies: PolicyTable {
    package static var table: TableDescription { .keys }

    package static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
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

package enum SecretPolicies: PolicyTable {
    package static var table: TableDescription { .policies }

    package static func policies(inRow key: [UInt8], of store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> [PolicyInRow]
    {
        guard let text = try store.open(store.tables.policies, key: key.span.bytes, in: txn),
            let policy = try? Policy(stored: String(decoding: text, as: UTF8.self), for: .resource)
        else { return [] }
        return [PolicyInRow(policy: policy, label: "the secret's policy", text: String(decoding: text, as: UTF8.self))]
    }
}
