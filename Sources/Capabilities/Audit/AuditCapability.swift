package import API
package import ArgumentParser
internal import AuditRecords
internal import AuditTrail
package import CommandLine
internal import Glibc
internal import Logging
internal import Node
package import Operator
internal import Raft
package import State

/// The audit trail capability: anchoring, forwarding and search, including CloudTrail's API.
package struct AuditCapability: Capability, RemovalObserver {
    package struct Settings: Sendable {
        /// Nil with `audit: false`.
        let recording: AuditSettings?
        /// Also limits the copies of other nodes' trails, which a node keeps even with `audit: false`.
        let retention: Retention
        let reserveFreeByteCount: Int
    }

    package struct EarlyPart: Sendable {
        let settings: Settings
        /// The startup records that are still unwritten, because the trail was not known to be on.
        let startupRecords: [AuditRecord]
    }

    package static var stateDescription: StateDescription { .none }
    package static var services: [Service] {
        [
            .cloudTrail,
            .adminQueries(SearchAuditRecords.self).servingFailover(),
            .adminQueries(GetSecretUsage.self, GetAuditCost.self, VerifyAuditTrail.self),
        ]
    }
    package static var auditActions: [any DocumentedAuditAction] { AuditCapabilityAction.allCases }
    package static var findingCodes: [any FindingCode] { AuditFindingCode.allCases }
    package static var limits: [LimitSection] { AuditLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [AuditCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] {
        [
            GetAuditOverviewRequest.self, ListSecretSummariesRequest.self, ListParameterSummariesRequest.self,
            ReadTrailRequest.self, FindRegionGapsRequest.self, GetTrailSettingRequest.self,
            BeginAuditRepairRequest.self, RebuildAuditFileRequest.self, AcceptAuditLossRequest.self,
            SetAuditSwitchRequest.self, AwaitAuditSwitchRequest.self, ListHoldersRequest.self,
        ]
    }

    private let node: NodeContext
    let handler: AuditHandler
    /// Nil on a node without a trail.
    private let audit: NodeAudit?
    var switchMonitor: AuditSwitchMonitor? { audit?.switchMonitor }

    package static func readSettings(from source: SettingsSource, _ shared: inout SharedSettings) throws(CommandFailure)
        -> Settings
    {
        Settings(
            recording: try AuditSettings(source), retention: try Retention(source),
            reserveFreeByteCount: shared.reserveFreeByteCount)
    }

    /// Checks that the files for the syslog server and the sink are readable and valid. A node starts without them.
    package static func checkReceiverFiles(in source: SettingsSource) throws(CommandFailure) {
        try AuditSettings(source)?.checkFiles()
    }

    package static func startEarly(_ settings: Settings, on node: inout StartingNode) throws -> EarlyPart {
        let trail = try settings.recording.map { try Trail(of: node, $0) }
        node.member.node.trail = trail
        node.member.auditQueryHandler = { [id = node.id] in await TrailRequest.answer($0, from: trail, of: id.raw) }
        guard let trail, trail.recording.isOn else {
            return EarlyPart(settings: settings, startupRecords: node.startupRecords)
        }
        // Write the startup records now, since startup may still fail.
        for record in node.startupRecords { _ = trail.append(record, on: node.eventLoop) }
        return EarlyPart(settings: settings, startupRecords: [])
    }

    package init(on node: NodeContext, early: EarlyPart) async {
        self.node = node
        let copier = TrailCopier(
            clusterMember: node.member, store: node.store, trail: node.trail, in: node.directory,
            retention: early.settings.retention, reserveByteCount: early.settings.reserveFreeByteCount,
            sinkNames: early.settings.recording?.sinks.map(\.name) ?? [], logger: node.logger)
        handler = AuditHandler(copier: copier)
        if let trail = node.trail, let settings = early.settings.recording {
            audit = await NodeAudit(
                trail, settings, startupRecords: early.startupRecords, copier: copier, logger: node.logger)
        } else {
            audit = nil
            if access(node.directory.auditDirectory, F_OK) == 0 {
                node.logger.warning(
                    "this node has kept an audit trail, and now answers calls without a record; remove the setting audit"
                )
            }
        }
    }

    /// Whether this node sends its records to an archive, a sink or a syslog server.
    package var forwardsTrail: Bool { audit?.forwarders.isEmpty == false }

    package func makeComponents() -> [any Component] {
        [SharedVerification(on: node), RegionTrails(on: node, queue: handler.copier.regionQuestions)]
            + (audit.map { [$0.recorder] } ?? [])
    }

    package func serve(_ services: Services) async -> [any LeaderTask] {
        await audit?.waitForSwitchState()
        return []
    }

    package func prepareRemoval(of node: UInt64) async throws -> [String] {
        try await handler.copier.copyBeforeRemoval(from: node)
            + handler.copier.unforwardedWarnings(beforeRemovalOf: node)
    }

    package func addMetrics(to page: inout MetricsPage) {
        audit?.addMetrics(to: &page)
        handler.copier.addMetrics(to: &page)
    }

    package func findings() async throws -> [Finding] {
        try AuditFindings(node: node, audit: audit, copier: handler.copier).allFindings() + handler.copier.findings()
    }

    package func close() async {
        await audit?.close()
        await handler.copier.close()
    }
}
