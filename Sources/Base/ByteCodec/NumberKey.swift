/// A row key that is one big-endian number. Unlike ``ShortBytes``, it has only eight bytes to initialize and to copy.
public struct NumberKey: Sendable {
    @usableFromInline let storage: InlineArray<8, UInt8>

    @inlinable
    public init(_ number: UInt64) { storage = unsafeBitCast(number.bigEndian, to: InlineArray<8, UInt8>.self) }

    @inlinable public var span: Span<UInt8> {
        @_lifetime(borrow self)
        borrowing get { storage.span }
    }

    /// A copy of the bytes as an array.
    public var array: [UInt8] { span.bytes.withUnsafeBytes { [UInt8]($0) } }
}
