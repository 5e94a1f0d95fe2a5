internal import API
internal import AuditRecords
package import Operator

/// Lists the paired regions for `conclave region list`. The node contacts each of them.
struct ListRegions: AdminQuery {
    static let name = "ListRegions"
    static let cost = CostClass.scan
    static let requiresQuorum = true

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> RegionList {
        var list = try await ListRegionsRequest().answer(on: node)
        guard !viewer.canSeeCluster else { return list }
        // Redact everything that DescribeCluster does not show. A problem's text may name accounts and secrets.
        for index in list.regions.indices {
            list.regions[index].problem = list.regions[index].problem.map { _ in
                "has a problem; the cluster's operator sees which"
            }
            list.regions[index].pendingAccounts = nil
            list.regions[index].endpoints = []
        }
        return list
    }

    func send(_ node: AdminClient) throws -> RegionList { try node.send(ListRegionsRequest()) }
}

struct ListRegionsRequest: AdminRequest {
    static let path = ["region", "_0", "list"]
    static let impact = AdminImpact.harmless
    var auditFields: AuditFields? { nil }

    func answer(on node: NodeContext) async throws -> RegionList {
        RegionList(regions: try await node.regionHandler().list().map(RegionList.Row.init))
    }
}

extension AdminClient {
    package func pairedRegions() throws -> [String] { try send(ListRegionsRequest()).regions.map(\.region) }
}
