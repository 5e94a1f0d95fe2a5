internal import Encodings
internal import LMDB
package import State

/// The part of a state that other regions own. They send it again to a cluster that has lost it.
package struct ReceivedData {
    /// Rows that only record what has arrived.
    private static let receiptTypes = ["shared-account", "replaced-secret", "replaced-parameter"]

    private let store: StateStore
    private let replicaARNs: Set<String>
    private let followedAccounts: [AccountID]

    package init(in store: StateStore) throws {
        self.store = store
        replicaARNs = Set(
            try store.rows(ReplicationRow.all).filter { $0.replication.origin != nil }
                .map { $0.resource.arn(in: store.scope) })
        followedAccounts = try store.sharedAccounts.syncStates().filter { $0.syncState == .follows }.map(\.account)
    }

    /// Whether another region has made a change that leads from the `earlier` state to this one.
    package func includes(_ difference: Difference, since earlier: ReceivedData) throws -> Bool {
        switch difference.type {
        case "secret", "parameter":
            return (difference.change == .deleted || replicaARNs.contains(difference.name))
                && (difference.change == .created || earlier.replicaARNs.contains(difference.name))
        case "region": return difference.attributes == ["removed nodes"]
        // These summaries have no ARN; see `ComparisonRule.builtIn`.
        case "function":
            return try store.replicas.regions().contains { difference.name.hasSuffix(" \($0.region.name)") }
        case "access-grant", "grant-revocation":
            return followedAccounts.contains { difference.name.hasSuffix(" \($0)") }
        default: return try Self.receiptTypes.contains(difference.type) || isFollowedIdentity(difference)
        }
    }

    private func isFollowedIdentity(_ difference: Difference) throws -> Bool {
        guard let arn = ARN(difference.owner ?? difference.name), arn.service == "iam",
            let account = followedAccounts.first(where: { $0.description == arn.account })
        else { return false }
        guard difference.type == "access-key", arn.resource == "root" else { return true }
        return try store.environment.read {
            try store.sharedAccounts.isRootKeyShared(difference.name, of: account, in: $0)
        }
    }
}
