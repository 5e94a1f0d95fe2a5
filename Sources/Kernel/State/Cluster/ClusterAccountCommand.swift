package import AuditRecords
package import ByteCodec
package import Crypto
package import LMDB

/// Sets the account whose callers may view the whole cluster over the API. The mutation's own account is ignored.
///
/// The row belongs to the cluster, not to the account, so it is not copied to regions that follow this region's
/// accounts.
package struct ClusterAccountCommand: Equatable, Sendable {
    /// Nil unsets the cluster account.
    let account: AccountID?

    package init(_ account: AccountID?) { self.account = account }
}

extension ClusterAccountCommand: StateCommand {
    package static let tags = [33]

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        account = try reader.read()
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        bytes.write(account)
    }

    package func effects(in schema: Schema) -> CommandEffects {
        CommandEffects(resource: nil, otherResources: [], permissions: .unchanged, commit: .beforeResponse)
    }
    package var lowDiskExemption: Revocation? { account == nil ? .credential : nil }
    package var requiresConfirmedTime: Bool { true }
    package func wrappedKeys(of account: AccountID) -> [WrappedKey] { [] }
    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        guard let account else {
            try transition.delete(ClusterAccountRow.key, in: &txn)
            return .done
        }
        guard try transition.tables.accounts.raw.contains(StateKeys.account(account).span.bytes, in: txn) else {
            throw StoreFailure.accountNotFound
        }
        try transition.put(ClusterAccountRow(account), in: &txn)
        return .done
    }

    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

package struct ClusterAccountRow: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = Array("account".utf8)

    let account: AccountID

    init(_ account: AccountID) { self.account = account }
    package init(from reader: inout ByteReader) throws(DecodingFailure) { account = try reader.read() }
    package func write(to bytes: inout [UInt8]) { bytes.write(account) }
}

extension StateStore {
    /// Returns the cluster account; nil unless the operator has set one.
    package func clusterAccount() throws -> AccountID? { try get(ClusterAccountRow.key)?.account }
}
