internal import Glibc

/// Helpers that read UTF-8 text in place.
extension Span<UInt8> {
    /// Whether this span starts with `other`.
    func begins(with other: Span<UInt8>) -> Bool {
        guard count >= other.count else { return false }
        return withUnsafeBufferPointer { left in
            other.withUnsafeBufferPointer { right in
                // Only an empty span can have a nil base address.
                guard let left = left.baseAddress, let right = right.baseAddress else { return true }
                return memcmp(left, right, other.count) == 0
            }
        }
    }

    /// Whether both spans contain the same bytes.
    func isSame(as other: Span<UInt8>) -> Bool { count == other.count && begins(with: other) }

    /// Whether this sorts before `other`, byte by byte.
    func isOrdered(before other: Span<UInt8>) -> Bool {
        let commonLength = Swift.min(count, other.count)
        let order = withUnsafeBufferPointer { left in
            other.withUnsafeBufferPointer { right -> CInt in
                guard let left = left.baseAddress, let right = right.baseAddress else { return 0 }
                return memcmp(left, right, commonLength)
            }
        }
        return order == 0 ? count < other.count : order < 0
    }

    /// The end offset of the character that starts at `position`.
    func characterEnd(_ position: Int) -> Int {
        var end = position + 1
        while end < count, self[end] & 0xC0 == 0x80 { end += 1 }
        return end
    }

    /// The number of Unicode scalars that start in this span.
    var characterCount: Int {
        var characters = 0
        for position in 0..<count where self[position] & 0xC0 != 0x80 { characters += 1 }
        return characters
    }

    /// The offset at which the last `characterCount` characters start; nil if fewer follow `first`.
    func start(ofLast characterCount: Int, notBefore first: Int) -> Int? {
        var position = count
        for _ in 0..<characterCount {
            guard position > first else { return nil }
            repeat { position -= 1 } while position > first && self[position] & 0xC0 == 0x80
        }
        return position
    }

    /// The offset of an ARN's sixth field; nil if there are fewer fields.
    var lastARNFieldOffset: Int? {
        var colons = 0
        for position in 0..<count where self[position] == UInt8(ascii: ":") {
            colons += 1
            if colons == 5 { return position + 1 }
        }
        return nil
    }

    /// Compares case-insensitively. Pure ASCII text is compared in place.
    func isSameIgnoringCase(as other: Span<UInt8>, _ steps: StepBudget? = nil) -> Bool {
        for position in 0..<Swift.min(count, other.count) {
            let left = self[position]
            let right = other[position]
            // Non-ASCII letters may change byte length when their case changes.
            guard left | right < 0x80 else {
                guard steps?.consume(16 * (count + other.count)) ?? true else { return false }
                return caseFolded.isSame(as: other.caseFolded)
            }
            guard PolicyASCII.lowerCased(left) == PolicyASCII.lowerCased(right) else { return false }
        }
        return count == other.count
    }

    /// Folds case via upper case, which unifies all forms of a letter.
    private var caseFolded: String {
        withUnsafeBufferPointer { String(decoding: $0, as: UTF8.self) }.uppercased().lowercased()
    }
}

extension String {
    /// Whether both strings have the same UTF-8 bytes, which is stricter than `==`.
    func isSame(as other: String) -> Bool { utf8.span.isSame(as: other.utf8.span) }

    /// Compares case-insensitively.
    func isSameIgnoringCase(as other: String) -> Bool { utf8.span.isSameIgnoringCase(as: other.utf8.span) }
}

enum PolicyASCII {
    static func isCapital(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "A") < 26 }
    static func lowerCased(_ byte: UInt8) -> UInt8 { isCapital(byte) ? byte | 0x20 : byte }
    static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }
    static func isLetterOrDigit(_ byte: UInt8) -> Bool { lowerCased(byte) &- UInt8(ascii: "a") < 26 || isDigit(byte) }
}
