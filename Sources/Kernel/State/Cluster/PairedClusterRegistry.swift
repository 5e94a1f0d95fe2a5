package import Crypto
package import LMDB

/// Another cluster with which this one has mutual CA trust.
package struct PairedCluster: Equatable, Sendable {
    package let name: String
    package let clusterID: String
    /// Whether the operator has paused deliveries to that cluster.
    package let isPaused: Bool

    package init(name: String, clusterID: String, isPaused: Bool) {
        self.name = name
        self.clusterID = clusterID
        self.isPaused = isPaused
    }
}

/// The observer that keeps the records of paired clusters. A schema without this observer has no paired clusters.
package protocol PairedClusterRegistry: StateObserver {
    /// Returns all paired clusters, sorted by name.
    func all(in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws -> [PairedCluster]

    /// - Throws: ``StoreFailure`` if no paired cluster has that name.
    func clusterID(of name: String, in transition: Transition, _ txn: borrowing WriteTransaction) throws -> String

    /// Replaces the CA certificates that are trusted for the paired cluster `name`.
    ///
    /// - Parameter expectedDigest: The digest of the bundle that is trusted so far.
    func setTrustedCAs(
        _ pem: String, for name: String, replacing expectedDigest: Digest, in transition: inout Transition,
        _ txn: inout WriteTransaction) throws

    /// If `failure` says that the account must be changed in a paired cluster, returns that cluster's name.
    func homeCluster(namedBy failure: StoreFailure) -> String?

    /// Returns the paired cluster from which this one copies the account, if any.
    func homeCluster(of account: AccountID, in store: StateStore) throws -> String?

    /// Returns the CAs of the paired clusters to which this one's clients may be moved, sorted by name.
    func failoverCAs(in store: StateStore) throws -> [(name: String, pem: String)]

    /// Returns the standbys that have taken over from this cluster, and that it has not rejoined, sorted by name.
    func standbysThatTookOver(in store: StateStore) throws -> [String]

    /// Whether any of the items now belongs to `standby`, which has taken over.
    func hasLost(_ items: [ItemSelector], to standby: String, in store: StateStore) throws -> Bool

    func failoverRegions(sharing account: AccountID?, in store: StateStore) throws -> [FailoverRegion]

    func failoverCoverage(of item: ItemSelector, for region: String, in store: StateStore) throws -> FailoverCoverage

    /// Returns how many changes a paired cluster has not confirmed, and the age of the oldest.
    func lag(of name: String, in store: StateStore, at now: Timestamp) throws -> (changeCount: Int, seconds: Double)
}

extension StateStore {
    package func pairedClusters() throws -> [PairedCluster] {
        try environment.read { txn in try pairedClusters(in: txn) }
    }

    func pairedClusters(in txn: borrowing some Transaction & ~Copyable) throws -> [PairedCluster] {
        guard let registry = schema.pairedClusters else { return [] }
        return try registry.all(in: self, txn)
    }

    /// If a command was refused because the account must be changed in a paired cluster, returns that cluster's name.
    package func homeCluster(namedBy failure: StoreFailure) -> String? {
        schema.pairedClusters?.homeCluster(namedBy: failure)
    }
}
