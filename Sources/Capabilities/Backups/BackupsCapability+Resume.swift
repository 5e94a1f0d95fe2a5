internal import CommandLine
internal import Node
package import Operator
internal import State

extension BackupsCapability: BackupResumer {
    package func droppedSchedule(on node: NodeContext) throws -> String? {
        try node.store.backups.scheduleBeforeRestore().map { String($0.command.drop { $0 != "-" }) }
    }

    package func resumeSchedule(on node: NodeContext) async throws {
        guard let schedule = try node.store.backups.scheduleBeforeRestore() else { return }
        guard try await node.member.stateHandle.proposeAndWait(.backups(.setSchedule(schedule))) == .done else {
            throw CommandFailure("the cluster did not accept the backup schedule; run this command again")
        }
    }
}
