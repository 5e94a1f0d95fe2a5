/// Texts in order, among which one search finds all that another text begins with.
///
/// They lie side by side in one array, so that a search touches little memory.
struct PrefixTable: Sendable {
    private struct Entry: Sendable {
        let start: Int32
        let end: Int32
        /// The longest other text of the section that this one begins with.
        let parent: Int32?
    }

    private var bytes: [UInt8] = []
    private var entries: [Entry] = []

    /// Adds a section: its texts are looked for apart from all others.
    ///
    /// - Parameter texts: Without repetition, in the order of their bytes.
    /// - Returns: The numbers that the texts have from now on.
    mutating func append(_ texts: [[UInt8]]) -> Range<Int> {
        let first = entries.count
        var parents: [Int] = []
        for text in texts {
            while let last = parents.last, !text.starts(with: bytes[range(last)]) { parents.removeLast() }
            entries.append(Entry(start: Int32(bytes.count), end: Int32(bytes.count + text.count), parent: parents.last.map { Int32($0) }))
            bytes += text
            parents.append(entries.count - 1)
        }
        return first..<entries.count
    }

    /// The number of the longest text in `section` that `text` begins with.
    func longestPrefix(of text: Span<UInt8>, in section: Range<Int>) -> Int? {
        let bytes = bytes.span
        // The first that sorts behind `text`.
        var (low, high) = (section.lowerBound, section.upperBound)
        while low < high {
            let middle = (low + high) / 2
            if text.isOrdered(before: bytes.extracting(range(middle))) { high = middle } else { low = middle + 1 }
        }
        // All that `text` begins with are the one in front of that, or among its parents.
        var candidate = low > section.lowerBound ? low - 1 : nil
        while let number = candidate, !text.begins(with: bytes.extracting(range(number))) { candidate = nextShorter(than: number) }
        return candidate
    }

    /// The next shorter text that begins text number `number`, and so whatever that one begins.
    func nextShorter(than number: Int) -> Int? { entries[number].parent.map { Int($0) } }

    private func range(_ number: Int) -> Range<Int> { Int(entries[number].start)..<Int(entries[number].end) }
}
