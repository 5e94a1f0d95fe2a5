package import ByteCodec
package import Crypto
package import Keyring
import Secrets
package import State

/// A pending notification to a region about one resource, written in the same transaction as the change. Later changes
/// overwrite the row, so there is one row per secret and region, and the sender reads the secret's state at delivery
/// time.
package struct DeliveryRow: Equatable {
    package enum Kind: Equatable, Sendable {
        /// The secret changed, or the region has just been added as a replica.
        case changed
        /// Like `changed`, for a replica that was in sync and has all values up to the value number `deliveredUpToValueNumber`.
        /// Nearly all changes are of this kind. Recording their delivery touches only this row, because the encrypted
        /// replication row is expensive to open and write. Since ``FeatureLevel/v0_6``.
        case behind(deliveredUpToValueNumber: UInt64)
        /// The region must remove its replica.
        case removed
        /// Like `removed`, for a region that may not follow this region's takeover. Since ``FeatureLevel/v0_10``.
        case primaryDeleted(TakeoverClaim)
        /// The local replica was promoted, and the region has its former primary. `requestIndex` is the log index at which
        /// the replica was requested; 0 means that the local secret is the former primary, and will not follow the
        /// region's.
        case detached(requestIndex: UInt64)
        /// Asks the region for its primary: either the local secret must follow that secret after a takeover, or it
        /// checks that it is still a replica.
        case resendRequested
        /// The local replica was read on that day, and the region has its primary. Since ``FeatureLevel/v0_7``.
        case read(UTCDay)

        /// Makes the region verify its role. No replica has this request index, so earlier releases ignore it.
        static var roleChanged: Kind { .detached(requestIndex: .max) }
    }

    /// The log index of the latest change.
    package var logIndex: UInt64
    /// The time of the oldest pending change.
    package var pendingSince: Timestamp
    package var resource: ReplicatedResource
    package var kind: Kind
    /// Since ``FeatureLevel/v0_11``.
    var attribution: ChangeAttribution?

    /// ``pendingSince``, or nil if only a read notification is pending.
    package var changedSince: Timestamp? { if case .read = kind { nil } else { pendingSince } }

    /// Returns the row's log index if its kind is ``Kind/behind(deliveredUpToValueNumber:)``. Skips the name, since validating it
    /// takes longer than settling the row.
    static func logIndexIfBehind(decoding bytes: RawSpan) throws(DecodingFailure) -> UInt64? {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) -> UInt64? in
            defer { reader.skipRest() }
            let resourceKind: ReplicatedResource.Kind = try reader.enumCase()
            let logIndex = try reader.number(UInt64.self)
            _ = try reader.timestamp()
            try reader.skipResource(of: resourceKind)
            return try reader.number(UInt8.self) == 5 ? logIndex : nil
        }
    }
}

extension DeliveryRow: StateRow {
    package static let table = TableDescription.deliveries

    package static func all(to region: String) -> RowKey<Self> {
        RowKey(stored: StateKeys.deliveries(to: region).array)
    }

    package static func key(to region: String, resource number: UInt64) -> RowKey<Self> {
        RowKey(stored: StateKeys.delivery(to: region, resource: number).array)
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let resourceKind: ReplicatedResource.Kind = try reader.enumCase()
        let logIndex = try reader.number(UInt64.self)
        let since = try reader.timestamp()
        let resource = try reader.resource(of: resourceKind)
        let kind: Kind
        switch try reader.number(UInt8.self) {
        case 1: kind = .changed
        case 2: kind = .removed
        case 3: kind = .detached(requestIndex: try reader.number())
        case 4: kind = .resendRequested
        case 5: kind = .behind(deliveredUpToValueNumber: try reader.number())
        case 6: kind = .read(try reader.day())
        case 7: kind = .primaryDeleted(try reader.takeoverClaim())
        default: throw .unknownValue
        }
        self.init(
            logIndex: logIndex, pendingSince: since, resource: resource, kind: kind,
            attribution: reader.isAtEnd ? nil : try ChangeAttribution(from: &reader))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(resource.kind.rawValue)
        bytes.write(logIndex)
        bytes.write(pendingSince)
        bytes.write(resource)
        switch kind {
        case .changed: bytes.write(UInt8(1))
        case .removed: bytes.write(UInt8(2))
        case .detached(let requestIndex):
            bytes.write(UInt8(3))
            bytes.write(requestIndex)
        case .resendRequested: bytes.write(UInt8(4))
        case .behind(let deliveredUpToValueNumber):
            bytes.write(UInt8(5))
            bytes.write(deliveredUpToValueNumber)
        case .read(let day):
            bytes.write(UInt8(6))
            bytes.write(day)
        case .primaryDeleted(let claim):
            bytes.write(UInt8(7))
            claim.write(to: &bytes)
        }
        attribution?.write(to: &bytes)
    }
}

/// A change that is ready to be delivered, with its values still encrypted under this cluster's keys.
package struct PendingDelivery: Sendable {
    /// The secret's number, which is also the cursor for the next batch.
    package var secretNumber: UInt64
    package var copy: SecretCopy<EncryptedValue>
    /// Whether no other secret is pending after this one.
    package var isLast = true
    /// The log index of the secret's latest change.
    var logIndex: UInt64
    /// Whether this delivery completes the secret, so that no further part follows.
    package var isFinalPart = true
    /// The primary's log index at which the replica was requested.
    var requestIndex: UInt64
    /// The value number up to which the replica has all values once this delivery has succeeded.
    var deliveredUpToValueNumber: UInt64?
    /// The encoded caller that set `ForceOverwriteReplicaSecret`. Cleared once the overwrite is allowed or denied.
    package var requester: [UInt8]?
    /// Why the overwrite was denied, if it was.
    var overwriteRefusal: DeliveryResult?
    /// Whether the delivery changes a replica that a ``StandbyRule`` has created.
    var isRuleReplica = false
    /// Why a rule's replica has no key. The copy then names a key that the standby cannot find, and has no values.
    package var keyRefusal: DeliveryResult?
    /// Whether the delivery fails unsent, because the two regions do not share the secret's account.
    package var isAccountUnshared = false
    /// The secret's type, tags and policy. Nil unless the delivery is a change to the secret.
    var accessAttributes: CopiedAccessAttributes?
    /// The secret's scheduled deletion.
    var deletion: SecretRecord.Deletion?

    /// The copy to send instead if the values cannot be delivered.
    package var withoutValues: SecretCopy<SecretBytes>? {
        accessAttributes.map {
            SecretCopy<SecretBytes>(
                account: copy.account, secret: copy.secret,
                change: isRuleReplica || deletion != nil
                    ? .attributesAndDeletion($0, deletion) : .accessAttributes($0),
                header: copy.header)
        }
    }
}

/// The result of a delivery, as recorded in the sender's log. The other fields are those of the ``PendingDelivery``.
package struct Settlement: Equatable, Sendable {
    package var resourceNumber: UInt64
    package var logIndex: UInt64
    package var isFinalPart: Bool
    package var requestIndex: UInt64
    package var deliveredUpToValueNumber: UInt64?
    package var result: DeliveryResult

    package init(_ delivery: PendingDelivery, _ result: DeliveryResult) {
        resourceNumber = delivery.secretNumber
        logIndex = delivery.logIndex
        isFinalPart = delivery.isFinalPart
        requestIndex = delivery.requestIndex
        deliveredUpToValueNumber = delivery.deliveredUpToValueNumber
        self.result = result == .nameTaken || result == .superseded ? delivery.overwriteRefusal ?? result : result
    }

    package init(
        resourceNumber: UInt64, logIndex: UInt64, isFinalPart: Bool, requestIndex: UInt64,
        deliveredUpToValueNumber: UInt64?, result: DeliveryResult
    ) {
        self.resourceNumber = resourceNumber
        self.logIndex = logIndex
        self.isFinalPart = isFinalPart
        self.requestIndex = requestIndex
        self.deliveredUpToValueNumber = deliveredUpToValueNumber
        self.result = result
    }
}

extension ByteWriter {
    mutating func write(_ settlement: Settlement) {
        write(settlement.resourceNumber)
        write(settlement.logIndex)
        write(settlement.isFinalPart)
        write(settlement.requestIndex)
        write(optional: settlement.deliveredUpToValueNumber) { $0.write($1) }
        write(settlement.result)
    }
}

extension ByteReader {
    mutating func settlement() throws(DecodingFailure) -> Settlement {
        Settlement(
            resourceNumber: try number(), logIndex: try number(), isFinalPart: try flag(), requestIndex: try number(),
            deliveredUpToValueNumber: try optional { reader throws(DecodingFailure) in try reader.number() },
            result: try deliveryResult())
    }
}
