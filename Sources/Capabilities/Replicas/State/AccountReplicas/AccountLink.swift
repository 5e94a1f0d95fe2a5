import ByteCodec
package import Secrets
import State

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

    /// The key of a secret's link in the table `regions`. These rows sort after the rows of shared accounts.
    static func key(_ secretNumber: UInt64) -> ShortBytes {
        var key = keyPrefix
        key.write(secretNumber)
        return key
    }

    static var keyPrefix: ShortBytes { ShortBytes { $0.write(UInt8(6)) } }

    var linkedARN: SecretARN {
        switch self {
        case .primary(let association): association.replica
        case .replica(let primary, _): primary
        }
    }

    func encode(to writer: inout [UInt8]) {
        writer.write(Self.format)
        writer.write(linkedARN)
        switch self {
        case .primary(let association):
            writer.write(true)
            writer.write(optional: association.role) { $0.write($1) }
            writer.write(association.minimumLogIndex)
            writer.write(association.result)
        case .replica(_, let wasAssociated):
            writer.write(false)
            writer.write(wasAssociated)
        }
    }

    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) -> AccountLink in
            try reader.expect(Self.format)
            let linkedARN = try reader.arn()
            guard try reader.flag() else { return .replica(of: linkedARN, wasAssociated: try reader.flag()) }
            return .primary(
                Association(
                    replica: linkedARN, role: try reader.replicationRole(), minimumLogIndex: try reader.number(),
                    result: try reader.deliveryResult()))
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
