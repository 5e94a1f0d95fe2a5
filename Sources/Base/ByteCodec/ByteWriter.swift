/// The encoding of a length or a count.
public enum LengthForm: Sendable {
    /// A varint: seven bits per byte, least significant first, in as few bytes as possible (LEB128).
    case varint
    /// A fixed-width, big-endian integer.
    case uint16, uint32
}

/// A destination for encoded bytes, such as an array, a network buffer or a log record. ``ByteReader`` decodes the
/// result.
public protocol ByteWriter {
    /// Writes bytes without a length prefix.
    mutating func write(raw bytes: RawSpan)
}

extension [UInt8]: ByteWriter {
    @inlinable
    public init(capacity: Int) {
        self = []
        reserveCapacity(capacity)
    }

    /// Keeps the loop in this module, which every build optimizes. Unoptimized, it takes a fifth of a node's time.
    @inlinable
    public mutating func appendZeros(count: Int) { append(contentsOf: repeatElement(0, count: count)) }

    @inlinable
    public mutating func write(raw bytes: RawSpan) {
        bytes.withUnsafeBytes {
            // Flags, tags and most lengths are a single byte, which needs no call of `memcpy`.
            if $0.count == 1 { append($0[0]) } else { append(copying: $0) }
        }
    }

    /// Appends with one `memcpy`. `append(contentsOf:)` also prepares for a sequence of unknown length, which costs
    /// more than copying a short field.
    @usableFromInline
    mutating func append(copying source: UnsafeRawBufferPointer) {
        guard !source.isEmpty else { return }
        append(addingCapacity: source.count) { added in
            added.withUnsafeMutableBufferPointer { destination, initializedCount in
                UnsafeMutableRawBufferPointer(destination).copyMemory(from: source)
                initializedCount = source.count
            }
        }
    }
}

extension ByteWriter {
    /// Writes a big-endian integer.
    @inlinable
    public mutating func write<Number: FixedWidthInteger>(_ number: Number) {
        withUnsafeBytes(of: number.bigEndian) { write(raw: $0.bytes) }
    }

    @inlinable public mutating func write(_ flag: Bool) { write(UInt8(flag ? 1 : 0)) }

    /// Writes a length or a count.
    @inlinable
    public mutating func write(count: Int, _ form: LengthForm = .varint) {
        switch form {
        case .varint:
            var rest = UInt64(count)
            while rest >= 0x80 {
                write(UInt8(truncatingIfNeeded: rest) | 0x80)
                rest >>= 7
            }
            write(UInt8(rest))
        case .uint16: write(UInt16(count))
        case .uint32: write(UInt32(count))
        }
    }

    /// Writes bytes without a length prefix, as for a final field that extends to the end of the encoding.
    @inlinable public mutating func write(raw bytes: [UInt8]) { write(raw: bytes.span.bytes) }

    /// Writes the length, then the bytes.
    @inlinable
    public mutating func write(field: RawSpan, length: LengthForm = .varint) {
        write(count: field.byteCount, length)
        write(raw: field)
    }

    @inlinable public mutating func write(field: [UInt8], length: LengthForm = .varint) {
        write(field: field.span.bytes, length: length)
    }

    /// Writes the UTF-8 length in bytes, then the text.
    @inlinable public mutating func write(_ text: String, length: LengthForm = .varint) {
        write(field: text.utf8.span.bytes, length: length)
    }

    /// Writes a presence flag, then the value if it is present.
    @inlinable
    public mutating func write<Value>(optional value: Value?, _ body: (inout Self, Value) -> Void) {
        write(value != nil)
        if let value { body(&self, value) }
    }

    /// Writes the number of values, then each value.
    @inlinable
    public mutating func write<Value>(
        list values: [Value], length: LengthForm = .varint, _ body: (inout Self, Value) -> Void
    ) {
        write(count: values.count, length)
        for value in values { body(&self, value) }
    }
}

/// Counts bytes without storing them, to compute the length prefix of an encoding.
public struct ByteCounter: ByteWriter {
    @usableFromInline var writtenCount = 0

    @inlinable public var count: Int { writtenCount }

    @inlinable public init() {}

    @inlinable public mutating func write(raw bytes: RawSpan) { writtenCount += bytes.byteCount }
}
