/// Replaces patterns in a stream of bytes with `***`. Matches that overlap share one mask.
///
/// It searches the stream both in its canonical form and as it is, since the text before a value can make its start
/// look like an escape. The result does not depend on how the stream is split, because an end that may begin a pattern
/// is held back.
struct StreamMasker {
    private static let mask = Array("***".utf8)
    /// How much punctuation ``pause()`` releases: enough for the `: ` or `> ` that ends a prompt.
    private static let promptByteCountMax = 2

    private var literal: PatternSearch
    private var canonical: Unescaper<PatternSearch>
    /// What has been neither returned nor masked.
    private var held = HeldBytes()
    /// The end of the last match whose mask has been returned. All positions count from the start of the stream.
    private var maskedEnd = 0
    /// The matches that a longer one may still absorb, in order and disjoint.
    private var matches: ArraySlice<Range<Int>> = []

    init(_ matcher: PatternMatcher) {
        literal = PatternSearch(matcher)
        canonical = Unescaper(into: PatternSearch(matcher))
    }

    /// Reads the next part of the stream, and returns what is safe to write.
    mutating func read(_ chunk: UnsafeRawBufferPointer) -> [UInt8] {
        var position = held.end
        held.append(chunk)
        for byte in chunk {
            literal.append(byte, at: position..<position + 1)
            canonical.read(byte)
            position += 1
            if !literal.matches.isEmpty || !canonical.output.matches.isEmpty { collectMatches() }
        }
        let canonicalStart = canonical.output.pendingStart ?? canonical.pendingStart
        return release(upTo: min(literal.pendingStart ?? position, canonicalStart ?? position))
    }

    /// Returns the end of a prompt when the stream has paused. Letters and digits stay held, however long the pause.
    mutating func pause() -> [UInt8] {
        let isPromptEnd = held.count <= Self.promptByteCountMax && held.allSatisfy(" \n:?>$#%.)]\\&\"'".utf8.contains)
        return isPromptEnd ? release(upTo: held.end) : []
    }

    /// Returns the rest at the end of the stream.
    mutating func finish() -> [UInt8] {
        literal.finish()
        // The stream may have been cut off inside an escape, or may end with text that looks like the start of one.
        canonical.output.finish()
        canonical.flush()
        canonical.output.finish()
        collectMatches()
        return release(upTo: held.end)
    }

    private mutating func collectMatches() {
        while let match = literal.matches.popLast() ?? canonical.output.matches.popLast() { add(match) }
    }

    private mutating func add(_ match: Range<Int>) {
        // The canonical search lags behind by an incomplete escape, so a few later matches may be known already.
        var end = matches.endIndex
        while end > matches.startIndex, matches[end - 1].lowerBound >= match.upperBound { end -= 1 }
        var start = end
        var union = match
        while start > matches.startIndex, matches[start - 1].upperBound > match.lowerBound {
            start -= 1
            union = min(union.lowerBound, matches[start].lowerBound)..<max(union.upperBound, matches[start].upperBound)
        }
        matches.replaceSubrange(start..<end, with: CollectionOfOne(union))
    }

    private mutating func release(upTo end: Int) -> [UInt8] {
        var output: [UInt8] = []
        while let match = matches.first, match.lowerBound <= end {
            matches.removeFirst()
            held.remove(upTo: match.lowerBound) { output += $0 }
            if match.lowerBound >= maskedEnd { output += Self.mask }
            maskedEnd = max(maskedEnd, match.upperBound)
            held.remove(upTo: maskedEnd)
        }
        held.remove(upTo: end) { output += $0 }
        return output
    }
}
