internal import ByteCodec
internal import Crypto
internal import LMDB
package import State

/// Connects the paired regions to the kernel's CA rotation, account changes and restores.
struct PairedRegions: PairedClusterRegistry {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        switch event {
        case .accountWillChange:
            try transition.checkAccountIsWritable(in: txn)
            try transition.recordIdentityChange(in: &txn)
        case .accountChanged:
            try transition.markSharedAccountPending(in: &txn)
            try transition.recordRootKeyChange(in: &txn)
        case .refounded(let isRestored): try transition.resetRegionHistories(isRestored: isRestored, in: &txn)
        case .reverted:
            try transition.resetRegionHistories(isRestored: true, in: &txn)
            try transition.moveAccountVersionsPastFork(in: &txn)
        case .superseded: try transition.leaveRegions(in: &txn)
        case .restored, .rejoined, .promoted: break
        case .unusedTokensRevoked:
            for token in try transition.store.rows(RegionTokenRecord.all, in: txn) where token.clusterID == nil {
                try transition.delete(token.rowKey, in: &txn)
            }
        }
    }

    /// Deletes the pairing tokens inherited from the original cluster.
    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {
        for key in try store.keys(RegionTokenRecord.all, in: txn).map(\.bytes) {
            _ = try store.tables.regions.raw.delete(key.span.bytes, in: &txn)
        }
    }

    func all(in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws -> [PairedCluster] {
        try store.replicas.regions(in: txn).map {
            PairedCluster(name: $0.region.name, clusterID: $0.region.clusterID, isPaused: $0.isPaused)
        }
    }

    func clusterID(of name: String, in transition: Transition, _ txn: borrowing WriteTransaction) throws -> String {
        try transition.requireRegion(name, in: txn).region.clusterID
    }

    func setTrustedCAs(
        _ pem: String, for name: String, replacing expectedDigest: Digest, in transition: inout Transition,
        _ txn: inout WriteTransaction
    ) throws {
        var record = try transition.requireRegion(name, in: txn)
        guard Digest(ofBundle: record.region.caPEM) == expectedDigest else { throw StoreFailure.expired }
        record.region.caPEM = pem
        try transition.save(record, in: &txn)
        transition.recordSystemEvent(ReplicasAuditAction.regionAuthorityChanged, ["region": name])
    }

    func homeCluster(namedBy failure: StoreFailure) -> String? {
        if case .refusal(RegionFailure.homeIs(let home)) = failure { home } else { nil }
    }

    func homeCluster(of account: AccountID, in store: StateStore) throws -> String? {
        let accounts = store.sharedAccounts
        return try accounts.syncStates().contains { $0 == (account, .follows) } ? accounts.home()?.region : nil
    }

    func failoverCAs(in store: StateStore) throws -> [(name: String, pem: String)] {
        guard let home = try store.sharedAccounts.home() else { return [] }
        return try store.standby.peers().filter(home.includes).compactMap { name in
            try store.replicas.region(name).map { (name, $0.region.caPEM) }
        }
    }

    func standbysThatTookOver(in store: StateStore) throws -> [String] { try store.standby.standbysThatTookOver() }

    func hasLost(_ items: [ItemSelector], to standby: String, in store: StateStore) throws -> Bool {
        try store.standby.hasLost(items, to: standby)
    }

    func failoverRegions(sharing account: AccountID?, in store: StateStore) throws -> [FailoverRegion] {
        try store.standby.failoverRegions(sharing: account)
    }

    func failoverCoverage(of item: ItemSelector, for region: String, in store: StateStore) throws -> FailoverCoverage {
        try store.standby.failoverCoverage(of: item, for: region)
    }

    func lag(of name: String, in store: StateStore, at now: Timestamp) throws -> (changeCount: Int, seconds: Double) {
        let lag = try RegionLag(of: name, in: store, at: now)
        return (lag.changeCount, lag.seconds)
    }
}

extension CARotation {
    package func isConfirmed(by region: Region) -> Bool { confirmedClusterIDs.contains(region.clusterID) }
}

extension Transition {
    /// Keeps the stored CA bundle when a region is paired again during its CA rotation, and so presents one CA more or
    /// fewer. A token does not prove that its holder is that region; only an authenticated link does.
    func preservingStoredCABundle(_ region: Region, in txn: borrowing WriteTransaction) throws -> Region {
        guard mutation.level >= .v0_9, let storedPEM = try store.replicas.region(region.name, in: txn)?.region.caPEM,
            region.caPEM.hasPrefix(storedPEM) || storedPEM.hasSuffix(region.caPEM)
        else { return region }
        var region = region
        region.caPEM = storedPEM
        return region
    }
}
