/// The reason that decoding failed. Decoders throw on invalid input and never trap.
public enum DecodingFailure: Error, Hashable, Sendable {
    /// The input ends in the middle of a value.
    case truncated
    /// Extra bytes follow the value.
    case trailingBytes
    /// A format version, tag or flag that this version does not know.
    case unknownValue
    /// A length, count or number beyond its limit, or a length that is not in its shortest form.
    case limitExceeded
    /// Text that is not UTF-8, or not a valid name, account or address where one is expected.
    case malformedText
}

/// Decodes what a ``ByteWriter`` wrote. Safe for untrusted input: every length is checked before anything is allocated.
///
/// Valid only inside ``decode(_:_:)``, because it points into that call's bytes. Copy a reader to look ahead.
public struct ByteReader {
    @usableFromInline let bytes: UnsafeRawBufferPointer
    @usableFromInline var offset = 0

    @inlinable init(_ bytes: UnsafeRawBufferPointer) { self.bytes = bytes }

    /// Calls `body` with a reader for `bytes`, and throws unless it consumes all of them.
    @inlinable
    public static func decode<Value>(
        _ bytes: RawSpan, _ body: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(DecodingFailure) -> Value {
        try bytes.withUnsafeBytes { buffer throws(DecodingFailure) in
            var reader = ByteReader(buffer)
            let value = try body(&reader)
            guard reader.isAtEnd else { throw .trailingBytes }
            return value
        }
    }

    @inlinable public var isAtEnd: Bool { offset == bytes.count }

    /// Consumes `count` bytes and returns them without copying.
    @inlinable
    public mutating func take(_ count: Int) throws(DecodingFailure) -> UnsafeRawBufferPointer {
        guard count <= bytes.count - offset else { throw .truncated }
        defer { offset += count }
        return UnsafeRawBufferPointer(rebasing: bytes[offset..<(offset + count)])
    }

    /// Skips the remaining bytes.
    @inlinable public mutating func skipRest() { offset = bytes.count }

    // MARK: Numbers

    /// Reads a big-endian integer.
    @inlinable
    public mutating func number<Number: FixedWidthInteger>(_ type: Number.Type = Number.self) throws(DecodingFailure)
        -> Number
    {
        Number(bigEndian: try take(MemoryLayout<Number>.size).loadUnaligned(as: Number.self))
    }

    /// Consumes a number, such as a format version, and throws unless it equals `number`.
    @inlinable
    public mutating func expect<Number: FixedWidthInteger>(_ number: Number) throws(DecodingFailure) {
        guard try self.number() == number else { throw .unknownValue }
    }

    /// Consumes bytes, and throws unless they equal `magic`.
    @inlinable
    public mutating func expect(_ magic: [UInt8]) throws(DecodingFailure) {
        guard try take(magic.count).elementsEqual(magic) else { throw .unknownValue }
    }

    @inlinable
    public mutating func flag() throws(DecodingFailure) -> Bool {
        switch try number(UInt8.self) {
        case 0: return false
        case 1: return true
        default: throw .unknownValue
        }
    }

    /// Reads a length or a count.
    @inlinable
    public mutating func count(_ form: LengthForm = .varint, max: Int = .max) throws(DecodingFailure) -> Int {
        let count =
            switch form {
            case .varint: try readVarint()
            case .uint16: Int(try number(UInt16.self))
            case .uint32: Int(try number(UInt32.self))
            }
        guard count <= max else { throw .limitExceeded }
        return count
    }

    /// Reads a varint of up to 56 bits.
    @inlinable public mutating func longVarint() throws(DecodingFailure) -> Int { try readVarint(bits: 56) }

    /// - Parameter bits: The maximum width, a multiple of seven. The default exceeds nearly every limit in use.
    @inlinable
    mutating func readVarint(bits: Int = 35) throws(DecodingFailure) -> Int {
        // Nearly all lengths take one byte.
        if offset < bytes.count, bytes[offset] < 0x80 {
            defer { offset += 1 }
            return Int(bytes[offset])
        }
        var count = 0
        for shift in stride(from: 0, to: bits, by: 7) {
            let byte = try number(UInt8.self)
            count |= Int(byte & 0x7F) << shift
            guard byte & 0x80 == 0 else { continue }
            guard byte != 0 || shift == 0 else { throw .limitExceeded }
            return count
        }
        throw .limitExceeded
    }

    // MARK: Bytes

    /// Reads exactly `count` bytes.
    @inlinable public mutating func bytes(_ count: Int) throws(DecodingFailure) -> [UInt8] { [UInt8](try take(count)) }

    /// Reads the bytes up to the position of `ahead`, a look-ahead copy of this reader.
    public mutating func bytes(until ahead: ByteReader) throws(DecodingFailure) -> [UInt8] {
        try bytes(ahead.offset - offset)
    }

    /// Reads all remaining bytes.
    @inlinable
    public mutating func rest(max: Int = .max) throws(DecodingFailure) -> [UInt8] {
        guard bytes.count - offset <= max else { throw .limitExceeded }
        return try bytes(bytes.count - offset)
    }

    /// Reads length-prefixed bytes.
    @inlinable
    public mutating func field(length: LengthForm = .varint, max: Int = .max) throws(DecodingFailure) -> [UInt8] {
        try bytes(try count(length, max: max))
    }

    /// Skips a length-prefixed field, and returns its range relative to the start of the input.
    @inlinable @discardableResult
    public mutating func skipField(length: LengthForm = .varint, max: Int = .max) throws(DecodingFailure) -> Range<Int>
    {
        let count = try take(try count(length, max: max)).count
        return (offset - count)..<offset
    }

    /// Reads UTF-8 text prefixed with its length in bytes.
    @inlinable
    public mutating func text(length: LengthForm = .varint, max: Int = .max) throws(DecodingFailure) -> String {
        let utf8 = try take(try count(length, max: max)).bindMemory(to: UInt8.self)
        // Twice as fast as `String(validating:as:)`.
        guard let text = try? UTF8Span(validating: utf8.span) else { throw .malformedText }
        return String(copying: text)
    }

    /// Reads text, and avoids an allocation if it equals `likelyText`.
    @inlinable
    public mutating func text(max: Int, expecting likelyText: String) throws(DecodingFailure) -> String {
        var lookahead = self
        guard try lookahead.fieldEquals(likelyText, max: max) else { return try text(max: max) }
        self = lookahead
        return likelyText
    }

    /// Consumes a length-prefixed field, and compares it with `text` without copying it.
    public mutating func fieldEquals(_ text: String, max: Int) throws(DecodingFailure) -> Bool {
        text.hasUTF8(try take(try count(max: max)))
    }

    // MARK: Nested values

    /// Reads a value prefixed with its length in bytes. The value must use exactly that length.
    @inlinable
    public mutating func lengthPrefixed<Value>(
        max: Int, _ body: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(DecodingFailure) -> Value {
        let length = try count(max: max)
        let start = offset
        let value = try body(&self)
        guard offset - start == length else { throw .trailingBytes }
        return value
    }

    /// Reads a presence flag, then the value if it is present.
    @inlinable
    public mutating func optional<Value>(
        _ body: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(DecodingFailure) -> Value? {
        try flag() ? try body(&self) : nil
    }

    /// Reads a count, then that many values.
    ///
    /// - Parameter elementBytesMin: The minimum encoded size of an element. Prevents allocating for a count that the
    ///   input cannot hold.
    @inlinable
    public mutating func list<Value>(
        length: LengthForm = .varint, max: Int = .max, elementBytesMin: Int = 1,
        _ body: (inout ByteReader) throws(DecodingFailure) -> Value
    ) throws(DecodingFailure) -> [Value] {
        let count = try count(length, max: max)
        guard count <= (bytes.count - offset) / elementBytesMin else { throw .truncated }
        var values: [Value] = []
        values.reserveCapacity(count)
        for _ in 0..<count { values.append(try body(&self)) }
        return values
    }
}
