internal import CommandLine
internal import LMDB
internal import ParameterStore
internal import RegionLinks
internal import Replicas
internal import State

/// Plans the commands that can end failover calls (regions.md R38). The plan of a command that would fail throws its
/// error.
extension RegionHandler {
    func planLeavingAccounts() async throws -> StandInPlan {
        try await localCluster.handle.catchUp()
        let regions = try localCluster.store.failoverRegions()
        let local = try standIns(refusingAllCallsFor: regions).compactMap(\.self)
        let calls = "their calls for new names or with new keys, but accept keys that you revoke here afterwards"
        var plan = plan(of: local + (try regions.map { try remoteStandIn(by: $0.name, refusing: calls) }))
        if let home = try localCluster.store.sharedAccounts.home()?.region, home != localRegion, !local.isEmpty {
            plan.notes.append(
                "To revoke a key while \(home) is down, promote this region instead, which refuses nobody: "
                    + "conclave region promote --from \(home)")
        }
        return plan
    }

    func planRemoving(_ name: String) async throws -> StandInPlan {
        try await localCluster.handle.catchUp()
        try checkRemovable(name)
        // Without their home, the accounts are shared with no region.
        let isHome = try localCluster.store.sharedAccounts.home()?.region == name
        let regions = try localCluster.store.failoverRegions().filter { isHome || $0.name == name }
        var standIns = try standIns(refusingAllCallsFor: regions)
        // The region serves by this one's rules until it hears that they are gone, unless it has rules of its own.
        if try localCluster.store.standby.peers().contains(name),
            try !localCluster.store.standby.records(.incoming).contains(where: { $0.region == name })
        {
            let calls = "\(Self.allCalls) once the two are paired again, and serve old values until then"
            standIns.append(try remoteStandIn(by: name, refusing: calls))
        }
        var plan = plan(of: standIns)
        if plan.standIns.contains(where: { $0.region == name }) {
            plan.notes.append(
                "A removal can be undone only by pairing with a running cluster. To replace a lost \(name), do not "
                    + "remove it: once this region is promoted, 'conclave region add \(name)' replaces it, and "
                    + "refuses nobody.")
        }
        return plan
    }

    /// - Parameter rules: Empty for all rules of the region.
    func planRemoving(_ rules: [StandbyRule], for name: String) async throws -> StandInPlan {
        try await localCluster.handle.catchUp()
        try checkRemovable(rules, for: name)
        let store = localCluster.store
        let own = try store.standby.records(.outgoing).first { $0.region == name }?.rules ?? []
        let others = try store.standby.records(.incoming).first { $0.region == name }?.rules ?? []
        guard let region = try store.failoverRegions().first(where: { $0.name == name }) else { return StandInPlan() }
        let kept = rules.isEmpty ? [] : own.filter { !rules.contains($0) }

        /// Returns nil if the remaining rules cover the same names.
        func refusedCalls(leaving remaining: [StandbyRule]) -> String? {
            guard !remaining.isEmpty else { return Self.allCalls }
            let uncovered = own.filter { rule in !remaining.contains { $0.includes(rule) } }
            guard !uncovered.isEmpty else { return nil }
            let names = uncovered.map { $0.prefix.isEmpty ? "any prefix" : $0.prefix.debugDescription }
            return "their calls for new names under \(names.joined(separator: ", "))"
        }
        // The other region's rules let nobody create a name here, and end with a stand-in's last own rule.
        let hasTakenPlace = try store.standby.hasTakenPlace(of: name)
        var standIns: [StandInPlan.StandIn?] = []
        if let calls = refusedCalls(leaving: hasTakenPlace ? kept : kept + others) {
            // While a rule remains, the region goes on standing in, and only actual clients are a reason to ask.
            standIns.append(try standIn(for: region, refusing: calls, countsTakeover: kept.isEmpty))
        }
        guard let calls = refusedCalls(leaving: kept + others) else { return plan(of: standIns) }
        return try plan(of: standIns, refusing: calls, alsoIn: [name])
    }

    func planDetaching(_ id: ParameterID) async throws -> StandInPlan {
        try await localCluster.handle.catchUp()
        let store = localCluster.store
        let item = ItemSelector(.parameter, ResourceKey(account: id.account, name: id.name.path))
        let calls = "their calls for the parameter \(id.name.displayName)"
        guard try store.standby.isReplica(item) else { throw CommandFailure.noReplica(of: id) }
        let regions = try store.failoverRegions(sharing: id.account).filter {
            try store.failoverCoverage(of: item, for: $0.name) == .replicated(isReplica: true)
        }
        let standIns = try regions.map { try standIn(for: $0, refusing: calls) }
        return try plan(of: standIns, refusing: calls, alsoIn: regions.map(\.name))
    }

    private var localRegion: String { localCluster.store.scope.region }

    private static let allCalls = "all their calls"

    private func standIns(refusingAllCallsFor regions: [FailoverRegion]) throws -> [StandInPlan.StandIn?] {
        try regions.map { try standIn(for: $0, refusing: Self.allCalls) }
    }

    /// Adds the clients that other regions serve for this one, and a warning for each region that may not have reported
    /// its clients.
    private func plan(of local: [StandInPlan.StandIn?], refusing calls: String, alsoIn regions: [String]) throws
        -> StandInPlan
    {
        let store = localCluster.store
        var plan = plan(of: local + (try regions.map { try remoteStandIn(by: $0, refusing: calls) }))
        let warnings = try regions.filter {
            try !store.replicas.isUpgraded(region: $0) || freshFacts(of: $0) == nil
        }.map {
            "region \($0) has not reported which clients of \(localRegion) it serves, and this change may refuse them. "
                + "To list them, run there first: conclave region remove \(localRegion) --dry-run"
        }
        if !warnings.isEmpty { plan.warnings = warnings }
        return plan
    }

    private func plan(of candidates: [StandInPlan.StandIn?]) -> StandInPlan {
        let standIns = candidates.compactMap(\.self)
        return StandInPlan(
            standIns: standIns,
            notes: standIns.map {
                "To keep them served, first set their region and ARNs to \($0.servedBy), or point them at \($0.region)."
            })
    }

    /// - Returns: Nil unless this region stands in for `region`.
    private func standIn(for region: FailoverRegion, refusing calls: String, countsTakeover: Bool = true) throws
        -> StandInPlan.StandIn?
    {
        let hasTakenOver = try localCluster.store.standby.hasTakenPlace(of: region.name)
        let clients = try recentClients(for: region.name)
        guard hasTakenOver && countsTakeover || !clients.isEmpty else { return nil }
        return StandInPlan.StandIn(
            region: region.name, servedBy: localRegion, hasTakenOver: hasTakenOver, refusedCalls: calls,
            clients: clients.map(StandInPlan.Client.init))
    }

    /// - Returns: Nil unless the region has reported that it serves this one's clients.
    private func remoteStandIn(by name: String, refusing calls: String) throws -> StandInPlan.StandIn? {
        let clients = try localCluster.store.standby.failoverClients(servedBy: .remote, of: name)
            .recent(at: localCluster.clock())
        guard !clients.isEmpty else { return nil }
        return StandInPlan.StandIn(
            region: localRegion, servedBy: name, hasTakenOver: false, refusedCalls: calls,
            clients: clients.map(StandInPlan.Client.init))
    }

    private func recentClients(for name: String) throws -> [FailoverClient] {
        let store = localCluster.store
        let now = localCluster.clock()
        var clients = try store.standby.failoverClients(servedBy: .local, of: name).all
        clients += localCluster.component(FailoverClientTracker.self).clients(for: name)
        return FailoverClients(clients).recent(at: now)
    }
}

extension StandbyRule {
    /// Whether this rule covers every name that `other` covers.
    fileprivate func includes(_ other: StandbyRule) -> Bool {
        (account == nil || account == other.account) && other.prefix.utf8.starts(with: prefix.utf8)
    }
}
