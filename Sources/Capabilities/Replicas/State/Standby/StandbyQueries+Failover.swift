internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

/// Finds the regions whose calls this one answers, and what those calls reach (regions.md R31 and R32).
extension StandbyQueries {
    func failoverRegions(sharing account: AccountID?) throws -> [FailoverRegion] {
        try store.environment.read { txn in
            guard let home = try store.sharedAccounts.home(in: txn),
                try account.map({ try isShared($0, home, in: txn) }) ?? true
            else { return [] }
            return try ([home.region] + home.sharedWithRegions).compactMap { name in
                guard name != store.scope.region, let rules = try rules(with: name, home, in: txn) else { return nil }
                return FailoverRegion(name: name, isPromoted: rules.isPromoted, isStandby: !rules.asStandby.isEmpty)
            }
        }
    }

    func failoverCoverage(of item: ItemSelector, for region: String) throws -> FailoverCoverage {
        try store.environment.read { txn in
            guard let home = try store.sharedAccounts.home(in: txn), try isShared(item.key.account, home, in: txn)
            else { return .outsideRule }
            let number = item.match == .prefix ? nil : try number(of: item, in: txn)
            if let number, let replication = try store.replicas.replication(of: number, in: txn),
                try isReplicated(item, replication, with: region, home, in: txn)
            {
                return .replicated(isReplica: replication.primaryRegion != nil)
            }
            func isCovered(by rules: [StandbyRule]) -> Bool { rules.contains { $0.overlaps(item) } }
            guard let rules = try rules(with: region, home, in: txn),
                isCovered(by: rules.incoming.rules + rules.outgoing.rules)
            else { return .outsideRule }
            guard number == nil else { return .unrelated }
            return .missing(isCreatable: isCovered(by: rules.outgoing.rules) && !isCovered(by: rules.asStandby))
        }
    }

    /// Whether `region` has this item too, or is meant to get it, as opposed to an unrelated one of the same name.
    private func isReplicated(
        _ item: ItemSelector, _ replication: SecretReplication, with region: String, _ home: AccountsHome,
        in txn: borrowing ReadTransaction
    ) throws -> Bool {
        if replication.primaryRegion == region { return true }
        if let origin = replication.origin {
            // A third region has taken over from `region`.
            return origin.promotionEpoch > 0 && origin.otherReplicas.contains { $0.region == region }
        }
        if case .primary(_, let former?) = replication, former.region == region, !replication.isDetached { return true }
        guard let replica = replication.replica(in: region) else { return false }
        if replica.status == .failed(.detached) { return false }
        if case .failed(let result) = replica.status, result == .nameTaken || result.isOverwriteRefusal {
            // Clients already use what was created here after the promotion, whatever the former primary returns with.
            guard let rules = try rules(with: region, home, in: txn), rules.isPromoted,
                rules.outgoing.rules.contains(where: { $0.overlaps(item) }),
                let promotion = try store.replicas.region(region, in: txn)?.lastPromotion
            else { return false }
            return try creationTime(of: item, in: txn).map { $0 >= promotion.at } ?? false
        }
        if replica.isEstablished { return true }
        // A lost region never answers that the name is taken. So what this one created as its standby, or outside its
        // rules, stays separate.
        guard let rules = try rules(with: region, home, in: txn),
            rules.outgoing.rules.contains(where: { $0.overlaps(item) }),
            !rules.asStandby.contains(where: { $0.overlaps(item) })
        else { return false }
        if replica.isRuleReplica, rules.outgoing.hasSkippedBackfill { return true }
        guard let promotion = try store.replicas.region(region, in: txn)?.lastPromotion else { return true }
        return try creationTime(of: item, in: txn).map { $0 >= promotion.at } ?? false
    }

    private func creationTime(of item: ItemSelector, in txn: borrowing ReadTransaction) throws -> Timestamp? {
        switch item.kind {
        case .secret:
            guard let name = SecretName(item.key.name) else { return nil }
            return try store.secrets.record(SecretKey(account: item.key.account, name: name), in: txn)?.createdAt
        case .parameter:
            guard let name = try? ParameterName(item.key.name) else { return nil }
            return try store.parameters.creationTime(of: ParameterID(account: item.key.account, name: name), in: txn)
        }
    }

    /// The rules between this region and another.
    private struct Rules {
        let incoming: StandbyRecord
        let outgoing: StandbyRecord
        let isPromoted: Bool

        /// The rules whose primary is the other region.
        var asStandby: [StandbyRule] { isPromoted ? [] : incoming.rules + outgoing.handedOverRules }
    }

    private func rules(with region: String, _ home: AccountsHome, in txn: borrowing ReadTransaction) throws -> Rules? {
        let incoming = try record(.incoming, of: region, in: txn)
        let outgoing = try record(.outgoing, of: region, in: txn)
        guard !incoming.rules.isEmpty || !outgoing.rules.isEmpty else { return nil }
        let isPromoted = try isPromoted(from: region, home, outgoing, in: txn)
        if isPromoted, outgoing.rules.isEmpty, try standInKind(of: region, in: txn) == .ended { return nil }
        return Rules(incoming: incoming, outgoing: outgoing, isPromoted: isPromoted)
    }

    /// Whether this region has taken over from the other, and has not handed the roles back.
    package func isPromoted(from region: String) throws -> Bool {
        try store.environment.read { txn in try isPromoted(from: region, in: txn) }
    }

    func isPromoted(from region: String, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try isPromoted(
            from: region, store.sharedAccounts.home(in: txn), record(.outgoing, of: region, in: txn), in: txn)
    }

    private func isPromoted(
        from region: String, _ home: AccountsHome?, _ outgoing: StandbyRecord,
        in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        let hasHandedOver = home?.region == region || !outgoing.handedOverRules.isEmpty
        return try !hasHandedOver && store.replicas.region(region, in: txn)?.lastPromotion != nil
    }

    /// A home that was taken over still counts, so that it tells its callers to try the next endpoint.
    private func isShared(_ account: AccountID, _ home: AccountsHome, in txn: borrowing ReadTransaction) throws -> Bool
    {
        try home.region == store.scope.region || home.isTakenOver
            || store.sharedAccounts.syncState(of: account, in: txn) == .follows
    }
}
