internal import ByteCodec
internal import Crypto
internal import LMDB
internal import ParameterStore
internal import Secrets
internal import State

/// The tables that regions share, in the order in which they are compared. Raw values are sent.
enum InventorySection: UInt8 {
    case rootKeys = 1
    case identities = 2
    case secrets = 3
    case parameters = 4

    var next: Self? { Self(rawValue: rawValue + 1) }

    fileprivate var tableName: String {
        switch self {
        case .rootKeys: "accessKeys"
        case .identities: TableDescription.identities.name
        case .secrets: TableDescription.secrets.name
        case .parameters: TableDescription.parameters.name
        }
    }
}

/// A row that a region shares with another. Its key is the same in both.
struct InventoryEntry: Equatable {
    var summary: RowSummary
    var account: AccountID
    /// The region of the item's primary, or the accounts' home.
    var primary: String
    /// Nil for a row of an account.
    var resource: ReplicatedResource?
    /// Whether its region knows that the other one has no counterpart: an orphaned replica, a new primary's own item,
    /// or a follower's own root key.
    var isStandalone = false
    /// See ``SecretReplication/Origin/position``. Nil unless the row is a replica.
    var position: TimelinePosition?
}

enum InventoryRow: Equatable {
    case absent
    /// The region does not share the item of that name, or the row's account.
    case unshared
    case shared(InventoryEntry)

    var entry: InventoryEntry? { if case .shared(let entry) = self { entry } else { nil } }
}

/// Reads one section of what this region shares with `peer`. Use it within one transaction only.
struct Inventory {
    /// The rows that one page reads, shared or not. It bounds a comparison's memory and its read transactions.
    static let pageRowCountMax = 1_000
    static let accessKeyIDBytesMax = 128
    static let keyAttribute = "KMS key"

    private let store: StateStore
    private let peer: String
    private let purpose: ComparisonPurpose
    private let section: InventorySection
    private var standbyKeys: StandbyKeyResolver

    init(_ section: InventorySection, of store: StateStore, sharedWith peer: String, for purpose: ComparisonPurpose) {
        self.store = store
        self.peer = peer
        self.purpose = purpose
        self.section = section
        standbyKeys = StandbyKeyResolver(store: store)
    }

    /// Returns the keys of the next page in order, and the page's end, which is `end` unless the page is full.
    func keys(after start: [UInt8]?, through end: [UInt8]?, in txn: borrowing ReadTransaction) throws
        -> (keys: [[UInt8]], end: [UInt8]?)
    {
        var keys: [[UInt8]] = []
        let from: Start<[UInt8]> = start.map { .after($0) } ?? .edge
        for table in store.tables.all where table.name == section.tableName {
            try table.raw.forEach(prefix: RawSpan(), from: from, in: txn) { span, _ in
                let key = span.withUnsafeBytes { [UInt8]($0) }
                if let end, end.lexicographicallyPrecedes(key) { return .stop }
                keys.append(key)
                return keys.count < Self.pageRowCountMax ? .continue : .stop
            }
        }
        return (keys, keys.count < Self.pageRowCountMax ? end : keys.last)
    }

    /// - Returns: The row and, for an item that is or was replicated to any region, its number and role.
    mutating func row(at key: [UInt8], withHistory: Bool, in txn: borrowing ReadTransaction) throws
        -> (row: InventoryRow, role: (number: UInt64, replication: SecretReplication)?)
    {
        switch section {
        case .rootKeys:
            guard key.count <= Inventory.accessKeyIDBytesMax, key.allSatisfy({ $0 < 0x80 }),
                let rootKey = try store.accessKey(String(decoding: key, as: UTF8.self), in: txn)
            else { return (.absent, nil) }
            guard let home = try home(of: rootKey.account, in: txn) else { return (.unshared, nil) }
            var entry = InventoryEntry(
                summary: store.comparisons.summary(of: rootKey), account: rootKey.account, primary: home)
            entry.isStandalone = try !store.sharedAccounts.isRootKeyShared(rootKey.id, of: rootKey.account, in: txn)
            return (.shared(entry), nil)
        case .identities:
            let account = try store.comparisons.account(inKey: key, of: section.tableName)
            guard let home = try home(of: account, in: txn) else { return (.unshared, nil) }
            let content = try store.open(store.tables.identities, key: key.span.bytes, in: txn)
            guard let summary = try store.comparisons.summary(ofIdentity: content, at: key) else {
                return (.absent, nil)
            }
            return (.shared(InventoryEntry(summary: summary, account: account, primary: home)), nil)
        case .secrets:
            guard let record = try store.secrets.record(row: key, in: txn) else { return (.absent, nil) }
            guard let replication = try store.replicas.replication(of: record.number, in: txn) else {
                return (.unshared, nil)
            }
            var summary = try store.comparisons.summary(of: record, withHistory: withHistory, in: txn)
            // A takeover stops the rotation in both regions.
            if purpose == .rejoin || purpose == .promotion { summary.attributes["rotation"] = nil }
            // Between running regions, the standby's key findings report this.
            if purpose != .verification {
                summary.attributes[Self.keyAttribute] = try keyName(of: record, replication, in: txn).map {
                    Array($0.utf8)
                }
            }
            return (row(of: record.localResource.id, summary, replication), (record.number, replication))
        case .parameters:
            guard var parameter = try store.parameters.summary(at: key, withHistory: withHistory, in: txn) else {
                return (.absent, nil)
            }
            guard let stored = try store.replicas.replicationRow(of: parameter.number, in: txn),
                case .parameter(_, let suffix) = stored.resource
            else { return (.unshared, nil) }
            parameter.summary.uniqueID = suffix.rawValue
            return (
                row(of: stored.resource, parameter.summary, stored.replication), (parameter.number, stored.replication)
            )
        }
    }

    /// Returns nil unless one of the two regions is the account's home, and the other follows it or is about to.
    func home(of account: AccountID, in txn: borrowing ReadTransaction) throws -> String? {
        guard let home = try store.sharedAccounts.home(in: txn) else { return nil }
        if purpose != .rejoin, home.isTakenOver { return nil }
        // A promotion shares every account that the new home has.
        if purpose == .promotion {
            return try home.region == peer && store.accountRevision(of: account, in: txn) != nil ? peer : nil
        }
        if home.region == peer {
            return try home.isTakenOver || store.sharedAccounts.syncState(of: account, in: txn) == .follows
                ? peer : nil
        }
        guard home.region == store.scope.region, home.sharedWithRegions.contains(peer) else { return nil }
        // A home leaves alone an account that it lacks, but a restored one may take it back.
        return try purpose == .resume || store.accountRevision(of: account, in: txn) != nil ? home.region : nil
    }

    private func row(of resource: ReplicatedResource, _ summary: RowSummary, _ replication: SecretReplication)
        -> InventoryRow
    {
        let replica = replication.replicas.first { $0.region == peer }
        guard replication.primaryRegion == peer || replica != nil else { return .unshared }
        // A resume overwrites no former primary, and a promotion no primary. The plan of its rejoin names what it loses.
        if purpose == .resume, replication.successor != nil { return .unshared }
        if purpose == .promotion, replication.origin == nil { return .unshared }
        var entry = InventoryEntry(
            summary: summary, account: resource.account, primary: replication.primaryRegion ?? store.scope.region,
            resource: resource)
        if let replica { entry.isStandalone = replica.conflictPolicy != .takeOver }
        if case .replica(let origin) = replication {
            entry.isStandalone = origin.isOrphaned
            entry.position = origin.position
        }
        return .shared(entry)
    }

    /// Whether the resource is a secret with a rule's replica in `peer`, and its KMS key is not enabled.
    mutating func hasUnusableKey(
        _ resource: ReplicatedResource?, _ replication: SecretReplication?, in txn: borrowing ReadTransaction
    ) throws -> Bool {
        guard replication?.replicas.first(where: { $0.region == peer })?.isRuleReplica == true,
            case .secret(let key, _)? = resource, let record = try store.secrets.record(key, in: txn)
        else { return false }
        return try standbyKeys.key(of: record, in: txn).refusal == .primaryKeyUnusable
    }

    /// Returns the name of the key that the secret's replica has, or that a delivery would give it.
    private mutating func keyName(
        of record: SecretRecord, _ replication: SecretReplication, in txn: borrowing ReadTransaction
    ) throws -> String? {
        let replica = replication.successor ?? replication.replicas.first { $0.region == peer }
        // A former primary names its key differently until it has received a copy.
        if replica?.isRuleReplica == true || purpose == .promotion && replication.isRuleReplica {
            return try standbyKeys.key(of: record, in: txn).name
        }
        // After a takeover, each region keeps the key that a caller has requested for it.
        guard replication.isRuleReplica || replication.promotionEpoch == 0 && purpose == .resume else { return nil }
        return replica == nil ? record.kmsKeyID : replica?.kmsKeyID
    }
}
