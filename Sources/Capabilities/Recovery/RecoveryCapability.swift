package import API
package import ArgumentParser
internal import Backups
internal import CommandLine
internal import Node
package import Operator
internal import RecoveryRules
package import State
internal import Synchronization
internal import Telemetry

/// Takes a cluster on from an older state: after a restore, a revert, a salvage or the loss of a majority. `RecoveryFacts`
/// makes the decisions. The rows belong to the modules whose work they hold back.
package struct RecoveryCapability<Main: Program>: SimpleCapability, RecoveryEvidenceSource {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [] }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { RecoveryFindingCode.allCases }
    package static var limits: [LimitSection] { [] }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [OperatorResume.self] }
    package static var adminRequests: [any AdminRequest.Type] {
        [
            ResumeRequest.self, ResumeRotationsRequest.self, LoginCheckProgressRequest.self,
            ListLoginProblemsRequest.self,
        ]
    }

    /// Holds the check, which exists once all capabilities do.
    private final class CheckReference: Sendable {
        let value = Mutex<RecoveryCheck?>(nil)
    }

    private let node: NodeContext
    private let runningCheck = CheckReference()
    private let pendingTask: Task<Void, Never>

    package init(on node: NodeContext) {
        self.node = node
        pendingTask = Task { await PendingRecovery(directory: node.directory).store(on: node) }
    }

    func backup() throws -> BackupWitness { try node.capability(BackupsCapability<Main>.self).witness }

    func check() throws -> RecoveryCheck {
        guard let check = runningCheck.value.withLock({ $0 }) else { throw CommandFailure.notServingYet }
        return check
    }

    package func makeComponents() -> [any Component] { [] }

    package func serve(_ services: Services) -> [any LeaderTask] {
        // A program without backups has nothing to compare.
        guard let backup = try? backup() else { return [] }
        let check = RecoveryCheck(
            on: node, backup: backup, watchInterval: .seconds(services.allowsShortSchedules ? 3 : 30))
        runningCheck.value.withLock { $0 = check }
        node.store.revertChecks.add { [weak check] _ in
            try check?.facts(at: WallClock.now) ?? RecoveryFacts(.restart, .running)
        }
        return [check]
    }

    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { try runningCheck.value.withLock { $0 }?.findings() ?? [] }
    package func close() async { pendingTask.cancel() }
}

/// Lets a request find the ``RecoveryCapability`` without naming its program.
protocol RecoveryEvidenceSource {
    func backup() throws -> BackupWitness
    func check() throws -> RecoveryCheck
}
