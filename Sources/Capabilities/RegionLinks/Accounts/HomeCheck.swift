internal import Replicas
internal import State

/// Asks a following region's home whether it knows that it is the home. After a restore to before its takeover it does
/// not, and then no region sends or changes the accounts.
struct HomeCheck: Sendable {
    private static let interval = Duration.seconds(3)

    private var lastCheck: (home: AccountsHome, at: ContinuousClock.Instant)?
    /// The other home that the last response has named, if any.
    var reportedHome: AccountsHome?

    /// Stores the last response if it is new, and returns the next request if one is due.
    mutating func nextRequest(to home: AccountsHome, of cluster: LocalClusterContext) async throws -> AccountsRequest? {
        // A rejoin and a switch-over have their own findings.
        guard !home.isTakenOver, try cluster.store.standby.activeSwitchOver() == nil else { return nil }
        if let lastCheck, lastCheck.home == home {
            if try cluster.store.sharedAccounts.reportedHome() != reportedHome {
                try await cluster.commit(.setReportedHome(reportedHome, by: home))
            }
            guard cluster.runtime.now - lastCheck.at >= Self.interval else { return nil }
        }
        lastCheck = (home, cluster.runtime.now)
        return .checkHome(promotionEpoch: home.promotionEpoch)
    }

    /// Handles the request of a region that follows this one.
    ///
    /// - Returns: The home that this region follows itself, if any.
    static func answer(promotionEpoch: UInt32, from region: String, session: UInt64, in cluster: LocalClusterContext)
        async throws -> AccountsHome?
    {
        let store = cluster.store
        if try store.sharedAccounts.home()?.region != store.scope.region { try await cluster.handle.catchUp() }
        guard let home = try store.sharedAccounts.home(), !home.isTakenOver, home.includes(region),
            try store.standby.activeSwitchOver() == nil
        else { return nil }
        guard home.region == store.scope.region else { return home }
        if promotionEpoch > home.promotionEpoch {
            try await cluster.commit(.raiseEpoch(promotionEpoch, from: region, session: session))
        }
        return nil
    }
}
