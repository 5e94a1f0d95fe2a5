internal import Logging
internal import Operator
internal import Processes
internal import Replicas
internal import Standby
internal import State

/// Stores this region's ``RegionFacts`` for each region with which it has a standby rule, so that every node can answer
/// from its state, and ``ReadinessChannel`` can send them. Also keeps the ``RefusingPolicyTracker`` current.
struct ReadinessReporter: LeaderTask {
    private typealias Scan = (
        at: ContinuousClock.Instant, record: StandbyRecord, result: RegionFacts.Uncovered, keys: KeyFacts?
    )

    private static let pollInterval = Duration.seconds(3)
    /// Applies while there is no rule, since `standby add` waits for the standby's first report.
    private static let idlePollInterval = Duration.seconds(1)
    /// Limits the scans for uncovered resources, which read every secret and parameter.
    private static let scanInterval = Duration.seconds(60)

    let node: NodeContext
    let policyTracker: RefusingPolicyTracker

    func run(with state: StateHandle) async {
        var scans: [String: Scan] = [:]
        defer { policyTracker.clear() }
        await PeriodicTask("check the readiness of standby regions", state, node.logger).run {
            let regions = try state.store.standby.peers()
            try await regions.attemptEach { try await storeFacts(for: $0, reusing: &scans[$0], with: state) }
            if !regions.isEmpty {
                try await runBlocking { [store = state.store] in _ = try policyTracker.update(from: store) }
            }
            return regions.isEmpty ? Self.idlePollInterval : Self.pollInterval
        }
    }

    private func storeFacts(for region: String, reusing scan: inout Scan?, with state: StateHandle) async throws {
        let store = state.store
        var record = try store.standby.records(.outgoing).first { $0.region == region } ?? StandbyRecord(region: region)
        record.backfill = nil
        if scan.map({ $0.record != record || .now - $0.at >= Self.scanInterval }) ?? true {
            let result = try await runBlocking { [record] in try store.standby.uncoveredResources(by: record) }
            let keys = try await runBlocking { try KeyFacts(in: store, for: region) }
            // A few keys are cheap enough to list in every round.
            scan = (.now, record, result, keys.totalCount > RegionFacts.listedMax ? keys : nil)
        }
        let json = try await node.regionFacts(for: region, uncovered: scan?.result, keys: scan?.keys).encode()
        if let row = try store.get(StoredFacts.key(.local, of: region)), row.json == json,
            row.ageSeconds(at: state.now) < StoredFacts.refreshSeconds
        {
            return
        }
        try await state.proposeAndWait(Command(ReadinessCommand(region: region, session: nil, json: json)))
            .throwIfRefused()
    }
}
