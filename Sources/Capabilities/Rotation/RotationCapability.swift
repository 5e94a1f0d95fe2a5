package import API
package import ArgumentParser
internal import AuditRecords
internal import Logging
internal import NIOCore
internal import Node
package import Operator
internal import Processes
package import State
internal import Synchronization
internal import Telemetry

/// Secret rotation, and the functions that perform it, which are managed through the Lambda API.
package struct RotationCapability: SimpleCapability {
    package static var stateDescription: StateDescription { RotationState.description }
    package static var services: [Service] { [.lambda, .conclaveRotation] }
    package static var auditActions: [any DocumentedAuditAction] { RotationAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { RotationFindingCode.allCases }
    package static var limits: [LimitSection] { RotationLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let node: NodeContext
    private let rotationFindings: RotationFindings
    private let runners: RunnerRegistry
    private let gate = GateReference()
    private let standbyRoleCheck = StandbyRoleCheck()

    /// Holds the gate, which exists only once all capabilities have made their components.
    private final class GateReference: Sendable {
        let storage = Mutex<(any RotationGate)?>(nil)

        var current: (any RotationGate)? { storage.withLock { $0 } }
    }

    package init(on node: NodeContext) {
        self.node = node
        runners = RunnerRegistry { [member = node.member] in try await member.queryWorkers($0) }
        rotationFindings = RotationFindings(store: node.store)
    }

    package func makeComponents() -> [any Component] {
        node.member.handleWorkerQueries { [weak runners] in runners?.handlePeerRequest($0) ?? ByteBuffer() }
        let findings = ResourceFindings<Self>(codes: [
            RotationFindingCode.rotationFailing, RotationFindingCode.rotationOverdue,
            RotationFindingCode.rotationLoginRefused, RotationFindingCode.rotationLoginUnchecked,
            RotationFindingCode.personalLoginUnscheduled, RotationFindingCode.rotationLockout,
            RotationFindingCode.rotationLoginDiffers,
            RotationFindingCode.rotationSecretMissing, RotationFindingCode.oldLoginWorks,
        ]) { [rotationFindings] in
            try rotationFindings.findings(in: $0, at: WallClock.now)
        }
        return [
            FunctionSessions(), LoginGuard(), runners, findings,
            NeededSecretGuard(needs: rotationFindings.neededSecrets),
        ]
    }

    package func serve(_ services: Services) -> [any LeaderTask] {
        gate.storage.withLock { $0 = services.state.rotationGate }
        rotationFindings.loginUses.withLock { $0 = services.state.loginUses }
        return [
            RotationScheduler(
                logger: node.logger, gate: gate.current, dailyChecks: rotationFindings.dailyChecks,
                cluster: services.state),
            Rescheduler(logger: node.logger),
        ]
    }

    package func addMetrics(to page: inout MetricsPage) {
        guard let counts = try? node.store.rotations.problemCounts(at: WallClock.now) else { return }
        page.add(
            "conclave_rotations_failing", .gauge, "Secrets whose rotation has failed, or is stuck.", counts.failingCount
        )
        page.add(
            "conclave_rotations_overdue", .gauge, "Secrets whose window has closed without a rotation.",
            counts.overdueCount)
        guard let mayRotate = try? node.store.permissions().rotate.isAllowed else { return }
        page.add(
            "conclave_rotations_paused", .gauge,
            "Whether a restored cluster still waits for 'conclave operator resume'.", mayRotate ? 0 : 1)
    }

    package func findings() async throws -> [Finding] {
        let findings = try await runBlocking {
            try rotationFindings.findings(at: WallClock.now, .now, hold: try gate.current?.currentHold())
                + BindingFindings(store: node.store).findings(forOutdatedRunners: runners.outdatedRunners())
        }
        // Replicas provide the gate once the node has its services.
        return gate.current == nil ? findings : findings + (try await standbyRoleCheck.findings(node.services()))
    }

    package func close() async { await standbyRoleCheck.close() }
}
