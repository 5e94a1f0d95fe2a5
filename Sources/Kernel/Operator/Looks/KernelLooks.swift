package import API
internal import CommandLine

/// The looks of the kernel. On the admin socket each is a ``ClusterRequest``.
package enum KernelLooks {
    package static let service = Service.looks(GetStatus.self, GetClusterStatus.self)
}

/// What `conclave cluster status` shows. Its right has the reach of DescribeCluster's.
struct GetClusterStatus: Look {
    static let name = "GetClusterStatus"
    static let cost = CostClass.status
    static let needsMajority = false

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> ClusterStatus {
        var status = try await node.status()
        guard !viewer.seesCluster else { return status }
        // The hashes are of the data of all accounts.
        for index in status.nodes.indices { (status.nodes[index].stateHash, status.nodes[index].stateHashIndex) = (nil, nil) }
        return status
    }

    func ask(_ node: AdminClient) throws -> ClusterStatus { try node.status().status }
}
