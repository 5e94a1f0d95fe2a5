/// Up to 640 bytes stored inline, without a heap allocation. Used for row keys and their associated data.
public struct ShortBytes: ByteWriter, Sendable {
    /// Enough for LMDB's longest key plus the fields around it.
    public static let capacity = 640

    @usableFromInline var storage = InlineArray<640, UInt8>(repeating: 0)
    public private(set) var count = 0

    @inlinable public init() {}

    /// - Parameter body: Writes the bytes.
    @inlinable
    public init(_ body: (inout ShortBytes) -> Void) {
        self.init()
        body(&self)
    }

    /// - Precondition: The bytes fit. Callers must bound the size of what they write.
    public mutating func write(raw bytes: RawSpan) {
        let end = count + bytes.byteCount
        precondition(end <= Self.capacity, "the bytes must fit the inline capacity")
        var destination = storage.mutableSpan
        bytes.withUnsafeBytes { source in
            destination.withUnsafeMutableBytes {
                UnsafeMutableRawBufferPointer(rebasing: $0[count..<end]).copyMemory(from: source)
            }
        }
        count = end
    }

    public var span: Span<UInt8> {
        @_lifetime(borrow self)
        borrowing get { storage.span.extracting(first: count) }
    }

    /// A copy of the bytes as an array.
    public var array: [UInt8] { span.bytes.withUnsafeBytes { [UInt8]($0) } }
}
