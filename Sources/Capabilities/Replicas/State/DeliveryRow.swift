import ByteCodec
package import Crypto
package import Keyring
import Secrets
import State

/// A pending notification to a region about one secret, written in the same transaction as the change. Later changes
/// overwrite the row, so there is one row per secret and region, and the sender reads the secret's state at delivery
/// time.
struct DeliveryRow: Equatable {
    private static let format: UInt8 = 1

    enum Kind: Equatable {
        /// The secret changed, or the region has just been added as a replica.
        case changed
        /// Like `changed`, for a replica that was in sync and has all values up to the given value number. Nearly all
        /// changes are of this kind. Settling them touches only this row, because the sealed replication row is
        /// expensive to open and write. Since ``FeatureLevel/v0_6``.
        case behind(valuesThrough: UInt64)
        /// The region must remove its replica.
        case removed
        /// The local replica was promoted, and the region has its former primary. A `request` of 0 means that the local
        /// secret is the former primary, and will not follow the region's.
        case detached(request: UInt64)
        /// Asks the region for its primary: either the local secret must follow that secret after a takeover, or it was
        /// restored from a snapshot and checks that it is still a replica.
        case wanted
        /// The local replica was read on that day, and the region has its primary. Since ``FeatureLevel/v0_7``.
        case read(UTCDay)
    }

    /// The log index of the latest change.
    var position: UInt64
    /// The time of the oldest pending change.
    var since: Timestamp
    var key: SecretKey
    var suffix: ARNSuffix
    var kind: Kind

    /// ``since``, or nil if only a read notification is pending.
    var changedSince: Timestamp? { if case .read = kind { nil } else { since } }

    func encode() -> [UInt8] {
        var writer = [UInt8](capacity: 128)
        writer.write(Self.format)
        writer.write(position)
        writer.write(since)
        writer.write(key.account)
        writer.write(SecretReference(name: key.name, suffix: suffix))
        switch kind {
        case .changed: writer.write(UInt8(1))
        case .removed: writer.write(UInt8(2))
        case .detached(let request):
            writer.write(UInt8(3))
            writer.write(request)
        case .wanted: writer.write(UInt8(4))
        case .behind(let valuesThrough):
            writer.write(UInt8(5))
            writer.write(valuesThrough)
        case .read(let day):
            writer.write(UInt8(6))
            writer.write(day)
        }
        return writer
    }

    init(position: UInt64, since: Timestamp, key: SecretKey, suffix: ARNSuffix, kind: Kind) {
        self.position = position
        self.since = since
        self.key = key
        self.suffix = suffix
        self.kind = kind
    }

    /// Returns the row's position if its kind is ``Kind/behind(valuesThrough:)``. Skips the name, since validating it
    /// takes longer than settling the row.
    static func positionIfBehind(decoding bytes: RawSpan) throws(DecodingFailure) -> UInt64? {
        try ByteReader.decode(bytes) { reader throws(DecodingFailure) -> UInt64? in
            defer { reader.skipRest() }
            try reader.expect(format)
            let position = try reader.number(UInt64.self)
            _ = try reader.timestamp()
            _ = try reader.account()
            try reader.skipField(max: StateLimits.nameBytesMax)
            try reader.skipField(max: ARNSuffix.characterCount)
            return try reader.number(UInt8.self) == 5 ? position : nil
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            let position = try reader.number(UInt64.self)
            let since = try reader.timestamp()
            let account = try reader.account()
            let secret = try reader.reference()
            let kind: Kind
            switch try reader.number(UInt8.self) {
            case 1: kind = .changed
            case 2: kind = .removed
            case 3: kind = .detached(request: try reader.number())
            case 4: kind = .wanted
            case 5: kind = .behind(valuesThrough: try reader.number())
            case 6: kind = .read(try reader.day())
            default: throw .unknownValue
            }
            return DeliveryRow(
                position: position, since: since, key: SecretKey(account: account, name: secret.name),
                suffix: secret.suffix, kind: kind)
        }
    }
}

/// A change that is ready to be delivered, with its values still encrypted under this cluster's keys.
package struct PendingDelivery: Sendable {
    /// The secret's number, which is also the cursor for the next batch.
    package var number: UInt64
    package var copy: SecretCopy<EncryptedValue>
    /// Whether no other secret is pending after this one.
    package var isLast = true
    /// The log index of the secret's latest change.
    var position: UInt64
    /// Whether this delivery completes the secret, so that no further part follows.
    var isWhole = true
    /// The primary's log index at which the replica was requested. See ``SecretReplication/Replica/request``.
    var request: UInt64
    /// The new ``SecretReplication/Replica/valuesThrough`` after a successful delivery.
    var valuesThrough: UInt64?
    /// The caller that forced the replica. Cleared once the overwrite is allowed or denied.
    package var requester: [UInt8]?
    /// Why the overwrite was denied, if it was.
    var overwriteRefusal: DeliveryResult?
    /// The secret's type, tags and policy. Nil unless the delivery is a change to the secret.
    var protection: CopiedProtection?

    /// The copy to send instead if the values cannot be delivered.
    package var withoutValues: SecretCopy<SecretBytes>? {
        protection.map { SecretCopy<SecretBytes>(account: copy.account, secret: copy.secret, change: .protection($0)) }
    }
}

/// The result of a delivery, as recorded in the sender's log.
package struct Settlement: Equatable, Sendable {
    var number: UInt64
    var position: UInt64
    var isWhole: Bool
    var request: UInt64
    var valuesThrough: UInt64?
    var result: DeliveryResult

    package init(_ delivery: PendingDelivery, _ result: DeliveryResult) {
        number = delivery.number
        position = delivery.position
        isWhole = delivery.isWhole
        request = delivery.request
        valuesThrough = delivery.valuesThrough
        self.result = result == .nameTaken || result == .superseded ? delivery.overwriteRefusal ?? result : result
    }

    fileprivate init(
        number: UInt64, position: UInt64, isWhole: Bool, request: UInt64, valuesThrough: UInt64?, result: DeliveryResult
    ) {
        self.number = number
        self.position = position
        self.isWhole = isWhole
        self.request = request
        self.valuesThrough = valuesThrough
        self.result = result
    }
}

extension ByteWriter {
    mutating func write(_ settlement: Settlement) {
        write(settlement.number)
        write(settlement.position)
        write(settlement.isWhole)
        write(settlement.request)
        write(optional: settlement.valuesThrough) { $0.write($1) }
        write(settlement.result)
    }
}

extension ByteReader {
    mutating func settlement() throws(DecodingFailure) -> Settlement {
        Settlement(
            number: try number(), position: try number(), isWhole: try flag(), request: try number(),
            valuesThrough: try optional { reader throws(DecodingFailure) in try reader.number() },
            result: try deliveryResult())
    }
}
