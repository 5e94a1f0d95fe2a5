/// Up to 640 bytes stored inline, without a heap allocation. Used for row keys and their associated data.
public struct ShortBytes: ByteWriter, Sendable {
    /// Enough for LMDB's longest key plus the fields around it.
    @inlinable public static var capacity: Int { 640 }

    @usableFromInline var storage = InlineArray<640, UInt8>(repeating: 0)
    @usableFromInline var writtenCount = 0

    @inlinable public var count: Int { writtenCount }

    @inlinable public init() {}

    /// - Parameter body: Writes the bytes.
    @inlinable
    public init(_ body: (inout ShortBytes) -> Void) {
        self.init()
        body(&self)
    }

    /// - Precondition: The bytes fit. Callers must bound the size of what they write.
    @inlinable
    public mutating func write(raw bytes: RawSpan) {
        let start = writtenCount
        precondition(bytes.byteCount <= Self.capacity - start, "the bytes must fit the inline capacity")
        withUnsafeMutableBytes(of: &storage) { storage in
            bytes.withUnsafeBytes {
                guard let destination = storage.baseAddress, let source = $0.baseAddress else { return }
                (destination + start).copyMemory(from: source, byteCount: $0.count)
            }
        }
        writtenCount = start + bytes.byteCount
    }

    @inlinable public var span: Span<UInt8> {
        @_lifetime(borrow self)
        borrowing get { storage.span.extracting(first: writtenCount) }
    }

    /// A copy of the bytes as an array.
    public var array: [UInt8] { span.bytes.withUnsafeBytes { [UInt8]($0) } }
}
