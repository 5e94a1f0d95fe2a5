import ByteCodec
package import LMDB
import State

/// Applies the commands that determine the home region of the accounts.
extension Transition {
    mutating func execute(_ command: AccountsCommand, in txn: inout WriteTransaction) throws -> Outcome {
        let storedHome = try store.sharedAccounts.home(in: txn)
        switch command {
        case .share(let name):
            _ = try requireRegion(name, in: txn)
            var home = storedHome ?? AccountsHome(region: store.scope.region)
            guard home.region == store.scope.region else { throw RegionFailure.homeIs(home.region).asFailure }
            guard !home.sharedWithRegions.contains(name) else { break }
            guard home.sharedWithRegions.count < StateLimits.replicasPerSecretMax else {
                throw RegionFailure.tooManyReplicas.asFailure
            }
            home.sharedWithRegions.append(name)
            try save(home, in: &txn)
            try shareLocalRevocations(of: nil, in: &txn)
            try markAllAccountsPending(for: [name], in: &txn)
        case .follow(let name):
            guard storedHome?.region != name else { break }
            if let storedHome { throw RegionFailure.homeIs(storedHome.region).asFailure }
            try endSession(of: name, in: &txn)
            try save(AccountsHome(region: name), in: &txn)
        case .replaceAccount:
            guard let storedHome, try store.sharedAccounts.syncState(of: mutation.account, in: txn) != nil else {
                throw StoreFailure.accountNotFound
            }
            try endSession(of: storedHome.region, in: &txn)
            try save(.follows, of: mutation.account, in: &txn)
            try shareLocalRevocations(of: mutation.account, in: &txn)
            try delete(OversizedAccount.key(of: mutation.account), in: &txn)
        case .discardLocalRevocations: try deleteAll(LocalRevocation.all(of: mutation.account), in: &txn)
        case .leave: try leaveAccounts(in: &txn)
        case .announceHome(var home, let session):
            try requireCurrentSession(session: session, of: home.region, in: txn)
            guard let storedHome, storedHome.canBeReplaced(by: home) else { break }
            home.promotionEpoch = max(home.promotionEpoch, storedHome.promotionEpoch)
            home.isTakenOver = storedHome.isTakenOver || storedHome.region == store.scope.region
            if home != storedHome { try save(home, in: &txn) }
            if home.isTakenOver, home.region != storedHome.region { try expectClaims(from: home.region, in: &txn) }
            // A former home no longer sends its accounts, so drop its pending changes.
            try deleteAll(StoredPendingAccount.all, in: &txn)
        case .storePart(let part, let name, let session):
            try requireSession(session, ofHome: name, in: txn)
            return .deliveries([try receive(part, in: &txn)])
        case .mergeRevocations(let revocations, let name, let session):
            try requireCurrentSession(session: session, of: name, in: txn)
            guard storedHome?.includes(name) == true else { throw RegionFailure.sessionEnded.asFailure }
            try merge(revocations, from: name, in: &txn)
        case .removeRootKey(let id, let name, let session):
            try requireSession(session, ofHome: name, in: txn)
            try removeRootKey(id, lackedBy: name, in: &txn)
        case .finishRejoin(let name, let session):
            try requireSession(session, ofHome: name, in: txn)
            try delete(UnfinishedRejoin.key, in: &txn)
        case .raiseEpoch(let epoch, let name, let session):
            try requireCurrentSession(session: session, of: name, in: txn)
            guard var home = storedHome, home.region == store.scope.region, home.includes(name) else { break }
            home.promotionEpoch = max(home.promotionEpoch, epoch)
            try save(home, in: &txn)
        case .setReportedHome(let reportedHome, let home):
            guard home == storedHome else { break }
            try delete(ReportedHome.key, in: &txn)
            if let reportedHome { try put(ReportedHome(value: reportedHome), in: &txn) }
        case .takePart(let part, let name, let fetchID):
            guard let storedHome, storedHome.region == store.scope.region, storedHome.includes(name) else {
                throw RegionFailure.sessionEnded.asFailure
            }
            return .deliveries([try take(part, fetchID: fetchID, in: &txn)])
        }
        return .done
    }

    private func requireSession(_ session: UInt64, ofHome name: String, in txn: borrowing WriteTransaction) throws {
        try requireCurrentSession(session: session, of: name, in: txn)
        guard try store.sharedAccounts.home(in: txn)?.region == name else { throw RegionFailure.sessionEnded.asFailure }
    }

    /// Refuses a change to the mutation's account if another region is its home, or is about to be.
    func checkAccountIsWritable(in txn: borrowing WriteTransaction) throws {
        guard let home = try store.sharedAccounts.home(in: txn) else { return }
        if RegionFaultInjector.isPlanted(.followerChangesAccounts), home.region != store.scope.region { return }
        guard !home.isTakenOver, try store.sharedAccounts.syncState(of: mutation.account, in: txn) != .follows,
            try !store.sharedAccounts.isRejoining(in: txn)
        else {
            throw RegionFailure.homeIs(home.region).asFailure
        }
        try checkNotFenced(in: txn) { _ in home.region == store.scope.region }
    }

    /// Makes all accounts follow the target of a switch-over, which has confirmed that it has them.
    package mutating func handOverAccounts(to name: String, promotionEpoch: UInt32, in txn: inout WriteTransaction)
        throws
    {
        let otherRegions = try store.sharedAccounts.home(in: txn)?.sharedWithRegions.filter { $0 != name } ?? []
        try stopSharingAllAccounts(in: &txn)
        try save(
            AccountsHome(
                region: name, promotionEpoch: promotionEpoch, sharedWithRegions: [store.scope.region] + otherRegions),
            in: &txn)
        for account in try allAccounts(in: txn) { try save(.follows, of: account, in: &txn) }
    }

    package mutating func takeOverAccounts(from name: String, promotionEpoch: UInt32, in txn: inout WriteTransaction)
        throws
    {
        guard let formerHome = try store.sharedAccounts.home(in: txn), formerHome.region == name else { return }
        let pairedRegions = try store.replicas.regions(in: txn).map(\.region.name)
        let recipientRegions = pairedRegions.filter { $0 == name || formerHome.sharedWithRegions.contains($0) }.prefix(
            StateLimits.replicasPerSecretMax)
        try stopSharingAllAccounts(in: &txn)
        try save(
            AccountsHome(
                region: store.scope.region, promotionEpoch: max(promotionEpoch, formerHome.rank.nextPromotionEpoch),
                sharedWithRegions: Array(recipientRegions)), in: &txn)
        try markAllAccountsPending(for: Array(recipientRegions), in: &txn)
    }

    /// Returns nil unless this region was the home until `name` took over, and has not rejoined.
    func takenOverHome(by name: String, in txn: borrowing WriteTransaction) throws -> AccountsHome? {
        try store.sharedAccounts.home(in: txn).flatMap { $0.region == name && $0.isTakenOver ? $0 : nil }
    }

    /// Makes the former home follow the region that took over. Accounts that the new home does not have stay local.
    mutating func rejoinAccounts(_ name: String, in txn: inout WriteTransaction) throws {
        guard var home = try takenOverHome(by: name, in: txn) else { return }
        if mutation.level >= .v0_11, try store.replicas.level(ofRegion: name, in: txn) ?? .v0_1 >= .v0_11 {
            try put(UnfinishedRejoin(), in: &txn)
        }
        try recordInactiveRootKeys(in: &txn)
        home.isTakenOver = false
        try save(home, in: &txn)
        for (account, _) in try store.sharedAccounts.syncStates(in: txn) { try save(.follows, of: account, in: &txn) }
        try endSession(of: name, in: &txn)
    }

    /// Called when a pairing is removed. A cluster that is later paired under the same name neither receives nor
    /// replaces accounts.
    mutating func stopSharingAccounts(with name: String, in txn: inout WriteTransaction) throws {
        try deleteAll(HeldResource.all(of: name), in: &txn)
        guard var home = try store.sharedAccounts.home(in: txn) else { return }
        guard home.region != name else { return try leaveAccounts(in: &txn) }
        home.sharedWithRegions.removeAll { $0 == name }
        try save(home, in: &txn)
        try deleteAll(StoredPendingAccount.all(of: name), in: &txn)
    }

    /// Makes the accounts and their root keys this region's own.
    private mutating func leaveAccounts(in txn: inout WriteTransaction) throws {
        if mutation.level >= .v0_11, try store.sharedAccounts.home(in: txn) != nil {
            try put(SharingStopped(), in: &txn)
        }
        try stopSharingAllAccounts(in: &txn)
        try deleteAll(SharedRootKey.all, in: &txn)
        try deleteAll(CurrentAccountVersion.all, in: &txn)
        try deleteAll(ReceivedAccountVersion.all, in: &txn)
    }

    private mutating func stopSharingAllAccounts(in txn: inout WriteTransaction) throws {
        try delete(StoredHome.key, in: &txn)
        try deleteAll(AccountSyncState.all, in: &txn)
        try deleteAll(StagedIdentity.all, in: &txn)
        try deleteAll(StoredPendingAccount.all, in: &txn)
        try delete(UnfinishedRejoin.key, in: &txn)
        try delete(ReportedHome.key, in: &txn)
        try deleteAll(OversizedAccount.all, in: &txn)
        try delete(LastFetch.key, in: &txn)
    }

    // MARK: Rows

    private mutating func save(_ home: AccountsHome, in txn: inout WriteTransaction) throws {
        try put(StoredHome(home: home), in: &txn)
        store.servingCache.invalidate(at: index)
        try delete(ReportedHome.key, in: &txn)
    }

    mutating func save(_ syncState: AccountSyncState, of account: AccountID, in txn: inout WriteTransaction) throws {
        try put(syncState, at: AccountSyncState.key(of: account), in: &txn)
    }
}
