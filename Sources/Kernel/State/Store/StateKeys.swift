package import ByteCodec
import Requests

/// Builds table keys, whose byte order is the order of the rows. Unlike a ``RowKey``, they need no
/// allocation, so capabilities add those that every request uses.
package enum StateKeys {
    package static func number(_ number: UInt64) -> NumberKey { NumberKey(number) }

    package static func account(_ account: AccountID) -> ShortBytes { ShortBytes { $0.write(account) } }

    /// - Precondition: At most ``StateLimits/identityKeyBytesMax`` bytes.
    package static func identity(account: AccountID, _ key: [UInt8]) -> ShortBytes {
        ShortBytes {
            $0.write(account)
            $0.write(raw: key.span.bytes)
        }
    }

    /// - Precondition: At most ``StateLimits/accessKeyIDBytesMax`` bytes.
    static func accessKey(_ id: String) -> ShortBytes { ShortBytes { $0.write(raw: id.utf8.span.bytes) } }

    /// The key of the ``ClusterRecord``.
    static let cluster = ShortBytes { $0.write(raw: "cluster".utf8.span.bytes) }

    static func proposal(_ id: ProposalID) -> ShortBytes {
        ShortBytes {
            $0.write(id.high)
            $0.write(id.low)
        }
    }

    /// Decodes a number key; nil unless it is exactly eight bytes.
    package static func number(decoding bytes: RawSpan) -> UInt64? {
        bytes.withUnsafeBytes { $0.count == 8 ? UInt64(bigEndian: $0.loadUnaligned(as: UInt64.self)) : nil }
    }
}

extension ClusterRecord: SingleRow {
    package static let table = TableDescription.cluster
    package static let prefix = StateKeys.cluster.array

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let bytes = try reader.rest()
        try self.init(decoding: bytes.span.bytes)
    }

    package func write(to bytes: inout [UInt8]) { bytes += encode() }
}
