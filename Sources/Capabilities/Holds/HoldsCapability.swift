package import API
package import ArgumentParser
package import CommandLine
internal import NIOCore
internal import Node
package import Operator
internal import Raft
internal import Secrets
package import State

/// Keeps track of the values that running programs have been given, so that no rotation ends a login in use.
package struct HoldsCapability: Capability {
    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] { [service] }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { [] }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    package static var limits: [LimitSection] {
        let limits: [DocumentedLimit] = [
            .count(HoldSecrets.versionsMax, "Versions in one hold"),
            .count(HoldTable.holdsPerCallerMax, "Holds of one user, role or person on a node"),
            .bytes(HoldTable.bytesPerCallerMax, "Their programs and versions, counted once for holds that are alike"),
            .count(HoldTable.holdsMax, "Holds on a node, after which only callers with few holds get more"),
        ]
        return [LimitSection("Holds", limits)]
    }

    private static let service = Service(
        name: "secretsmanager", format: .json(targetPrefix: "secretsmanager."), operations: [HoldSecrets.self],
        writeMode: .afterBarrier, recordedParameters: RecordedParameters("FollowsAtOnce Host Program"),
        secretMembers: [], requiredComponents: Service.secretComponents + [HoldRegistry.self]
    ).servingFailover()

    private let registry: HoldRegistry

    package static func readSettings(from source: SettingsSource, _: inout SharedSettings) throws(CommandFailure) -> Int
    {
        try source.read("hold-renew-seconds", SettingParser.number(in: 1...20)) ?? 20
    }

    package init(on node: NodeContext, early renewSeconds: Int) {
        // `operator init` uses up the first incarnation of node 1. A restore does so for a node with a higher ID, which
        // thus counts as restarted.
        let isNew = node.member.incarnation.raw == (node.member.node.id.raw == 1 ? 2 : 1)
        registry = HoldRegistry(node.member, renewSeconds: renewSeconds, hasLostHolds: !isNew)
        node.member.handleWorkerQueries { [weak registry] in await registry?.handlePeerRequest($0) ?? ByteBuffer() }
    }

    package func makeComponents() -> [any Component] { [registry] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }
    package func addMetrics(to page: inout MetricsPage) {}
    package func findings() async throws -> [Finding] { [] }
    package func close() async { registry.close() }
}
