internal import State

extension StateStore {
    /// The API addresses of the cluster's members, which people's profiles list for failover.
    func memberEndpoints() throws -> [String] {
        try nodes().filter { $0.state == .active }.map { "https://\($0.apiAddress)" }
    }
}
