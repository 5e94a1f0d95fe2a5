/// A sorted table of byte strings, in which one binary search finds all entries that are prefixes of a given string.
///
/// The strings are stored contiguously, so that a search touches little memory.
struct PrefixTable: Sendable {
    private struct Entry: Sendable {
        let start: Int32
        let end: Int32
        /// The longest other entry in the section that is a prefix of this one.
        let parent: Int32?
    }

    private var bytes: [UInt8] = []
    private var entries: [Entry] = []

    /// Adds a section, which is searched independently of all others.
    ///
    /// - Parameter texts: Unique, and sorted by bytes.
    /// - Returns: The indices assigned to the texts.
    mutating func append(_ texts: [[UInt8]]) -> Range<Int> {
        let sectionStart = entries.count
        var parents: [Int] = []
        for text in texts {
            while let last = parents.last, !text.starts(with: bytes[byteRange(last)]) { parents.removeLast() }
            entries.append(
                Entry(
                    start: Int32(bytes.count), end: Int32(bytes.count + text.count),
                    parent: parents.last.map { Int32($0) }))
            bytes += text
            parents.append(entries.count - 1)
        }
        return sectionStart..<entries.count
    }

    /// Returns the index of the longest entry in `section` that is a prefix of `text`.
    func longestPrefix(of text: Span<UInt8>, in section: Range<Int>) -> Int? {
        let bytes = bytes.span
        // Find the first entry that sorts after `text`.
        var low = section.lowerBound
        var high = section.upperBound
        while low < high {
            let middle = (low + high) / 2
            if text.isOrdered(before: bytes.extracting(byteRange(middle))) { high = middle } else { low = middle + 1 }
        }
        // Every prefix of `text` is either the preceding entry or one of its ancestors.
        var candidate = low > section.lowerBound ? low - 1 : nil
        while let index = candidate, !text.begins(with: bytes.extracting(byteRange(index))) {
            candidate = nextShorterPrefix(than: index)
        }
        return candidate
    }

    /// Returns the longest entry that is a proper prefix of the entry at `index`, and hence of any string that starts
    /// with that entry.
    func nextShorterPrefix(than index: Int) -> Int? { entries[index].parent.map { Int($0) } }

    private func byteRange(_ index: Int) -> Range<Int> { Int(entries[index].start)..<Int(entries[index].end) }
}
