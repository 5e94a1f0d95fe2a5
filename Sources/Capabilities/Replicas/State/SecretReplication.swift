package import ByteCodec
import Secrets
package import State

/// The cross-region replication state of a secret or parameter. Stored in a separate row, which exists only for
/// resources that are or were replicated.
package enum SecretReplication: Equatable, Sendable {
    /// The primary, with its replicas in the order in which they were requested.
    ///
    /// - `former`: The secret's primary before it was promoted. After a takeover, it includes the promotion epoch.
    case primary([Replica], former: Origin?)
    /// A read-only replica that follows its primary.
    case replica(Origin)
    /// A former primary whose replica took over while this region was lost. It stays unchanged and read-only until the
    /// operator decides.
    ///
    /// - `promotionEpoch`: The epoch of that promotion, or a lower one until the region that took over reports it.
    case takenOver(by: Replica, promotion: UInt32)

    /// The primary's record of one replica.
    package struct Replica: Equatable, Sendable {
        package var region: String
        /// The replica's KMS key, as the caller specified it; nil for the default key.
        package var kmsKeyID: String?
        /// Reset to `none` after the first successful delivery.
        package var conflictPolicy: ConflictPolicy
        /// The log index at which the replica was requested. Distinguishes it from an earlier replica in the same
        /// region.
        package var requestIndex: UInt64
        /// The highest ``SecretVersion/valueNumber`` delivered; nil before the first delivery. For a parameter,
        /// its version number. For a secret, only a lower bound while the replica is in sync,
        /// because the ``DeliveryRow`` of a pending change tracks the number then.
        package var deliveredUpToValueNumber: UInt64?
        package var status: Status
        /// The last day on which the replica was read, as reported by its region. Only a primary stores it.
        package var lastAccessedDay: UTCDay?
        /// When the oldest pending change was made. Not stored; only queries fill it in.
        package var pendingSince: Timestamp?
        /// The encoded caller that forced the replica, until it is delivered or refused. The conflict policy becomes
        /// ``ConflictPolicy/replace`` only for a secret that this caller may overwrite.
        var requester: [UInt8]?
        /// Whether a ``StandbyRule`` created the replica, and no caller has requested it. The API does not show such a
        /// replica. Since ``FeatureLevel/v0_10``.
        package var isRuleReplica = false

        /// Whether the region is known to have had this resource, as a replica or as its primary. A new request is
        /// not established, since the region may have an independent resource with the same ARN suffix.
        var isEstablished: Bool {
            conflictPolicy == .takeOver || deliveredUpToValueNumber != nil || status == .inSync
                || status == .failed(.superseded)
        }
    }

    /// Why a replica has no primary. Raw values are stored, and are never reused.
    package enum OrphanState: UInt8, Sendable {
        /// The primary's region has no primary that lists the replica.
        case noPrimary = 1
        /// The two regions follow each other, because the other one was restored to a time before it took over.
        case ahead = 2
        /// The two regions follow each other, because this one was restored to a time before it took over.
        case behind = 3
        /// The primary still exists, but its region has removed the pairing, and with it the entry for this replica.
        /// Since ``FeatureLevel/v0_13``.
        case unlisted = 4

        /// - Parameter result: The answer to `resendRequested`.
        init?(answer result: DeliveryResult) {
            switch result {
            case .detached: self = .noPrimary
            case .superseded: self = .ahead
            case .takenOver: self = .behind
            case .nameTaken: self = .unlisted
            default: return nil
            }
        }
    }

    /// What happens to an existing secret that has the replica's name in the target region. Raw values are stored and
    /// sent, and are never reused.
    package enum ConflictPolicy: UInt8, Equatable, Sendable {
        /// The existing secret stays, and no replica is created.
        case none = 0
        /// The replica overwrites the existing secret.
        case replace = 1
        /// The sender has taken over, and the existing secret is the former primary or another of its replicas.
        case takeOver = 2
    }

    package enum Status: Equatable, Sendable {
        case inProgress
        case inSync
        case failed(DeliveryResult)
    }

    /// The primary of a replica.
    package struct Origin: Equatable, Sendable {
        package var region: String
        /// The primary's log index at which this replica was requested.
        package var requestIndex: UInt64
        /// The epoch of the promotion that made `region` the primary; 0 if the role never moved. The higher epoch wins
        /// if two regions compete (``PromotionRank``).
        package var promotionEpoch: UInt32 = 0
        /// The primary's other replicas. They follow whichever replica takes over.
        package var otherReplicas: [ReplicaRequest.Target] = []
        /// Versions up to this ``SecretVersion/valueNumber`` predate a promotion or a restore, so the primary may not
        /// have them. They are kept even without a label. Since ``FeatureLevel/v0_9``.
        package var retainedUpToValueNumber: UInt64?
        /// See ``Replica/isRuleReplica``. Stored only for a replica, not for a former primary.
        package var isRuleReplica = false
        /// Set by an answer of the primary's region, and cleared by the next delivery. Below ``FeatureLevel/v0_11``,
        /// only a rule's replica stores it.
        package var orphanState: OrphanState?
        /// The entry of the primary's log up to which the replica may have changes. The index is `.max` if only the
        /// timeline is known. Since ``FeatureLevel/v0_11``.
        package var position = TimelinePosition.unknown

        package init(
            region: String, requestIndex: UInt64, promotionEpoch: UInt32 = 0,
            otherReplicas: [ReplicaRequest.Target] = [], retainedUpToValueNumber: UInt64? = nil,
            isRuleReplica: Bool = false
        ) {
            self.region = region
            self.requestIndex = requestIndex
            self.promotionEpoch = promotionEpoch
            self.otherReplicas = otherReplicas
            self.retainedUpToValueNumber = retainedUpToValueNumber
            self.isRuleReplica = isRuleReplica
        }

        package var isOrphaned: Bool { orphanState != nil }
        var rank: PromotionRank { PromotionRank(promotionEpoch: promotionEpoch, region: region) }
    }

    /// The promotion epoch of the primary, in whichever region it is.
    package var promotionEpoch: UInt32 {
        switch self {
        case .primary(_, let former): former?.promotionEpoch ?? 0
        case .replica(let origin): origin.promotionEpoch
        case .takenOver(_, let promotion): promotion
        }
    }

    /// The primary's region; nil for the primary itself. A secret whose primary is in another region is read-only.
    package var primaryRegion: String? {
        switch self {
        case .primary: nil
        case .replica(let origin): origin.region
        case .takenOver(let replica, _): replica.region
        }
    }

    /// Whether the resource is a rule's replica, or a former primary whose successor was one.
    package var isRuleReplica: Bool {
        if case .replica(let origin) = self { origin.isRuleReplica } else { successor?.isRuleReplica == true }
    }

    /// Nil unless the resource is a replica.
    package var origin: Origin? { if case .replica(let origin) = self { origin } else { nil } }

    package var retainedUpToValueNumber: UInt64? { origin?.retainedUpToValueNumber }

    /// Whether the resource was made independent on purpose, and so does not compete with its former primary.
    var isDetached: Bool { if case .primary(_, let former?) = self { former.promotionEpoch == 0 } else { false } }

    func replica(in region: String) -> Replica? { replicas.first { $0.region == region } }

    /// The replica that has taken over from a former primary.
    package var successor: Replica? {
        guard case .takenOver(let replica, _) = self else { return nil }
        return replica
    }

    /// The primary's replicas; empty if this secret is not the primary.
    package var replicas: [Replica] {
        guard case .primary(let replicas, _) = self else { return [] }
        return replicas
    }

    /// The replicas that callers have requested, which are the only ones that the API shows.
    package var requestedReplicas: [Replica] { replicas.filter { !$0.isRuleReplica } }

    /// The `PrimaryRegion` that the API shows in `localRegion`; nil for a primary that only rules replicate.
    package func visiblePrimaryRegion(in localRegion: String) -> String? {
        !replicas.isEmpty && requestedReplicas.isEmpty ? nil : primaryRegion ?? localRegion
    }
}

/// The result of one delivery. Raw values are stored and sent, and are never reused. Case names appear in audit
/// records.
package enum DeliveryResult: UInt8, Error {
    /// The region applied the delivery.
    case done = 1
    /// One of the region's own secrets has the name.
    case nameTaken = 2
    /// The region does not have the KMS key.
    case keyNotFound = 3
    /// The region does not have the account.
    case noAccount = 4
    /// A previously delivered value is missing or differs, so everything must be delivered again.
    case incomplete = 5
    /// The replica was promoted to a standalone secret. In response to `resendRequested`: the primary has no such
    /// replica.
    case detached = 6
    /// The region had the primary, and its operator has not run `rejoin` yet.
    /// The name is fixed by audit records; the cluster itself is not superseded.
    case superseded = 7
    /// The region has taken over: its secret is the primary now.
    case takenOver = 8

    // Since ``FeatureLevel/v0_6``.
    case keyDisabled = 9
    case keyPendingDeletion = 10
    /// A value of the primary cannot be decrypted.
    case unreadable = 11
    /// The role that copies to another account may not use one of the two keys.
    case keyDenied = 12

    // Since ``FeatureLevel/v0_9``. The primary's region produces these two results itself.
    /// A secret has the name, and the caller that forced the replica may not overwrite it.
    case overwriteDenied = 13
    /// A secret had the name, and the region could not report who may overwrite it. Occurs only in stored data.
    case overwriteUndecided = 14

    /// The region is low on disk space, and stores no values. Since ``FeatureLevel/v0_9``.
    case diskLow = 15
    /// The account has no room in the parameter's tier. Since ``FeatureLevel/v0_10``.
    case tierFull = 17

    // Since ``FeatureLevel/v0_10``. The primary's region produces these itself, for a rule's replica.
    /// The labelled versions are not all under the secret's own key.
    case mixedKeys = 18
    /// The primary's key has no alias in the resource's account.
    case keyWithoutAlias = 19
    /// The primary's key is disabled, pending deletion or deleted.
    case primaryKeyUnusable = 20

    var isOverwriteRefusal: Bool { self == .overwriteDenied || self == .overwriteUndecided }
}

extension SecretReplication {
    func encode(to writer: inout some ByteWriter) {
        switch self {
        case .primary(let replicas, let former):
            // Releases before ``FeatureLevel/v0_7`` cannot decode last-accessed days, so use their format if there are
            // none.
            let hasAccessedDays = replicas.contains { $0.lastAccessedDay != nil }
            writer.write(UInt8(hasAccessedDays ? 3 : 1))
            writer.write(list: replicas) { writer, replica in
                writer.write(replica)
                if hasAccessedDays { writer.write(optional: replica.lastAccessedDay) { $0.write($1) } }
            }
            writer.write(optional: former) { $0.write($1) }
        case .replica(let origin)
        where origin.position != .unknown
            || origin.isOrphaned && !(origin.isRuleReplica && origin.orphanState == .noPrimary):
            writer.write(UInt8(7))
            writer.write(origin)
            writer.write(optional: origin.retainedUpToValueNumber) { $0.write($1) }
            writer.write(origin.isRuleReplica)
            writer.write(optional: origin.orphanState) { $0.write($1.rawValue) }
            writer.write(origin.position)
        case .replica(let origin) where origin.isRuleReplica:
            writer.write(UInt8(origin.isOrphaned ? 6 : 5))
            writer.write(origin)
            writer.write(optional: origin.retainedUpToValueNumber) { $0.write($1) }
        case .replica(let origin):
            writer.write(UInt8(origin.retainedUpToValueNumber == nil ? 0 : 4))
            writer.write(origin)
            if let number = origin.retainedUpToValueNumber { writer.write(number) }
        case .takenOver(let replica, let promotion):
            writer.write(UInt8(2))
            writer.write(replica)
            writer.write(promotion)
        }
    }
}

extension ReplicaRequest.Target {
    package init(_ replica: SecretReplication.Replica) {
        self.init(region: replica.region, kmsKeyID: replica.kmsKeyID, isRuleReplica: replica.isRuleReplica)
    }
}

/// The stored row of a replicated resource: `kind | account | name | suffix | replication`.
package struct ReplicationRow: Equatable {
    package var resource: ReplicatedResource
    package var replication: SecretReplication

    /// Decodes only the replication state. Skips the name, since validating it takes as long as decrypting the row, and
    /// this runs on every write of a replicated secret.
    package static func replication(decoding bytes: RawSpan) throws(DecodingFailure) -> SecretReplication {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.skipResource(of: try reader.enumCase())
            return try reader.replication()
        }
    }
}

extension ReplicationRow: StateRow {
    package static let table = TableDescription.replication

    package static func key(of resourceNumber: UInt64) -> RowKey<Self> { makeKey { $0.write(resourceNumber) } }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            resource: try reader.resource(of: try reader.enumCase()), replication: try reader.replication())
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(resource.kind.rawValue)
        bytes.write(resource)
        replication.encode(to: &bytes)
    }
}

/// Set in the conflict policy byte of a replica or a copy that a ``StandbyRule`` has created.
let standbyRuleBit: UInt8 = 0x40

/// Set in a replica's conflict policy byte if a requester field follows.
private let requesterBit: UInt8 = 0x80

extension ByteWriter {
    fileprivate mutating func write(_ replica: SecretReplication.Replica) {
        write(replica.region)
        write(optional: replica.kmsKeyID) { $0.write($1) }
        let flags = (replica.requester == nil ? 0 : requesterBit) | (replica.isRuleReplica ? standbyRuleBit : 0)
        write(replica.conflictPolicy.rawValue | flags)
        if let requester = replica.requester { write(field: requester) }
        write(replica.requestIndex)
        write(optional: replica.deliveredUpToValueNumber) { $0.write($1) }
        switch replica.status {
        case .inProgress: write(UInt8(0))
        case .inSync: write(DeliveryResult.done)
        case .failed(let result): write(result)
        }
    }

    fileprivate mutating func write(_ origin: SecretReplication.Origin) {
        write(origin.region)
        write(origin.requestIndex)
        write(origin.promotionEpoch)
        write(origin.otherReplicas)
    }

    package mutating func write(_ result: DeliveryResult) { write(result.rawValue) }
}

extension ByteReader {
    fileprivate mutating func replication() throws(DecodingFailure) -> SecretReplication {
        switch try number(UInt8.self) {
        case 0: return .replica(try origin())
        case let tag where tag == 1 || tag == 3:
            let replicas = try list(max: StateLimits.replicasPerSecretMax) { reader throws(DecodingFailure) in
                var replica = try reader.replica()
                if tag == 3, try reader.flag() { replica.lastAccessedDay = try reader.day() }
                return replica
            }
            return .primary(replicas, former: try optional { reader throws(DecodingFailure) in try reader.origin() })
        case 2: return .takenOver(by: try replica(), promotion: try number())
        case let tag where tag == 5 || tag == 6:
            var origin = try origin()
            origin.orphanState = tag == 6 ? .noPrimary : nil
            origin.isRuleReplica = true
            if try flag() { origin.retainedUpToValueNumber = try number(UInt64.self) }
            return .replica(origin)
        case 7:
            var origin = try origin()
            if try flag() { origin.retainedUpToValueNumber = try number(UInt64.self) }
            origin.isRuleReplica = try flag()
            if try flag() { origin.orphanState = try enumCase() as SecretReplication.OrphanState }
            origin.position = try timelinePosition()
            return .replica(origin)
        case 4:
            var origin = try origin()
            origin.retainedUpToValueNumber = try number(UInt64.self)
            return .replica(origin)
        default: throw .unknownValue
        }
    }

    private mutating func replica() throws(DecodingFailure) -> SecretReplication.Replica {
        let region = try regionName()
        let kmsKeyID = try optionalText(max: StateLimits.kmsKeyIDBytesMax)
        let byte = try number(UInt8.self)
        guard let conflictPolicy = SecretReplication.ConflictPolicy(rawValue: byte & ~(requesterBit | standbyRuleBit))
        else {
            throw .unknownValue
        }
        let requester: [UInt8]? = byte & requesterBit == 0 ? nil : try field()
        return SecretReplication.Replica(
            region: region, kmsKeyID: kmsKeyID, conflictPolicy: conflictPolicy, requestIndex: try number(),
            deliveredUpToValueNumber: try optional { reader throws(DecodingFailure) in try reader.number() },
            status: try replicaStatus(), requester: requester, isRuleReplica: byte & standbyRuleBit != 0)
    }

    private mutating func replicaStatus() throws(DecodingFailure) -> SecretReplication.Status {
        var lookahead = self
        guard try lookahead.number(UInt8.self) != 0 else {
            self = lookahead
            return .inProgress
        }
        let result = try deliveryResult()
        return result == .done ? .inSync : .failed(result)
    }

    private mutating func origin() throws(DecodingFailure) -> SecretReplication.Origin {
        SecretReplication.Origin(
            region: try regionName(), requestIndex: try number(), promotionEpoch: try number(),
            otherReplicas: try otherReplicas())
    }

    package mutating func deliveryResult() throws(DecodingFailure) -> DeliveryResult {
        guard let result = DeliveryResult(rawValue: try number()) else { throw .unknownValue }
        return result
    }
}
