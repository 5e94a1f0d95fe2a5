internal import ByteCodec
internal import LMDB
internal import State

/// Records whether a standby region has confirmed, since a node last started, that it has not taken over. It uses log
/// indices, so it depends on no clock. Sealed, in the table `regions`.
struct StandbyContact: Equatable, Sendable {
    private static let format: UInt8 = 1

    /// The log index of the latest ``StandbyRotationCommand/requestContact``.
    var requestedIndex: UInt64 = 0
    /// The latest request that preceded a confirmation.
    var confirmedIndex: UInt64 = 0

    static func key(of region: String) -> ShortBytes {
        ShortBytes {
            $0.write(UInt8(27))
            $0.write(region)
        }
    }

    func encode(to writer: inout [UInt8]) {
        writer.write(Self.format)
        writer.write(requestedIndex)
        writer.write(confirmedIndex)
    }
}

extension StandbyContact {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return StandbyContact(requestedIndex: try reader.number(), confirmedIndex: try reader.number())
        }
    }
}

extension StateStore {
    func standbyContact(with region: String) throws -> StandbyContact {
        try environment.read { txn in try standbyContact(with: region, in: txn) }
    }

    func standbyContact(with region: String, in txn: borrowing some Transaction & ~Copyable) throws -> StandbyContact {
        guard let row = try open(tables.regions, key: StandbyContact.key(of: region).span.bytes, in: txn) else {
            return StandbyContact()
        }
        return try decode(tables.regions) { try StandbyContact(decoding: row.span.bytes) }
    }
}
