package import ByteCodec

/// An access key as it is stored, with its secret still wrapped.
package struct StoredAccessKey: Equatable, Sendable {
    package var id: String
    package var account: AccountID
    package var wrappedSecret: [UInt8]
    package var isActive: Bool
    package var createdAt: Timestamp
}

extension StoredAccessKey {
    private static let format: UInt8 = 1

    func encode() -> [UInt8] {
        var writer = [UInt8](capacity: 256)
        writer.write(Self.format)
        writer.write(id)
        writer.write(account)
        writer.write(field: wrappedSecret)
        writer.write(isActive)
        writer.write(createdAt)
        return writer
    }

    package init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return StoredAccessKey(
                id: try reader.text(max: StateLimits.accessKeyIDBytesMax), account: try reader.account(),
                wrappedSecret: try reader.field(max: StateLimits.wrappedCredentialBytesMax),
                isActive: try reader.flag(),
                createdAt: try reader.timestamp())
        }
    }
}

/// An account as it is stored.
package struct AccountRecord: Equatable, Sendable {
    private static let format: UInt8 = 1

    package var createdAt: Timestamp

    func encode() -> [UInt8] {
        var writer = [UInt8](capacity: 16)
        writer.write(Self.format)
        writer.write(createdAt)
        return writer
    }
}

extension AccountRecord {
    package init(decoding bytes: RawSpan) throws(DecodingFailure) {
        createdAt = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.format)
            return try reader.timestamp()
        }
    }
}
