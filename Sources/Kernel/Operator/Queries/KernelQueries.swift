package import API
internal import CommandLine

/// The kernel's admin queries. On the admin socket, each is sent as a request of its own.
package enum KernelQueries {
    package static let services: [Service] = [
        .adminQueries(GetStatus.self).servingFailover(), .adminQueries(GetClusterStatus.self),
    ]
}

/// Returns the data of `conclave cluster status`. Its permission reveals as much as that of DescribeCluster.
struct GetClusterStatus: AdminQuery {
    static let name = "GetClusterStatus"
    static let cost = CostClass.status
    static let requiresQuorum = false

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> ClusterStatus {
        var status = try await node.status()
        guard !viewer.canSeeCluster else { return status }
        // The hashes cover the data of all accounts, so they are hidden from this viewer.
        for index in status.nodes.indices {
            status.nodes[index].stateHash = nil
            status.nodes[index].stateHashIndex = nil
        }
        return status
    }

    func send(_ node: AdminClient) throws -> ClusterStatus { try node.status().status }
}
