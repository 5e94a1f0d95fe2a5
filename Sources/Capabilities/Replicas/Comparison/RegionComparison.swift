internal import ByteCodec
internal import Crypto
internal import LMDB
package import State

/// Compares what this region shares with another, one page at a time.
///
/// A request lists the digests of a range of rows, and the response describes the rows that differ. These are read
/// again here, together with the delivery queue. The caller must deliver nothing between a request and its response.
/// Then a row without a queued change is at the same position in both regions, however busy the clients are.
package struct RegionComparison: Sendable {
    package let purpose: ComparisonPurpose
    /// Whether this cluster has lost part of its own timeline, so that positions prove no ancestry.
    package var isAfterRollback = false
    package private(set) var pageCount: UInt64 = 0
    package private(set) var isFinished = false
    /// The numbers of this region's differing primaries, by ARN. Filled in for a verification.
    package private(set) var resourceNumbers: [String: UInt64] = [:]

    private let store: StateStore
    private let peer: String
    private var request: InventoryRequest
    private var rowDifferences: [Difference] = []
    private var userKeys = AccessKeyComparison()
    private var rootKeys = AccessKeyComparison()
    private var remotelyRevokedKeyIDs: Set<String> = []
    private var remoteVersions: [AccountID: AccountVersion] = [:]

    /// The primary of the rows that are compared, as this region knows it.
    private var primary: String { purpose == .rejoin || purpose == .promotion ? peer : store.scope.region }

    package init(
        of store: StateStore, with peer: String, for purpose: ComparisonPurpose,
        using random: inout some RandomNumberGenerator
    ) {
        self.store = store
        self.peer = peer
        self.purpose = purpose.isVerification ? .verification : purpose
        let key = (0..<InventoryRequest.digestKeyByteCount).map { _ -> UInt8 in random.next() }
        request = InventoryRequest(purpose: self.purpose, section: .rootKeys, digestKey: key)
    }

    // MARK: Pages

    /// Returns the request for the next page, which ``ComparisonQueries/answerComparison(_:from:)`` answers.
    package func nextRequest() throws -> [UInt8] {
        var request = request
        let digestKey = HMACKey(request.digestKey.span.bytes)
        let accounts = purpose == .rejoin && request.section == .identities ? try store.accounts() : []
        try store.environment.read { txn in
            for account in accounts.prefix(Inventory.pageRowCountMax) {
                request.accountVersions[account] = try store.sharedAccounts.accountVersion(of: account, in: txn)
            }
            var inventory = Inventory(request.section, of: store, sharedWith: peer, for: purpose)
            let page = try inventory.keys(after: request.start, through: nil, in: txn)
            request.end = page.end
            var encodedRows: [UInt8] = []
            for key in page.keys {
                let local = try inventory.row(at: key, withHistory: false, in: txn)
                guard let entry = local.row.entry, entry.primary == primary else { continue }
                var row = InventoryRequest.Row(
                    key: key, digest: entry.digest(key: digestKey),
                    accessKeyIDs: entry.summary.accessKeys.keys.sorted(),
                    account: entry.account)
                if purpose == .resume, let replica = replica(in: local.role?.replication) {
                    row.resource = entry.resource
                    // Only a rule's replica leaves a trace when it is deleted.
                    row.isUnconfirmed = replica.isUnconfirmed && replica.isRuleReplica
                }
                request.rows.append(row)
                row.write(to: &encodedRows)
                if encodedRows.count > InventoryResponse.byteCountMax {
                    request.end = key
                    break
                }
            }
        }
        return request.encode()
    }

    package mutating func handleResponse(_ bytes: [UInt8]) throws {
        let response = try ByteReader.decode(bytes.span.bytes, InventoryResponse.read)
        if let start = request.start, let end = response.end, !start.lexicographicallyPrecedes(end) {
            throw DecodingFailure.unknownValue
        }
        let digestKey = HMACKey(request.digestKey.span.bytes)
        try store.environment.read { txn in
            var inventory = Inventory(request.section, of: store, sharedWith: peer, for: purpose)
            var standbyKeys = StandbyKeyResolver(store: store)
            var queuedRemovals: Set<String>?
            for remote in response.rows {
                let (row, role) = try inventory.row(at: remote.key, withHistory: true, in: txn)
                var local = row.entry?.withDigestedAttributes(key: digestKey)
                // An unusable key has no name in the other region, so the two names say nothing.
                if purpose == .resume, try inventory.hasUnusableKey(local?.resource, role?.replication, in: txn) {
                    local?.summary.attributes[Inventory.keyAttribute] =
                        remote.row.entry?.summary.attributes[Inventory.keyAttribute]
                }
                let isForeign = remote.isOtherItem && remote.row.entry?.primary != primary
                guard let subject = isForeign ? local : remote.row.entry ?? local else { continue }
                guard let resource = subject.resource else {
                    guard try inventory.home(of: subject.account, in: txn) == primary else { continue }
                    try addAccountRow(local, remote, of: subject.account, in: txn)
                    continue
                }
                let arn = resource.arn(in: store.scope)
                if local?.resource != resource, queuedRemovals == nil {
                    queuedRemovals = try removals(of: resource.kind, in: txn)
                }
                let item = Item(
                    local: local, remote: remote.row, number: role?.number, replication: role?.replication,
                    isRemovalQueued: local?.resource != resource && queuedRemovals?.contains(arn) == true,
                    isOtherItem: remote.isOtherItem)
                guard var difference = try difference(of: item, in: txn) else { continue }
                (difference.name, difference.resource, difference.account) = (arn, resource, subject.account)
                rowDifferences.append(difference)
                if let replicaKey = remote.keyName,
                    let name = try standbyKeys.recoveryKeyName(of: resource, replicaKey, in: txn),
                    case .unusable = try store.replicas.replicaKey(named: name, for: subject.account, in: txn)
                {
                    (difference.attributes, difference.versions, difference.effects) = ([name], nil, [.kmsKeyMissing])
                    rowDifferences.append(difference)
                }
                if purpose == .verification, local != nil { resourceNumbers[arn] = role?.number }
            }
        }
        pageCount += 1
        request.start = response.end
        guard response.end == nil else { return }
        if let next = request.section.next { request.section = next } else { isFinished = true }
    }

    /// Returns the result, once ``isFinished``.
    package func differences() throws -> [Difference] {
        try rootKeyDifferences() + userKeyDifferences() + rowDifferences
    }

    // MARK: Secrets and parameters

    private struct Item {
        var local: InventoryEntry?
        var remote: InventoryRow
        var number: UInt64?
        var replication: SecretReplication?
        /// Whether this region is about to remove the other region's item.
        var isRemovalQueued: Bool
        /// See ``InventoryResponse/Row/isOtherItem``.
        var isOtherItem: Bool

        /// The difference if this region's state is kept.
        var overwrite: Difference? {
            guard remote == .unshared || local != nil && remote.entry != nil && local?.primary != remote.entry?.primary
            else { return Difference(kept: local?.summary, discarded: remote.entry?.summary) }
            return local.map {
                Difference(type: $0.summary.type, name: "", change: .changed, effects: [.primaryDiffers])
            }
        }
    }

    private func difference(of item: Item, in txn: borrowing ReadTransaction) throws -> Difference? {
        switch purpose {
        case .verification, .dryRun: try verify(item, in: txn)
        case .resume: try planResume(of: item, in: txn)
        case .rejoin: planRejoin(of: item)
        case .promotion: try planPromotion(of: item, in: txn)
        }
    }

    private func verify(_ item: Item, in txn: borrowing ReadTransaction) throws -> Difference? {
        guard try item.replication?.primaryRegion == nil || isNamesake(item, in: txn), !item.isRemovalQueued,
            var difference = item.overwrite
        else { return nil }
        guard let replica = replica(in: item.replication), let number = item.number else {
            // A region that knows of its orphan reports it itself.
            guard let remote = item.remote.entry, remote.primary == primary, !remote.isStandalone else { return nil }
            difference.effects = [.replicaOrphaned]
            return difference
        }
        // A queued change replaces the whole replica, and a failed replica has its own finding.
        guard replica.status == .inSync, try store.replicas.deliveryRow(to: peer, number, in: txn) == nil else {
            return nil
        }
        if item.remote == .absent { difference.effects = [] }
        return difference
    }

    /// Whether this region's replica shares only its name with the other region's item, which may then be an orphan.
    private func isNamesake(_ item: Item, in txn: borrowing ReadTransaction) throws -> Bool {
        guard item.replication?.origin != nil, let number = item.number, let remote = item.remote.entry else {
            return false
        }
        return try store.replicas.replicationRow(of: number, in: txn)?.resource != remote.resource
    }

    private func planResume(of item: Item, in txn: borrowing ReadTransaction) throws -> Difference? {
        guard var difference = item.overwrite, !difference.effects.isEmpty else { return nil }
        let timeline = try store.timeline(in: txn)
        let replica = replica(in: item.replication)
        let mayHaveArrived = replica?.mayHaveArrived(before: timeline) == true
        if difference.effects == [.primaryDiffers] {
            if item.isOtherItem, mayHaveArrived, replica?.status != .failed(.nameTaken) {
                (difference.change, difference.effects) = (.deleted, [.deletionReverted, .primaryDiffers])
            }
            return difference
        }
        guard let remote = item.remote.entry else { return mayHaveArrived ? difference : nil }
        difference.position = remote.position
        let isAncestor = try descends(fromRemote: item, with: difference, in: txn)
        if item.isRemovalQueued {
            // This region's own deletion is no reason to take the item back.
            (difference.change, difference.attributes, difference.effects) = (.changed, ["deletion"], [.valueLost])
            return isAncestor ? nil : difference
        }
        if item.local == nil { return difference }
        return isAncestor && difference.change == .changed ? nil : difference
    }

    /// Whether this region's history has all that the other region's replica holds.
    private func descends(fromRemote item: Item, with difference: Difference, in txn: borrowing ReadTransaction) throws
        -> Bool
    {
        // A clone that has delivered used the same positions for other values.
        let isAmbiguous =
            try isAfterRollback || difference.versions != nil && item.local != nil && store.revert(in: txn) != nil
        return try !isAmbiguous && item.remote.entry?.position.map(store.timeline(in: txn).includes) == true
    }

    private func planPromotion(of item: Item, in txn: borrowing ReadTransaction) throws -> Difference? {
        guard let local = item.local, let remote = item.remote.entry,
            var difference = Difference(kept: local.summary, discarded: remote.summary), !difference.effects.isEmpty
        else { return nil }
        if try descends(fromRemote: item, with: difference, in: txn) { return nil }
        guard let position = remote.position, position != .unknown else { return difference }
        // A rejoin alone gives the epoch of the later takeover, and none of its data.
        let hasLaterData = item.replication?.origin?.orphanState == .ahead && item.replication?.hasJustRejoined == false
        if try !hasLaterData || isOnUnknownTimeline(position, in: txn) { difference.position = position }
        return difference
    }

    /// Whether the position's timeline began after this cluster's backup, and so after every takeover that it knows.
    private func isOnUnknownTimeline(_ position: TimelinePosition, in txn: borrowing ReadTransaction) throws -> Bool {
        let timeline = try store.timeline(in: txn)
        return position.timeline != timeline.id && !timeline.descends(from: position.timeline)
    }

    private func planRejoin(of item: Item) -> Difference? {
        let remote = item.remote.entry
        let wasDeletedHere = item.local == nil && item.replication == nil && remote?.isStandalone == false
        guard wasDeletedHere || item.replication?.successor?.region == peer else { return nil }
        return Difference(kept: remote?.summary, discarded: item.local?.summary).flatMap {
            $0.effects.isEmpty ? nil : $0
        }
    }

    private func replica(in replication: SecretReplication?) -> SecretReplication.Replica? {
        replication?.replicas.first { $0.region == peer }
    }

    /// Returns the ARNs whose removal is queued for the other region.
    private func removals(of kind: ReplicatedResource.Kind, in txn: borrowing ReadTransaction) throws -> Set<String> {
        var arns: Set<String> = []
        try store.replicas.forEachDelivery(to: peer, of: kind, in: txn) { _, row in
            switch row.kind {
            case .removed, .primaryDeleted: arns.insert(row.resource.arn(in: store.scope))
            default: break
            }
            return .continue
        }
        return arns
    }

    // MARK: Accounts

    private mutating func addAccountRow(
        _ local: InventoryEntry?, _ remote: InventoryResponse.Row, of account: AccountID,
        in txn: borrowing ReadTransaction
    ) throws {
        switch purpose {
        case .verification, .dryRun:
            if try store.contains(StoredPendingAccount.key(of: peer, account), in: txn) { return }
        case .resume:
            if remote.row == .unshared, let local {
                let ids = remote.revokedKeyIDs.filter { local.summary.accessKeys[$0] == true }
                return addNotes(onKeys: ids, of: local, .deactivated, .accessKeyRevokedElsewhere)
            }
            if request.section == .identities, !isAfterRollback,
                try store.sharedAccounts.includes(remote.accountVersion, of: account, in: txn)
            {
                return
            }
        case .rejoin:
            if try store.sharedAccounts.home(in: txn)?.isTakenOver != true { return }
        case .promotion:
            if request.section == .identities, try promotionKeeps(remote.accountVersion, of: account, in: txn) {
                return
            }
        }
        let (kept, discarded) = purpose == .rejoin ? (remote.row.entry, local) : (local, remote.row.entry)
        if request.section == .rootKeys {
            let activeIDs = discarded?.summary.accessKeys.filter(\.value).map(\.key) ?? []
            if kept != nil || discarded?.isStandalone == false && !activeIDs.isEmpty {
                rootKeys.add(kept: kept?.summary, discarded: discarded?.summary, in: account)
            } else if let discarded, purpose != .verification {
                // A key that was shared before `FeatureLevel.v0_11` cannot be told from one of that region's operator.
                addNotes(onKeys: activeIDs, of: discarded, .created, .rootKeyStaysLocal)
            }
            return
        }
        if purpose != .verification { remoteVersions[account] = remote.accountVersion }
        if purpose == .promotion, let version = remote.accountVersion,
            try store.sharedAccounts.hasAccountsOfLaterHome(in: txn),
            try !isOnUnknownTimeline(version.position, in: txn)
        {
            remoteVersions[account] = nil
        }
        remotelyRevokedKeyIDs.formUnion(remote.revokedKeyIDs)
        userKeys.add(kept: kept?.summary, discarded: discarded?.summary, in: account)
        guard var difference = Difference(kept: kept?.summary, discarded: discarded?.summary) else { return }
        difference.account = account
        difference.accountVersion = remoteVersions[account]
        rowDifferences.append(difference)
    }

    /// Whether the identities here descend from those of a region that follows this one.
    private func promotionKeeps(_ version: AccountVersion?, of account: AccountID, in txn: borrowing ReadTransaction)
        throws -> Bool
    {
        let accounts = store.sharedAccounts
        // A former home has no version until its first change.
        guard let version else { return try accounts.accountVersion(of: account, in: txn) != nil }
        return try accounts.includes(version, of: account, in: txn)
    }

    /// Leaves the notes without an account, since a resume has nothing to fetch for them.
    private mutating func addNotes(
        onKeys ids: [String], of owner: InventoryEntry, _ change: Difference.Change, _ effect: Difference.Effect
    ) {
        rowDifferences += ids.map {
            Difference(type: "access-key", name: $0, owner: owner.summary.name, change: change, effects: [effect])
        }
    }

    /// Whether the discarded side is known never to have had a key that it lacks, and that has no revocation.
    private func isNewKey(_ id: String, of account: AccountID, in txn: borrowing ReadTransaction) throws -> Bool {
        switch purpose {
        case .verification, .dryRun, .promotion: false
        case .resume: try store.recovery.wasKeyCreatedDuringHold(id, of: account, in: txn)
        // A received version shows that the deletions from before `FeatureLevel.v0_11`, which have no record, arrived.
        case .rejoin:
            try store.sharedAccounts.accountVersion(of: account, in: txn) != nil
                && (remoteVersions[account] ?? store.sharedAccounts.receivedAccountVersion(of: account, in: txn)) != nil
        }
    }

    private func userKeyDifferences() throws -> [Difference] {
        try store.environment.read { txn in
            var differences: [Difference] = []
            for var difference in userKeys.differences {
                difference.accountVersion = difference.account.flatMap { remoteVersions[$0] }
                if let account = difference.account, difference.change == .deleted || difference.change == .deactivated
                {
                    if try remotelyRevokedKeyIDs.contains(difference.name)
                        || store.sharedAccounts.isAccessKeyRevoked(difference.name, of: account, in: txn)
                    {
                        difference.effects = [.accessKeyStaysRevoked]
                    } else if difference.change == .deleted, try isNewKey(difference.name, of: account, in: txn) {
                        continue
                    }
                }
                differences.append(difference)
            }
            return differences
        }
    }

    /// Root keys are never deleted or reactivated, so one that only the kept side has is new.
    private func rootKeyDifferences() throws -> [Difference] {
        let all = rootKeys.differences
        // A follower may deactivate a root key for itself, and keep one that its home lacks.
        guard purpose != .verification else { return all.filter { $0.change == .deleted || $0.change == .activated } }
        var differences = all.filter { $0.change != .deleted }
        for index in differences.indices where differences[index].change != .created {
            differences[index].effects = [.accessKeyStaysRevoked]
        }
        let endingIDs = Set(differences.map(\.name))
        let accountsWithKey =
            try store.accessKeys().filter { $0.isActive && !endingIDs.contains($0.id) }.map(\.account)
            + all.filter { $0.change == .deleted && $0.effects == [.accessKeyRevived] }.compactMap(\.account)
        // A former home's revocations reach the new one before the rejoin, so they no longer differ.
        let rejoiningAccounts =
            try purpose == .rejoin && store.sharedAccounts.home()?.isTakenOver == true
            ? store.sharedAccounts.syncStates().map(\.account) : []
        for account in Set(differences.compactMap(\.account) + rejoiningAccounts).subtracting(accountsWithKey).sorted()
        {
            var difference = Difference(
                type: "account", name: store.comparisons.rootARN(of: account), change: .changed,
                attributes: ["root keys"],
                effects: [.noRootKey])
            difference.account = account
            differences.append(difference)
        }
        return differences
    }
}

extension SecretReplication.Replica {
    /// Whether the replica's region has never confirmed a delivery.
    fileprivate var isUnconfirmed: Bool { deliveredUpToValueNumber == nil && status != .inSync }

    /// False if the replica was requested only after the restore that began the timeline.
    fileprivate func mayHaveArrived(before timeline: ClusterTimeline) -> Bool {
        !isUnconfirmed || isRuleReplica || timeline.parent.map { requestIndex <= $0.index } ?? false
    }
}
