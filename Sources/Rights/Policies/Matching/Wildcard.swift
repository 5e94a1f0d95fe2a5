/// The wildcards of the policy language (iam.md section 2): `*` matches any sequence of characters, and `?` matches
/// one.
///
/// A compiled pattern encodes them as two bytes that never occur in UTF-8, so a literal `*` needs no escaping.
enum Wildcard {
    static let anySequence: UInt8 = 0xFF
    static let anyCharacter: UInt8 = 0xFE

    /// Whether `pattern` matches all of `text`.
    ///
    /// Each part between two `*` takes its leftmost match and never backtracks. The number of steps is at most the
    /// product of the lengths, most steps compare eight bytes, and there is no recursion.
    ///
    /// - Parameter literalPrefixLength: The number of leading bytes known to contain no wildcard.
    static func matches(_ pattern: Span<UInt8>, _ text: Span<UInt8>, literalPrefixLength: Int = 0, _ steps: StepBudget)
        -> Bool
    {
        guard steps.consume(1 + literalPrefixLength / 64),
            text.begins(with: pattern.extracting(first: literalPrefixLength))
        else {
            return false
        }
        guard steps.consume(1 + (pattern.count - literalPrefixLength) / 4) else { return false }
        var part = literalPrefixLength..<pattern.end(ofPartAt: literalPrefixLength)
        guard var position = matchEnd(of: part, in: pattern, at: literalPrefixLength, of: text) else { return false }
        while part.upperBound < pattern.count {
            part = part.upperBound + 1..<pattern.end(ofPartAt: part.upperBound + 1)
            if part.upperBound == pattern.count {
                // The last part must match at the end of the text.
                guard let start = text.start(ofLast: pattern.extracting(part).characterCount, notBefore: position)
                else { return false }
                return matchEnd(of: part, in: pattern, at: start, of: text) != nil
            }
            while true {
                let candidate =
                    part.isEmpty || pattern[part.lowerBound] == anyCharacter
                    ? position : text.nextOffset(pattern[part.lowerBound], from: position)
                guard steps.consume(3 + (candidate - position) / 8 + part.count / 4) else { return false }
                position = candidate
                if let end = matchEnd(of: part, in: pattern, at: position, of: text) {
                    position = end
                    break
                }
                guard position < text.count else { return false }
                position = text.characterEnd(position)
            }
        }
        return position == text.count
    }

    /// Matches a part of the pattern that has no `*` at `position`. Returns the end offset in the text, or nil if it
    /// does not match.
    private static func matchEnd(of part: Range<Int>, in pattern: Span<UInt8>, at position: Int, of text: Span<UInt8>)
        -> Int?
    {
        let matchedByteCount = byteCountInCommon(
            pattern.extracting(part.lowerBound...), text.extracting(position...), countMax: part.count)
        guard let matchedByteCount else { return nil }
        var patternPosition = part.lowerBound + matchedByteCount
        var position = position + matchedByteCount
        while patternPosition < part.upperBound {
            guard position < text.count,
                pattern[patternPosition] == text[position] || pattern[patternPosition] == anyCharacter
            else {
                return nil
            }
            position = pattern[patternPosition] == anyCharacter ? text.characterEnd(position) : position + 1
            patternPosition += 1
        }
        return position
    }

    /// Compares up to `countMax` bytes, eight at a time.
    ///
    /// - Returns: The number of bytes that matched, after which the caller must compare byte by byte; nil on a definite
    ///   mismatch.
    private static func byteCountInCommon(_ pattern: Span<UInt8>, _ text: Span<UInt8>, countMax: Int) -> Int? {
        let highBits: UInt64 = 0x8080_8080_8080_8080
        let anyCharacterWord: UInt64 = 0xFEFE_FEFE_FEFE_FEFE
        return pattern.withUnsafeBytes { pattern in
            text.withUnsafeBytes { text in
                var position = 0
                while position < countMax, position + 8 <= min(pattern.count, text.count) {
                    let patternWord = pattern.loadUnaligned(fromByteOffset: position, as: UInt64.self).littleEndian
                    let textWord = text.loadUnaligned(fromByteOffset: position, as: UInt64.self).littleEndian
                    if patternWord != textWord {
                        /// Masks the bytes within `countMax`. The first byte is in the lowest bits.
                        let comparedMask =
                            countMax - position < 8 ? (1 << UInt64(8 * (countMax - position))) - 1 : UInt64.max
                        /// Masks the pattern bytes that are `?` or part of a multi-byte character.
                        let nonASCIIMask = (((patternWord & highBits) >> 7) &* 0xFF) & comparedMask
                        // A `?` may match several bytes of the text, which shifts everything after it.
                        if nonASCIIMask != 0,
                            (patternWord ^ anyCharacterWord) & nonASCIIMask | textWord & highBits & comparedMask != 0
                        {
                            return position
                        }
                        if (patternWord ^ textWord) & ~nonASCIIMask & comparedMask != 0 { return nil }
                    }
                    position += 8
                }
                return min(position, countMax)
            }
        }
    }
}

extension Span<UInt8> {
    /// The offset of the next `*`, or the end.
    fileprivate func end(ofPartAt start: Int) -> Int { nextOffset(Wildcard.anySequence, from: start) }

    /// The offset of the next occurrence of `byte`, or the end.
    fileprivate func nextOffset(_ byte: UInt8, from start: Int) -> Int {
        var end = start
        while end < count, self[end] != byte { end += 1 }
        return end
    }
}
