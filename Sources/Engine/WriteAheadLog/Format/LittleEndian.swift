import ByteCodec

/// The log stores numbers in little-endian byte order.
extension ByteWriter {
    mutating func write<Number: FixedWidthInteger>(littleEndian number: Number) { write(number.byteSwapped) }
}

extension ByteReader {
    mutating func littleEndian<Number: FixedWidthInteger>(_ type: Number.Type = Number.self) throws(DecodingFailure)
        -> Number
    {
        try number(type).byteSwapped
    }

    /// Reads a Boolean that is stored as an integer of the given width.
    mutating func littleEndianFlag<Number: FixedWidthInteger>(_ type: Number.Type) throws(DecodingFailure) -> Bool {
        let number = try littleEndian(type)
        guard number == 0 || number == 1 else { throw .unknownValue }
        return number == 1
    }
}
