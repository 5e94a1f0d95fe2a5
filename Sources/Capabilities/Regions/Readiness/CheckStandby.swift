internal import API
internal import CommandLine
internal import Node
internal import Replicas
internal import Standby
internal import Telemetry
internal import Operator
internal import Processes
internal import State

/// Reports what a takeover by a standby would lose now. It does not contact the other region, so it also works when that
/// is lost.
struct CheckStandby: AdminQuery {
    struct Answer: Codable, Sendable {
        var reports: [StandbyReport]
    }

    static let name = "CheckStandby"
    static let cost = CostClass.scan
    static let requiresQuorum = true

    /// Nil for all regions with a rule or, if there is none, for all paired regions.
    var region: String?
    /// Whether to collect this region's facts now, which may read every secret. Otherwise the leader's last ones count.
    var refresh: Bool?

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        try viewer.requireClusterAccess("A standby concerns all accounts, so only the cluster's account may check it.")
        let pairedRegions = try node.store.regions().map(\.region.name)
        guard region.map(pairedRegions.contains) ?? true else {
            throw CommandFailure(description: "no such region is paired; 'conclave region list' shows those that are")
        }
        let peers = try node.store.standbyPeers()
        var reports: [StandbyReport] = []
        for name in region.map({ [$0] }) ?? (peers.isEmpty ? pairedRegions : peers) {
            let facts = refresh == true && peers.contains(name) ? try await node.regionFacts(for: name) : nil
            let comparisons = try node.store.standbyComparisons(with: name, localFacts: facts, at: WallClock.now)
            let localRegion = node.store.scope.region
            let withoutRule = StandbyComparison(
                primary: .init(region: localRegion), standby: .init(region: name), rules: [], localRegion: localRegion)
            for comparison in comparisons.isEmpty ? [withoutRule] : comparisons {
                reports.append(await Self.redact(comparison.report, for: viewer))
            }
        }
        return Answer(reports: reports)
    }

    func send(_ node: AdminClient) throws -> Answer { try node.query(self) }

    private static func redact(_ report: StandbyReport, for viewer: Viewer) async -> StandbyReport {
        var redacted = report
        redacted.items = []
        for item in report.items {
            if let arn = item.resource, await !viewer.canDescribe(arn) {
                redacted.omittedCount += 1
            } else {
                redacted.items.append(item)
            }
        }
        return redacted
    }
}
