internal import API
internal import CommandLine
internal import Operator
internal import State

/// The schedule and its last results, for the console. Unlike `conclave operator snapshot schedule`, it does not try the snapshots' store.
struct DescribeBackups: Look {
    static let name = "DescribeBackups"
    static let cost = CostClass.status
    static let needsMajority = false

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> BackupStatus {
        try viewer.requireCluster("Snapshots hold all accounts, so only callers of the cluster's account see their schedule.")
        return BackupStatus(try node.store.backups())
    }

    func ask(_ node: AdminClient) throws -> BackupStatus { try JSONText.value(BackupStatus.self, from: try node.ask(BackupRequest.status)) }
}
