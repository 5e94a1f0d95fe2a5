internal import Operator
internal import Processes
internal import State

extension RegionPromotion {
    /// Adds the standby's report and the policy warnings to a plan. A failure becomes a warning, since it must not
    /// prevent a promotion.
    mutating func addReadiness(on node: NodeContext) async {
        let (store, region) = (node.store, region)
        do {
            guard try store.standbyRecords(.incoming).contains(where: { $0.region == region }) else { return }
            let reports = try await CheckStandby(region: region, refresh: true).answer(for: .operator, on: node).reports
            readiness = reports.first { $0.primary == region }
            readiness?.fillIn(dataDirectory: node.directory.path, endpoint: nil)
            warnings = try await runBlocking { try store.standbyPolicyWarnings(for: region) }
        } catch {
            warnings = ["What this promotion loses could not be checked: \(error)"]
        }
    }
}
