internal import API
internal import CommandLine
internal import Operator

/// The paired regions: `conclave region list`. The node calls each of them.
struct ListRegions: Look {
    static let name = "ListRegions"
    static let cost = CostClass.scan
    static let needsMajority = true

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> RegionList {
        let answer = try await RegionRequest.list.answer(by: node.prepared(RegionListener.self).handler)
        if let error = answer.error { throw CommandFailure(description: error) }
        var list = try JSONText.value(RegionList.self, from: answer.body)
        guard !viewer.seesCluster else { return list }
        // What is left is what DescribeCluster shows. A problem may name accounts and secrets.
        for index in list.regions.indices {
            list.regions[index].problem = list.regions[index].problem.map { _ in "has a problem; the cluster's operator sees which" }
            list.regions[index].pendingAccounts = nil
            list.regions[index].endpoints = []
        }
        return list
    }

    func ask(_ node: AdminClient) throws -> RegionList { try JSONText.value(RegionList.self, from: try node.ask(RegionRequest.list)) }
}
