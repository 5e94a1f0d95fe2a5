package import ByteCodec
package import Crypto

/// Encodes the basic values that make up commands, outcomes and rows. They are specialised here because every write
/// calls them from other modules, which cannot specialise them.
extension ByteWriter {
    @specialized(where Self == [UInt8])
    @specialized(where Self == ShortBytes)
    @specialized(where Self == ByteCounter)
    package mutating func write(_ digest: Digest) { digest.withUnsafeBytes { write(raw: $0.bytes) } }

    @specialized(where Self == [UInt8])
    @specialized(where Self == ShortBytes)
    @specialized(where Self == ByteCounter)
    package mutating func write(_ time: Timestamp) { write(time.millisecondsSince1970) }

    @specialized(where Self == [UInt8])
    @specialized(where Self == ShortBytes)
    @specialized(where Self == ByteCounter)
    package mutating func write(_ day: UTCDay) { write(day.daysSince1970) }

    @specialized(where Self == [UInt8])
    @specialized(where Self == ShortBytes)
    @specialized(where Self == ByteCounter)
    package mutating func write(_ account: AccountID) { write(account.rawValue) }

    @specialized(where Self == [UInt8])
    package mutating func write(_ tag: Tag) {
        write(tag.key)
        write(tag.value)
    }
}

extension ByteReader {
    package mutating func digest() throws(DecodingFailure) -> Digest {
        Digest(bytes32: try take(Digest.byteCount).bytes)
    }

    package mutating func timestamp() throws(DecodingFailure) -> Timestamp {
        let milliseconds = try number(Int64.self)
        guard (0...Timestamp.latestMilliseconds).contains(milliseconds) else { throw .limitExceeded }
        return Timestamp(millisecondsSince1970: milliseconds)
    }

    package mutating func day() throws(DecodingFailure) -> UTCDay { UTCDay(daysSince1970: try number(Int32.self)) }

    package mutating func account() throws(DecodingFailure) -> AccountID {
        guard let account = AccountID(rawValue: try number(UInt64.self)) else { throw .malformedText }
        return account
    }

    package mutating func tagKey() throws(DecodingFailure) -> TagKey {
        TagKey(try text(max: StateLimits.tagKeyBytesMax))
    }

    package mutating func tag() throws(DecodingFailure) -> Tag {
        Tag(key: try tagKey(), value: try text(max: StateLimits.tagValueBytesMax))
    }
}

extension Digest: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.digest() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

extension Timestamp: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.timestamp() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

extension AccountID: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.account() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

extension Tag: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.tag() }
    package func write(to bytes: inout [UInt8]) { bytes.write(self) }
}
