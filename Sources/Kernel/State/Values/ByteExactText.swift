public import ByteCodec
public import LMDB

/// Text that is compared and sorted by its UTF-8 bytes.
///
/// `String` compares by Unicode equivalence, whose tables change between versions of the standard library; a decision
/// of `apply` must be the same on every machine, and AWS compares names, tokens, labels and tag keys exactly.
///
/// Public and inlinable, so that the modules of the conforming types specialise these functions.
public protocol ByteExactText: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// The text as it was given.
    var rawValue: String { get }
}

extension ByteExactText {
    @inlinable
    public var description: String { rawValue }

    @inlinable
    public static func == (a: Self, b: Self) -> Bool {
        a.rawValue.utf8.span.bytes.isEqual(to: b.rawValue.utf8.span.bytes)
    }

    @inlinable
    public static func < (a: Self, b: Self) -> Bool { a.rawValue.utf8.lexicographicallyPrecedes(b.rawValue.utf8) }

    @inlinable
    public func hash(into hasher: inout Hasher) {
        var text = rawValue
        text.withUTF8 { hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
        hasher.combine(rawValue.utf8.count)
    }
}

extension ByteWriter {
    @inlinable
    public mutating func write(_ text: some ByteExactText) { write(text.rawValue) }
}
