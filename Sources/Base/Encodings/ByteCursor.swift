/// Writes bytes sequentially into a buffer of precomputed size. Writing past the end traps.
///
/// Every response is written through this type, so its members are inlinable across modules.
public struct ByteCursor {
    @usableFromInline let output: UnsafeMutableRawBufferPointer
    @usableFromInline var writtenCount = 0

    @inlinable
    public init(_ output: UnsafeMutableRawBufferPointer) { self.output = output }

    /// Number of bytes written.
    @inlinable
    public var count: Int { writtenCount }

    @inlinable
    public mutating func append(_ bytes: UnsafeRawBufferPointer) {
        precondition(bytes.count <= output.count - writtenCount, "the size was computed for everything that is written")
        UnsafeMutableRawBufferPointer(rebasing: output[writtenCount...]).copyMemory(from: bytes)
        writtenCount += bytes.count
    }

    @inlinable
    public mutating func append(_ text: StaticString) {
        append(UnsafeRawBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    @inlinable
    public mutating func append(_ text: String) {
        // Native strings expose contiguous UTF-8; a bridged string is copied first.
        if text.utf8.withContiguousStorageIfAvailable({ append(UnsafeRawBufferPointer($0)) }) == nil {
            Array(text.utf8).withUnsafeBytes { append($0) }
        }
    }

    @inlinable
    public mutating func append(_ byte: UInt8) {
        precondition(writtenCount < output.count, "the size was computed for everything that is written")
        output[writtenCount] = byte
        writtenCount += 1
    }

    /// Appends a non-negative number in decimal.
    @inlinable
    public mutating func append(decimal number: Int) {
        precondition(number >= 0, "counts are not negative")
        var divisor = 1
        while number / divisor >= 10 { divisor *= 10 }
        while divisor > 0 {
            append(UInt8(number / divisor % 10) + UInt8(ascii: "0"))
            divisor /= 10
        }
    }

    /// Appends `count` bytes that `body` writes.
    @inlinable
    public mutating func append(count addedCount: Int, _ body: (UnsafeMutableRawBufferPointer) -> Void) {
        precondition(addedCount <= output.count - writtenCount, "the size was computed for everything that is written")
        body(UnsafeMutableRawBufferPointer(rebasing: output[writtenCount..<writtenCount + addedCount]))
        writtenCount += addedCount
    }
}
