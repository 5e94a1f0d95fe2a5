internal import ValueScanning

/// Follows one reading of a stream through a ``PatternMatcher``, and reports matches as positions in the stream.
struct PatternSearch: UnescapedOutput {
    /// The matches that the caller has not yet removed, in the order of their ends.
    var matches: [Range<Int>] = []

    private let matcher: PatternMatcher
    private var state = PatternMatcher.root
    /// A ring with the position at which each recent byte starts. Its size is a power of two.
    private var starts: [Int]
    private var byteCount = 0
    private var end = 0
    /// Bit `n` is set if a word may start at the `n`th last byte, counted from 1.
    private var wordStarts: UInt8 = 0
    private var isInWord = false
    /// A terminal's control sequence, such as a colour, ends in a letter that belongs to no word.
    private var isInControlSequence = false

    init(_ matcher: PatternMatcher) {
        self.matcher = matcher
        starts = Array(repeating: 0, count: 1 << (Int.bitWidth - matcher.depthMax.leadingZeroBitCount))
    }

    /// The position from which the stream may still become a match.
    var pendingStart: Int? { state == PatternMatcher.root ? nil : start(ofLast: Int(matcher[state].depth)) }

    mutating func append(_ byte: UInt8, at range: Range<Int>) {
        let isLetter = (byte | 0x20).isLowercase
        let isWordByte = isLetter || byte.isDigit || byte == UInt8(ascii: "_")
        let isBoundary = !isInWord || !isWordByte || range.lowerBound > end
        if isBoundary { endWord() }
        wordStarts = (wordStarts | (isBoundary ? 1 : 0)) &<< 1
        isInWord = isWordByte && !isInControlSequence
        isInControlSequence = byte == 0x1B || isInControlSequence && !isLetter
        end = range.upperBound

        state = matcher.state(after: state, reading: byte)
        guard state != PatternMatcher.root else { return }
        starts[byteCount & (starts.count - 1)] = range.lowerBound
        byteCount += 1
        if matcher[state].matchLength > 0 { addMatch(length: Int(matcher[state].matchLength)) }
    }

    /// Ends the stream. A long beginning of a pattern counts as a value that was cut off.
    mutating func finish() {
        endWord()
        if matcher[state].depth > PatternMatcher.wordByteCountMax { addMatch(length: Int(matcher[state].depth)) }
    }

    private mutating func endWord() {
        let lengths = matcher[state].wordLengths & wordStarts
        if lengths != 0 { addMatch(length: PatternMatcher.wordByteCountMax - lengths.leadingZeroBitCount) }
    }

    private mutating func addMatch(length: Int) { matches.append(start(ofLast: length)..<end) }

    private func start(ofLast count: Int) -> Int { starts[(byteCount - count) & (starts.count - 1)] }
}
