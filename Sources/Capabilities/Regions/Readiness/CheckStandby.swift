internal import API
internal import CommandLine
internal import LMDB
internal import Node
internal import RegionLinks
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
        // A write that was just acknowledged must count as waiting.
        if refresh == true { await node.member.stateHandle.waitUntilVisibleOrStalled() }
        let pairedRegions = try node.store.replicas.regions().map(\.region.name)
        guard region.map(pairedRegions.contains) ?? true else {
            throw CommandFailure("no such region is paired; 'conclave region list' shows those that are")
        }
        let peers = try node.store.standby.peers()
        var reports: [StandbyReport] = []
        for name in region.map({ [$0] }) ?? (peers.isEmpty ? pairedRegions : peers) {
            let facts = refresh == true && peers.contains(name) ? try await node.regionFacts(for: name) : nil
            for report in try await Self.reports(for: name, localFacts: facts, on: node) {
                reports.append(await Self.redact(report, for: viewer))
            }
        }
        return Answer(reports: reports)
    }

    func send(_ node: AdminClient) throws -> Answer { try node.query(self) }

    /// Returns a report for each direction that has rules. The one with more replicas comes first, unless it is the
    /// other region that may be lost.
    private static func reports(for region: String, localFacts: RegionFacts?, on node: NodeContext) async throws
        -> [StandbyReport]
    {
        let localRegion = node.store.scope.region
        let contactFailure = try node.capability(ReplicasCapability.self).contactTracker[region]?.lastFailure
        var reports = try await runBlocking { [store = node.store] in
            try store.standby.comparisons(with: region, localFacts: localFacts, at: WallClock.now).map {
                var comparison = $0
                comparison.contactFailure = contactFailure?.description
                comparison.refusingPolicies = try store.standbyKeys.policies(
                    allowingLessIn: $0.standby.region, than: $0.primary.region, under: $0.rules)
                comparison.policiesDenyingLess = try store.standbyKeys.policies(
                    denyingLessIn: $0.standby.region, than: $0.primary.region, under: $0.rules)
                return comparison.report
            }
        }
        guard !reports.isEmpty else {
            let withoutRule = StandbyComparison(
                primary: .init(region: localRegion), standby: .init(region: region), rules: [], localRegion: localRegion
            )
            return [withoutRule.report]
        }
        guard reports.count > 1 else { return reports }
        let counts = try await runBlocking { [store = node.store] in
            try store.replicas.replicaCountByPrimary(between: region)
        }
        for index in reports.indices where !counts.isEmpty && counts[reports[index].primary] == nil {
            reports[index].isUnused = true
        }
        let (localCount, remoteCount) = (counts[localRegion] ?? 0, counts[region] ?? 0)
        let isRemoteFirst = contactFailure == nil ? remoteCount > localCount : remoteCount > 0 || localCount == 0
        let first = isRemoteFirst ? region : localRegion
        return reports.filter { $0.primary == first } + reports.filter { $0.primary != first }
    }

    private static func redact(_ report: StandbyReport, for viewer: Viewer) async -> StandbyReport {
        var redacted = report
        redacted.items = []
        redacted.warnings = []
        for item in report.items + report.warnings {
            if let arn = item.resource, await !viewer.canDescribe(arn) {
                redacted.omittedCount += 1
            } else if StandbyWarning(rawValue: item.code) != nil {
                redacted.warnings.append(item)
            } else {
                redacted.items.append(item)
            }
        }
        return redacted
    }
}

extension ReplicaQueries {
    /// Counts the resources that are replicated between this region and `region`. Reads every replication row.
    fileprivate func replicaCountByPrimary(between region: String) throws -> [String: Int] {
        var counts: [String: Int] = [:]
        try store.environment.read { txn in
            try forEachReplication(in: txn) { row in
                if row.replication.primaryRegion == region {
                    counts[region, default: 0] += 1
                } else if row.replication.replicas.contains(where: { $0.region == region }) {
                    counts[store.scope.region, default: 0] += 1
                }
            }
        }
        return counts
    }
}
