import ByteCodec
package import Crypto
package import Keyring
package import LMDB
import Rotation
package import Secrets
package import State

extension StateStore {
    package var replicas: ReplicaQueries { ReplicaQueries(store: self) }
}

/// Region queries. Like queries of secrets, each reads one snapshot of the last commit, and can run on any thread.
package struct ReplicaQueries: Sendable {
    package let store: StateStore

    /// All paired regions, ordered by name.
    package func regions() throws -> [RegionRecord] { try store.rows(RegionRecord.all) }

    package func region(_ name: String) throws -> RegionRecord? {
        try store.environment.read { txn in try region(name, in: txn) }
    }

    /// The keys of all stored pairing tokens, including used ones.
    package func regionTokenKeys() throws -> [Digest] { try store.rows(RegionTokenRecord.all).map(\.key) }

    /// The number of secrets with changes pending for a region, and the time of the oldest change.
    package func backlog(of region: String) throws -> (count: Int, since: Timestamp?) {
        try store.withIndex(DeliveryGroup.self) { index, _ in
            let entries = index.entries[.pendingDelivery(for: region)] ?? []
            return (entries.count, entries.first?.time)
        }
    }

    /// Returns the next batch for a region: as many pending changes as fit into one entry of its log.
    ///
    /// - Parameter number: The secret number of the previous batch's last delivery; 0 to start. This cursor keeps a
    ///   constantly changing secret from starving the others.
    /// - Returns: An empty array if nothing is pending after `epoch`, or if the region is paused.
    package func pendingDeliveries(
        to region: String, after number: UInt64, skipping backoff: DeliveryBackoff = DeliveryBackoff()
    ) throws -> [PendingDelivery] {
        try store.environment.read { txn in
            // Read the pause flag in the same transaction as the changes, so that no change made after a pause is sent.
            guard try deliveryPermission(to: region, in: txn).isAllowed else { return [] }
            var deliveries: [PendingDelivery] = []
            var byteCount: Int = 0
            var buffer: [UInt8] = []
            var keys = StandbyKeyResolver(store: store)
            let headers = try CopyHeaderBuilder(to: region, of: store, in: txn)
            try forEachDelivery(to: region, after: number, in: txn) { number, row in
                if backoff.isBackingOff(number, at: row.logIndex) { return .continue }
                if !deliveries.isEmpty { deliveries[deliveries.count - 1].isLast = false }
                guard deliveries.count < StateLimits.deliveriesPerBatchMax, byteCount < StateLimits.deliveryBytesMax
                else { return .stop }
                guard
                    let delivery = try delivery(
                        of: row, number, to: region, in: txn, opening: &buffer, keys: &keys, headers: headers)
                else {
                    return .continue
                }
                // A partial delivery may be followed by its tags and policy alone. Count those too, so that they also
                // fit into one batch.
                let size =
                    delivery.copy.byteCount + (delivery.isFinalPart ? 0 : delivery.accessAttributes?.byteCount ?? 0)
                guard deliveries.isEmpty || byteCount + size <= StateLimits.deliveryBytesMax else { return .stop }
                deliveries.append(delivery)
                byteCount += size
                return .continue
            }
            return deliveries
        }
    }

    /// Lists what this region would take over from `region`.
    package func promotionPlan(from region: String) throws -> PromotionPlan {
        try store.environment.read { txn in
            let pairedRegions = try regions(in: txn)
            let home = try store.sharedAccounts.home(in: txn)
            var plan = PromotionPlan(movesHome: home?.region == region && region != store.scope.region)
            var highestEpoch = pairedRegions.reduce(home?.promotionEpoch ?? 0) { max($0, $1.lastPromotion?.epoch ?? 0) }
            var otherRegions = Set(plan.movesHome ? home?.sharedWithRegions ?? [] : [])
            try forEachReplication(in: txn) { row in
                guard case .replica(let origin) = row.replication, origin.region == region else { return }
                highestEpoch = max(highestEpoch, origin.promotionEpoch)
                if let (key, reference) = row.resource.secret {
                    plan.replicas.append((key.account, reference))
                    if try !store.standby.keepsRotation(of: row.resource, as: row.replication, in: txn) {
                        plan.replicasWithoutRule += 1
                    }
                }
                if case .parameter(let id, _) = row.resource { plan.parameters.append(id) }
                if origin.isOrphaned { plan.orphans.append(row.resource.arn(in: store.scope)) }
                otherRegions.formUnion(origin.otherReplicas.map(\.region))
            }
            if plan.hasResources || plan.movesHome {
                plan.adoptedRules = try store.standby.adoptableRules(of: region, in: txn)
            }
            plan.endsSwitchOver =
                try store.standby.activeSwitchOver(in: txn)?.target == region
                || store.contains(IncomingSwitchOver.key(of: region), in: txn)
            try checkWhetherFollowed(by: region, for: &plan, in: txn)
            otherRegions.remove(store.scope.region)
            plan.epoch = PromotionRank(promotionEpoch: highestEpoch, region: region).nextPromotionEpoch
            plan.followingRegions = otherRegions.intersection(pairedRegions.map(\.region.name)).sorted()
            plan.unpairedRegions = otherRegions.subtracting(plan.followingRegions).sorted()
            return plan
        }
    }

    package func forEachReplication(
        in txn: borrowing some Transaction & ~Copyable, _ body: (ReplicationRow) throws -> Void
    )
        throws
    {
        try store.scan(ReplicationRow.all, in: txn) { _, row in
            try body(row)
            return .continue
        }
    }

    // MARK: Within a transaction

    package func region(_ name: String, in txn: borrowing some Transaction & ~Copyable) throws -> RegionRecord? {
        // The name comes from a request. No row has a name that exceeds the limit.
        guard name.utf8.count <= StateLimits.regionBytesMax else { return nil }
        return try store.get(RegionRecord.key(of: name), in: txn)
    }

    package func regions(in txn: borrowing some Transaction & ~Copyable) throws -> [RegionRecord] {
        try store.rows(RegionRecord.all, in: txn)
    }

    /// Returns a secret's replication state, or nil if it was never replicated.
    package func replication(of resourceNumber: UInt64, in txn: borrowing some Transaction & ~Copyable) throws
        -> SecretReplication?
    {
        var buffer: [UInt8] = []
        return try replication(of: resourceNumber, in: txn, opening: &buffer)
    }

    /// Like ``replication(of:in:)``, but with the resource that the row names.
    package func replicationRow(of number: UInt64, in txn: borrowing some Transaction & ~Copyable) throws
        -> ReplicationRow?
    {
        guard let row = try store.open(store.tables.replication, key: StateKeys.number(number).span.bytes, in: txn)
        else {
            return nil
        }
        return try store.decode(store.tables.replication) { try ReplicationRow(decoding: row.span.bytes) }
    }

    package func replicationRow(at key: [UInt8], in txn: borrowing some Transaction & ~Copyable) throws
        -> ReplicationRow?
    {
        try store.get(RowKey(stored: key), in: txn)
    }

    /// Like ``replication(of:in:)``, but decrypts into the reusable `buffer`, replacing its contents.
    func replication(
        of resourceNumber: UInt64, in txn: borrowing some Transaction & ~Copyable, opening buffer: inout [UInt8]
    )
        throws -> SecretReplication?
    {
        let key = StateKeys.number(resourceNumber)
        guard let sealed = try store.tables.replication.raw.get(key.span.bytes, in: txn) else { return nil }
        try store.keyring.openRecord(sealed, table: store.tables.replication.name, key: key.span.bytes, into: &buffer)
        let plaintext = buffer
        return try store.decode(store.tables.replication) {
            try ReplicationRow.replication(decoding: plaintext.span.bytes)
        }
    }

    /// Like ``replication(of:in:)``, but also fills in each replica's `pendingSince`.
    func replicationWithPendingTimes(of resourceNumber: UInt64, in txn: borrowing ReadTransaction) throws
        -> SecretReplication?
    {
        guard let replication = try replication(of: resourceNumber, in: txn) else { return nil }
        guard case .primary(var replicas, let formerPrimary) = replication else { return replication }
        for index in replicas.indices {
            replicas[index].pendingSince = try deliveryRow(to: replicas[index].region, resourceNumber, in: txn)?
                .pendingSince
        }
        return .primary(replicas, former: formerPrimary)
    }

    package func deliveryRow(
        to region: String, _ resourceNumber: UInt64, in txn: borrowing some Transaction & ~Copyable
    )
        throws
        -> DeliveryRow?
    {
        guard
            let row = try store.tables.deliveries.raw.get(
                StateKeys.delivery(to: region, resource: resourceNumber).span.bytes, in: txn)
        else { return nil }
        return try store.decode(store.tables.deliveries) { try DeliveryRow(decoding: row) }
    }

    /// Visits the pending changes of one kind of resource. Rows of other kinds are skipped without being decoded.
    package func forEachDelivery(
        to region: String, of kind: ReplicatedResource.Kind = .secret, after number: UInt64 = 0,
        in txn: borrowing ReadTransaction,
        _ body: (UInt64, DeliveryRow) throws -> Step
    ) throws {
        let prefix = StateKeys.deliveries(to: region)
        let start = StateKeys.delivery(to: region, resource: number)
        try store.tables.deliveries.raw.forEach(prefix: prefix.span.bytes, from: .after(start.array), in: txn) {
            key, row in
            guard let number = StateKeys.number(decoding: key.extracting(droppingFirst: prefix.count)) else {
                throw StoreError.corrupted(table: store.tables.deliveries.name)
            }
            if !row.isEmpty, let rowKind = ReplicatedResource.Kind(rawValue: row.unsafeLoad(as: UInt8.self)),
                rowKind != kind
            {
                return .continue
            }
            return try body(number, try store.decode(store.tables.deliveries) { try DeliveryRow(decoding: row) })
        }
    }

    /// Visits the rows of the table `replication` whose resource numbers exceed `number`.
    package func scanReplication(
        after number: UInt64, in txn: borrowing some Transaction & ~Copyable,
        _ body: (LocalResource, SecretReplication) throws -> Step
    ) throws {
        let table = store.tables.replication
        try table.raw.forEach(prefix: RawSpan(), from: .after(StateKeys.number(number).array), in: txn) { key, sealed in
            let row = try store.decode(ReplicationRow.self, stored: sealed, at: key)
            guard let number = StateKeys.number(decoding: key) else { throw StoreError.corrupted(table: table.name) }
            return try body(LocalResource(number: number, id: row.resource), row.replication)
        }
    }
}

// MARK: Building deliveries

extension ReplicaQueries {
    private func delivery(
        of row: DeliveryRow, _ secretNumber: UInt64, to region: String, in txn: borrowing ReadTransaction,
        opening buffer: inout [UInt8], keys: inout StandbyKeyResolver, headers: CopyHeaderBuilder
    ) throws -> PendingDelivery? {
        guard let (key, reference) = row.resource.secret else { return nil }
        let replication = try replication(of: secretNumber, in: txn, opening: &buffer)
        func makeDelivery(_ change: SecretCopy<EncryptedValue>.Change, requestIndex: UInt64 = 0) -> PendingDelivery {
            PendingDelivery(
                secretNumber: secretNumber,
                copy: SecretCopy(
                    account: key.account, secret: reference,
                    change: change, header: headers.header(for: row, replication)),
                logIndex: row.logIndex, requestIndex: requestIndex)
        }
        switch row.kind {
        case .removed: return makeDelivery(.removed)
        case .primaryDeleted(let claim): return makeDelivery(.primaryDeleted(claim))
        case .detached(let requestIndex): return makeDelivery(.detached(requestIndex: requestIndex))
        case .resendRequested: return makeDelivery(.resendRequested)
        case .read(let day): return makeDelivery(.read(day))
        case .changed, .behind:
            guard let record = try store.secrets.record(key, in: txn, opening: &buffer), record.number == secretNumber,
                let replication, var replica = replication.replica(in: region)
            else { throw StoreError.corrupted(table: store.tables.deliveries.name) }
            if case .behind(let deliveredUpToValueNumber) = row.kind {
                replica.deliveredUpToValueNumber = deliveredUpToValueNumber
            }
            let standbyKey = replica.isRuleReplica ? try keys.key(of: record, in: txn) : nil
            var content = try copyContent(of: record, in: txn) {
                standbyKey?.refusal == nil && $0.valueNumber > replica.deliveredUpToValueNumber ?? 0
            }
            content.rotation = try rotation(content.rotation, forRegion: region, in: txn)
            content.requestIndex = replica.requestIndex
            content.conflictPolicy = replica.conflictPolicy
            content.promotionEpoch = replication.promotionEpoch
            content.isRuleReplica = replica.isRuleReplica
            content.kmsKeyID = replica.isRuleReplica ? standbyKey?.name : replica.kmsKeyID
            content.otherReplicas = replication.replicas.filter { $0.region != region }.map {
                ReplicaRequest.Target($0)
            }
            var delivery = makeDelivery(.stored(content), requestIndex: replica.requestIndex)
            delivery.deliveredUpToValueNumber = max(
                replica.deliveredUpToValueNumber ?? 0, record.versions.last?.valueNumber ?? 0)
            delivery.requester = replica.requester
            delivery.isRuleReplica = replica.isRuleReplica
            delivery.isAccountUnshared = try store.standby.isAccountUnshared(key.account, for: replica, in: txn)
            delivery.keyRefusal = standbyKey?.refusal
            delivery.deletion = content.deletion
            delivery.accessAttributes = content.accessAttributes
            guard delivery.copy.byteCount > StateLimits.deliveryBytesMax else { return delivery }
            return partialDelivery(of: delivery, content, record, replica)
        }
    }

    /// Builds a copy of the local secret, without the per-replica fields such as the request index and the conflict
    /// policy.
    ///
    /// - Parameter includesValue: Selects the versions whose values are included.
    package func copyContent(
        of record: SecretRecord, in txn: borrowing ReadTransaction, withValue includesValue: (SecretVersion) -> Bool
    ) throws -> SecretCopy<EncryptedValue>.Content {
        let policy = try store.open(store.tables.policies, key: StateKeys.number(record.number).span.bytes, in: txn)
        let versions = try record.versions.map { version in
            SecretCopy<EncryptedValue>.Version(
                id: version.id, kind: version.kind, createdAt: version.createdAt, labels: version.labels,
                value: includesValue(version) ? try value(version, in: txn) : nil, author: version.author)
        }
        return SecretCopy<EncryptedValue>.Content(
            requestIndex: 0, conflictPolicy: .none, kmsKeyID: record.kmsKeyID, description: record.description,
            type: record.type,
            tags: record.tags,
            policy: policy.map { String(decoding: $0, as: UTF8.self) }, versions: versions,
            rotation: try store.rotations.rotation(of: record.number, in: txn)?.replicatedRotation,
            deletion: record.deletion
        )
    }

    /// Returns the next part of a secret that is too large for one batch.
    ///
    /// For a new replica, the first part carries the secret with its current value, so that it is usable even if
    /// nothing else arrives. For an existing replica, values are sent first without labels, and the last part moves all
    /// labels at once.
    private func partialDelivery(
        of fullDelivery: PendingDelivery, _ content: SecretCopy<EncryptedValue>.Content, _ record: SecretRecord,
        _ replica: SecretReplication.Replica
    ) -> PendingDelivery {
        var delivery = fullDelivery
        var firstPart = content
        delivery.isFinalPart = false
        if replica.deliveredUpToValueNumber == nil {
            firstPart.versions = []
            let byteCount = SecretCopy.Change.stored(firstPart).byteCount
            firstPart.versions = content.versions.filter {
                $0.labels.contains(.current) && byteCount + $0.byteCount <= StateLimits.deliveryBytesMax
            }
            delivery.deliveredUpToValueNumber = 0
            delivery.copy.change = .stored(firstPart)
            return delivery
        }
        let versions = content.firstBatchOfValues
        // The metadata alone may exceed the batch size, and cannot be split.
        guard let last = versions.last else { return fullDelivery }
        delivery.deliveredUpToValueNumber = record.version(last.id)?.valueNumber
        delivery.copy.change = .values(versions)
        delivery.requester = nil
        return delivery
    }

    private func value(_ version: SecretVersion, in txn: borrowing ReadTransaction) throws -> EncryptedValue {
        guard let row = try store.tables.values.raw.get(StateKeys.number(version.valueNumber).span.bytes, in: txn)
        else {
            throw StoreError.corrupted(table: store.tables.values.name)
        }
        return try store.decode(store.tables.values) { try ValueRow.value(decoding: row) }
    }
}

extension SecretCopy<EncryptedValue>.Content {
    /// The leading versions with values that fit into one batch; at least one if there are any.
    var firstBatchOfValues: [SecretCopy<EncryptedValue>.Version] {
        var versions: [SecretCopy<EncryptedValue>.Version] = []
        var byteCount: Int = 0
        for version in self.versions where version.value != nil {
            byteCount += version.byteCount
            guard byteCount <= StateLimits.deliveryBytesMax || versions.isEmpty else { break }
            versions.append(version)
        }
        return versions
    }
}

/// Estimates the size of a delivery in bytes. The size is about the same in this cluster's state, on the wire, and in
/// the receiver's log.
extension SecretCopy<EncryptedValue> {
    fileprivate var byteCount: Int {
        64 + secret.name.rawValue.utf8.count + change.byteCount + (header?.byteCount ?? 0)
    }
}

extension SecretCopy<EncryptedValue>.Change {
    fileprivate var byteCount: Int {
        switch self {
        case .stored(let content):
            let textByteCount = [content.kmsKeyID, content.description].reduce(0) { $0 + ($1?.utf8.count ?? 0) }
            let replicasByteCount = content.otherReplicas.reduce(0) {
                $0 + $1.region.utf8.count + ($1.kmsKeyID?.utf8.count ?? 0) + 4
            }
            return content.accessAttributes.byteCount + textByteCount + replicasByteCount
                + content.versions.reduce(0) { $0 + $1.byteCount }
        case .values(let versions): return versions.reduce(0) { $0 + $1.byteCount }
        case .accessAttributes(let protection), .attributesAndDeletion(let protection, _): return protection.byteCount
        case .removed, .primaryDeleted, .detached, .resendRequested, .read: return 0
        }
    }
}

extension CopiedAccessAttributes {
    fileprivate var byteCount: Int {
        let tags = tags?.reduce(0) { $0 + $1.key.rawValue.utf8.count + $1.value.utf8.count + 4 } ?? 0
        return tags + (type?.utf8.count ?? 0) + (policy?.utf8.count ?? 0)
    }
}

extension SecretCopy<EncryptedValue>.Version {
    fileprivate var byteCount: Int {
        let value =
            value.map { $0.ciphertext.count + $0.wrappedDataKey.count + $0.keyReference.utf8.count + Digest.byteCount }
            ?? 0
        return labels.reduce(96) { $0 + $1.rawValue.utf8.count + 2 } + value + (author?.utf8.count ?? 0)
    }
}
