/// A value with one binary encoding.
///
/// `String` and `Array` do not conform, so that each place that reads one has to state its limit.
public protocol ByteCodable {
    init(from reader: inout ByteReader) throws(DecodingFailure)
    func write(to bytes: inout [UInt8])
}

extension ByteCodable {
    /// Decodes a value that fills all of `bytes`.
    @inlinable
    public init(decoding bytes: RawSpan) throws(DecodingFailure) { self = try ByteReader.decode(bytes, Self.init) }

    @inlinable public var encoded: [UInt8] {
        var bytes: [UInt8] = []
        write(to: &bytes)
        return bytes
    }
}

/// An enum case is encoded as one byte.
extension ByteCodable where Self: RawRepresentable<UInt8> {
    @inlinable public init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.enumCase() }
    @inlinable public func write(to bytes: inout [UInt8]) { bytes.write(rawValue) }
}

extension ByteCodable where Self: FixedWidthInteger {
    @inlinable public init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.number() }
    @inlinable public func write(to bytes: inout [UInt8]) { bytes.write(self) }
}

extension UInt16: ByteCodable {}
extension UInt32: ByteCodable {}
extension UInt64: ByteCodable {}
extension Int64: ByteCodable {}

/// An optional is encoded as a presence flag, then the value if it is present.
extension Optional: ByteCodable where Wrapped: ByteCodable {
    @inlinable
    public init(from reader: inout ByteReader) throws(DecodingFailure) { self = try reader.optional(Wrapped.init) }

    @inlinable public func write(to bytes: inout [UInt8]) { bytes.write(optional: self) { $1.write(to: &$0) } }
}

extension [UInt8] {
    /// Disfavored, so that a type which can be written to any ``ByteWriter`` can conform by calling that overload.
    @inlinable @_disfavoredOverload
    public mutating func write(_ value: some ByteCodable) { value.write(to: &self) }

    @inlinable public mutating func write(list values: [some ByteCodable]) { write(list: values) { $0.write($1) } }

    public mutating func write(list texts: [String]) { write(list: texts) { $0.write($1) } }

    public mutating func write(optional text: String?) { write(optional: text) { $0.write($1) } }
}

extension ByteReader {
    /// Reads a value. An inferred optional type reads a presence flag, so name the type where the encoding has none.
    @inlinable
    public mutating func read<Value: ByteCodable>(_: Value.Type = Value.self) throws(DecodingFailure) -> Value {
        try Value(from: &self)
    }

    /// Reads a count, then that many values.
    @inlinable
    public mutating func list<Value: ByteCodable>(max: Int, elementBytesMin: Int = 1) throws(DecodingFailure) -> [Value]
    {
        try list(max: max, elementBytesMin: elementBytesMin, Value.init)
    }

    /// Reads up to `max` texts of up to `bytesMax` bytes each.
    public mutating func texts(max: Int, bytesMax: Int) throws(DecodingFailure) -> [String] {
        try list(max: max) { reader throws(DecodingFailure) in try reader.text(max: bytesMax) }
    }

    public mutating func optionalText(max: Int) throws(DecodingFailure) -> String? { try flag() ? text(max: max) : nil }

    /// Reads an enum case that is encoded as one byte.
    @inlinable
    public mutating func enumCase<Choice: RawRepresentable<UInt8>>() throws(DecodingFailure) -> Choice {
        guard let choice = Choice(rawValue: try number()) else { throw .unknownValue }
        return choice
    }
}
