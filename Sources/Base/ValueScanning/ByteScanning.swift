internal import Glibc

extension UInt8 {
    @inlinable package var isDigit: Bool { self &- 0x30 < 10 }
    @inlinable package var isUppercase: Bool { self &- 0x41 < 26 }
    @inlinable package var isLowercase: Bool { self &- 0x61 < 26 }
    @inlinable package var isLineBreak: Bool { self == 0x0A || self == 0x0D }
    @inlinable package var isSpaceOrLineBreak: Bool { self == 0x20 || self == 0x09 || isLineBreak }

    package func isAny(of characters: StaticString) -> Bool {
        memchr(characters.utf8Start, CInt(self), characters.utf8CodeUnitCount) != nil
    }
}

extension UnsafeRawBufferPointer {
    /// Returns the first index from `start` whose byte fails the test, or the end.
    @inlinable package func skip(from start: Int, while test: (UInt8) -> Bool) -> Int {
        var index = start
        while index < count, test(self[index]) { index += 1 }
        return index
    }

    /// - Parameter index: May be out of bounds.
    package func has(_ text: StaticString, at index: Int) -> Bool {
        guard let baseAddress, index >= 0, index + text.utf8CodeUnitCount <= count else { return false }
        return memcmp(baseAddress + index, text.utf8Start, text.utf8CodeUnitCount) == 0
    }

    package func has(_ text: StaticString) -> Bool { indices.contains { has(text, at: $0) } }

    /// Returns a line feed for an index that is out of bounds, so that a text begins and ends like a line.
    @inlinable package func byte(at index: Int) -> UInt8 { index >= 0 && index < count ? self[index] : 0x0A }

    @inlinable package func part(_ range: Range<Int>) -> Self { Self(rebasing: self[range]) }
}
