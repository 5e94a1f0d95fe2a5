internal import Node
internal import Operator
internal import State
internal import Telemetry

/// The answer of DescribeCluster. Building it needs no quorum and contacts no other region.
struct ClusterDescription: Encodable {
    struct PairedRegion: Encodable {
        let region: String
        let paused: Bool
        let pendingChanges: Int
        let lagSeconds: Double
    }

    let cluster: ClusterStatus
    let regions: [PairedRegion]

    init(_ status: ClusterStatus, _ store: StateStore) throws {
        var status = status
        // Hide the state hashes: they cover the data of all accounts, and the caller belongs to only one.
        for index in status.nodes.indices {
            status.nodes[index].stateHash = nil
            status.nodes[index].stateHashIndex = nil
        }
        cluster = status
        regions = try store.pairedClusters().compactMap { paired in
            let lag = try store.schema.pairedClusters?.lag(of: paired.name, in: store, at: WallClock.now)
            return lag.map {
                PairedRegion(
                    region: paired.name, paused: paired.isPaused, pendingChanges: $0.changeCount, lagSeconds: $0.seconds
                )
            }
        }
    }
}
