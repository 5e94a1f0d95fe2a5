package import API
package import ArgumentParser
internal import AuditRecords
internal import Keyring
internal import Node
package import Operator
package import State

/// Manages the seals that protect a node's root key, and `conclave operator close`, which makes all nodes drop their
/// keys from memory and stop serving until an operator opens them.
package struct SealsCapability: Capability {
    package static var stateDescription: StateDescription { SealsState.description }
    package static var services: [Service] { [.adminQueries(ListSeals.self)] }
    package static var auditActions: [any DocumentedAuditAction] { SealsAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { SealsFindingCode.allCases }
    package static var limits: [LimitSection] { SealsLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] {
        [SealCommands.self, OperatorClose.self, OperatorOpen.self]
    }
    package static var adminRequests: [any AdminRequest.Type] { [ListSeals.adminRequest] + sealedNodeRequests }
    /// The requests that a ``SealedNode`` answers, or refuses with an audit record.
    static var sealedNodeRequests: [any AdminRequest.Type] {
        [
            ListNodeSealsRequest.self, AddSealRequest.self, TestSealsRequest.self, RemoveSealRequest.self,
            LendRootKeyRequest.self, CloseClusterRequest.self, GetSealStateRequest.self, OpenNodeRequest.self,
        ]
    }

    let handler: SealHandler
    private let backgroundTasks: [Task<Void, Never>]

    /// Installs the handler for `conclave operator close` before the peer links start, so that no close request from a
    /// peer is missed.
    package static func startEarly(_ settings: Void, on node: inout StartingNode) -> (SealKeyProvider, NodeCloser) {
        let closer = NodeCloser(
            closeMarker: CloseMarker(of: node.directory), store: node.store, trail: node.member.node.trail,
            process: node.processEvents, logger: node.logger)
        node.member.closeNode = { closer.close($0) }
        return (SealKeyProvider(keyFile: node.settings.sealKeyFile, clusterID: node.store.keyring.clusterID), closer)
    }

    package init(on node: NodeContext, early: (SealKeyProvider, NodeCloser)) {
        let (keyProvider, closer) = early
        let task = SealTask(node, keyProvider: keyProvider)
        handler = SealHandler(task: task, closer: closer)
        node.member.fileVerifier.add([task.sealKeyFile, closer.closeMarker.startupFile])
        backgroundTasks = [
            Task { await task.run() },
            Task { [node = node.member.node] in
                await closer.pollForMissedClose(as: node.id, by: node.clock, applier: node.applier)
            },
        ]
    }

    package func makeComponents() -> [any Component] { [] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) { handler.task.addMetrics(to: &page) }
    package func findings() async throws -> [Finding] { handler.task.findings() }
    package func close() async { for task in backgroundTasks { task.cancel() } }
}
