package import ByteCodec
package import Secrets
internal import State

/// A secret's link to its primary or replica in another account. Each secret stores its own link, and values are copied
/// while the two links point at each other.
package enum AccountLink: Equatable, Sendable {
    case primary(Association)
    /// - `wasAssociated`: Whether the primary has ever linked to this replica.
    case replica(of: SecretARN, wasAssociated: Bool)

    package struct Association: Equatable {
        package var replica: SecretARN
        var role: String?
        /// Copies of the primary from before this log index are stale, and are ignored.
        var minimumLogIndex: UInt64
        /// The result of the last copy.
        package var result = DeliveryResult.done
    }

    private static let format: UInt8 = 1
    /// The pseudo region name under which cross-account changes are queued in the table `deliveries`. No real region
    /// has this name.
    static let queueName = ""

    var linkedARN: SecretARN {
        switch self {
        case .primary(let association): association.replica
        case .replica(let primary, _): primary
        }
    }
}

extension AccountLink: RegionRow {
    package static let prefix: [UInt8] = [6]

    /// Unlike a ``RowKey``, does not allocate, since every write of a secret looks for its link.
    static func key(_ secretNumber: UInt64) -> ShortBytes {
        ShortBytes {
            $0.write(raw: prefix)
            $0.write(secretNumber)
        }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        try reader.expect(Self.format)
        let linkedARN = try reader.arn()
        guard try reader.flag() else {
            self = .replica(of: linkedARN, wasAssociated: try reader.flag())
            return
        }
        self = .primary(
            Association(
                replica: linkedARN, role: try reader.replicationRole(), minimumLogIndex: try reader.number(),
                result: try reader.deliveryResult()))
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(Self.format)
        bytes.write(linkedARN)
        switch self {
        case .primary(let association):
            bytes.write(true)
            bytes.write(optional: association.role)
            bytes.write(association.minimumLogIndex)
            bytes.write(association.result)
        case .replica(_, let wasAssociated):
            bytes.write(false)
            bytes.write(wasAssociated)
        }
    }
}

/// The status of a secret's cross-account replication.
package struct AccountReplication: Equatable, Sendable {
    package enum Status: Equatable, Sendable {
        case pending, inProgress, inSync, detached
        case failed(DeliveryResult)
    }

    package var isPrimary: Bool
    package var linkedARN: SecretARN
    package var role: String?
    package var status: Status
    /// The replica's KMS key, while the two secrets are associated.
    package var kmsKeyID: String?
}
