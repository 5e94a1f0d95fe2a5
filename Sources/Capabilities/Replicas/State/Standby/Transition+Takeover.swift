package import LMDB
internal import State

/// Records and enforces that a standby has taken over from this region (regions.md R4). Since ``FeatureLevel/v0_12``.
extension Transition {
    /// Opens the ``TakeoverCheck`` at a sign of a takeover, since the standby claims its items one batch at a time.
    package mutating func expectClaims(
        from region: String, after claimedNumber: UInt64? = nil, in txn: inout WriteTransaction
    ) throws {
        guard mutation.level >= .v0_12, try store.standby.regionsWithRuleReplicas(in: txn).contains(region) else {
            return
        }
        var check = try store.standby.takeoverCheck(with: region, in: txn)
        check.requestedIndex = index
        check.hasTakenOver = true
        check.lastClaimedNumber = claimedNumber ?? check.lastClaimedNumber
        try put(check, at: TakeoverCheck.key(of: region), in: &txn)
        store.servingCache.invalidate(at: index)
    }

    /// Lets this region serve what it takes back from a lost standby, which will never answer the open check.
    mutating func stopExpectingClaims(from region: String, in txn: inout WriteTransaction) throws {
        var check = try store.standby.takeoverCheck(with: region, in: txn)
        guard mutation.level >= .v0_12, check.hasTakenOver else { return }
        check.hasTakenOver = false
        try put(check, at: TakeoverCheck.key(of: region), in: &txn)
    }

    /// Refuses a new name under the rule of a standby that has taken over. The API checks this too, but a write passes
    /// no read barrier, so its node may not know yet.
    func checkNameNotTakenOver(_ resource: ReplicatedResource, in txn: borrowing WriteTransaction) throws {
        guard mutation.level >= .v0_12 else { return }
        for region in try store.standby.regions(covering: resource, in: txn) {
            var isTakenOver = try takenOverHome(by: region, in: txn) != nil
            if !isTakenOver, try hasLostItems(to: region, in: txn) {
                isTakenOver = try store.standby.isAccount(resource.account, sharedWith: region, in: txn)
            }
            // A restored copy has no such hold.
            guard isTakenOver, try store.timeline(in: txn).role != .copy || store.revert(in: txn) != nil else {
                continue
            }
            throw StandbyFailure.nameTakenOver.asFailure
        }
    }

    private func hasLostItems(to region: String, in txn: borrowing WriteTransaction) throws -> Bool {
        let check = try store.standby.takeoverCheck(with: region, in: txn)
        if let number = check.lastClaimedNumber, let role = try store.replicas.replication(of: number, in: txn),
            role.primaryRegion == region,
            role.successor != nil || role.hasJustRejoined && role.origin?.isOrphaned == false
        {
            return true
        }
        if try !store.rows(HeldResource.all(of: region), in: txn).isEmpty { return true }
        if try store.standby.awaitsAccounts(of: region, in: txn) { return true }
        guard check.hasTakenOver else { return false }
        if try store.revert(in: txn) != nil { return true }
        return try !replicatedNumbers(limit: 1, in: txn) { $0.mayBeClaimed(by: region) }.isEmpty
    }
}
