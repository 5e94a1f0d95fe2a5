internal import API
internal import Node
internal import Operator
internal import State

/// Returns the schedule and its latest results, for the console. Unlike `conclave operator snapshot schedule`, it does
/// not probe the snapshot store.
struct DescribeBackups: AdminQuery {
    static let name = "DescribeBackups"
    static let cost = CostClass.status
    static let requiresQuorum = false

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> BackupStatus {
        try viewer.requireClusterAccess(
            "Snapshots hold all accounts, so only callers of the cluster's account see their schedule.")
        return BackupStatus(try node.store.backups.record(), lag: node.member.lastView?.backupLag)
    }

    func send(_ node: AdminClient) throws -> BackupStatus {
        try node.send(GetBackupStatusRequest())
    }
}
