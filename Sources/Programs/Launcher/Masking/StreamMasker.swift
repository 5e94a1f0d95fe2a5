/// Replaces patterns in a stream of bytes with `***`. Matches that overlap share one mask.
///
/// The result does not depend on how the stream is split, because an end that may begin a pattern is held back. That
/// end is the text of the matcher's state, so it needs no buffer.
struct StreamMasker {
    private static let mask = Array("***".utf8)
    /// How much punctuation ``pause()`` releases: enough for the `: ` or `> ` that ends a prompt.
    private static let promptByteCountMax = 2
    /// From this length, the start of a pattern at the end of the stream counts as a value that was cut off.
    private static let truncatedByteCountMin = 8

    private let matcher: PatternMatcher
    private var state = PatternMatcher.root
    /// The number of bytes read. All positions count from the start of the stream.
    private var position = 0
    /// Everything before this position has been returned or masked. The rest is within the text of `state`.
    private var released = 0
    /// The end of the last match whose mask has been returned.
    private var maskedEnd = 0
    /// The matches that a longer one may still absorb, in order and disjoint.
    private var matches: ArraySlice<Range<Int>> = []

    init(_ matcher: PatternMatcher) { self.matcher = matcher }

    private var heldCount: Int { matcher.withText(of: state) { $0.count } }

    /// Reads the next part of the stream, and returns what is safe to write.
    mutating func read(_ chunk: UnsafeRawBufferPointer) -> [UInt8] {
        let previousState = state
        for byte in chunk {
            state = matcher.state(after: state, reading: byte)
            position += 1
            let length = matcher.matchLength(at: state)
            if length > 0 { addMatch(length: length) }
        }
        return release(upTo: position - heldCount, heldIn: previousState, chunk: chunk)
    }

    /// Returns the end of a prompt when the stream has paused. Letters and digits stay held, however long the pause.
    mutating func pause() -> [UInt8] {
        let isPromptEnd = matcher.withText(of: state) { text in
            text.count <= Self.promptByteCountMax && text.allSatisfy { " \n:?>$#%.)]".utf8.contains($0) }
        }
        return isPromptEnd ? release(upTo: position, heldIn: state) : []
    }

    /// Returns the rest at the end of the stream.
    mutating func finish() -> [UInt8] {
        if heldCount >= Self.truncatedByteCountMin { addMatch(length: heldCount) }
        return release(upTo: position, heldIn: state)
    }

    private mutating func addMatch(length: Int) {
        var start = position - length
        while let last = matches.last, last.upperBound > start {
            start = min(start, last.lowerBound)
            matches.remove(at: matches.endIndex - 1)
        }
        matches.append(start..<position)
    }

    /// - Parameter heldState: The state whose text precedes `chunk`.
    /// - Parameter chunk: The last bytes read.
    private mutating func release(
        upTo end: Int, heldIn heldState: PatternMatcher.State,
        chunk: UnsafeRawBufferPointer = .init(start: nil, count: 0)
    ) -> [UInt8] {
        var output: [UInt8] = []
        let chunkStart = position - chunk.count
        func copy(upTo end: Int) {
            guard end > released else { return }
            if released < chunkStart {
                matcher.withText(of: heldState) { output += $0.suffix(chunkStart - released).prefix(end - released) }
            }
            output += UnsafeRawBufferPointer(rebasing: chunk[max(released - chunkStart, 0)..<max(end - chunkStart, 0)])
            released = end
        }
        while let match = matches.first, match.lowerBound <= end {
            matches.removeFirst()
            copy(upTo: match.lowerBound)
            if match.lowerBound >= maskedEnd { output += Self.mask }
            maskedEnd = match.upperBound
            released = match.upperBound
        }
        copy(upTo: end)
        return output
    }
}
