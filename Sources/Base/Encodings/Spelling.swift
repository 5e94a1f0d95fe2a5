/// Suggests corrections for typos.
package enum Spelling {
    /// Returns the candidates with the smallest edit distance, sorted. Returns none if that distance exceeds three, or
    /// one edit per three characters (one edit is always allowed).
    package static func nearest(to typed: String, among candidates: some Sequence<String>) -> [String] {
        let editsMax = min(max(typed.utf8.count / 3, 1), 3)
        let distances = Set(candidates).filter { abs($0.utf8.count - typed.utf8.count) <= editsMax }.map {
            (text: $0, edits: distance(typed, $0))
        }
        guard let least = distances.map(\.edits).min(), least <= editsMax else { return [] }
        return distances.filter { $0.edits == least }.map(\.text).sorted()
    }

    /// Returns the case-insensitive edit distance in bytes, counting insertions, deletions, substitutions and adjacent
    /// swaps.
    package static func distance(_ one: String, _ other: String) -> Int {
        let one = Array(one.lowercased().utf8)
        let other = Array(other.lowercased().utf8)
        var previousRow = [Int]()
        var row = Array(0...other.count)
        for i in one.indices {
            var next = [i + 1]
            for j in other.indices {
                var edits = min(row[j] + (one[i] == other[j] ? 0 : 1), row[j + 1] + 1, next[j] + 1)
                if i > 0, j > 0, one[i] == other[j - 1], one[i - 1] == other[j] {
                    edits = min(edits, previousRow[j - 1] + 1)
                }
                next.append(edits)
            }
            previousRow = row
            row = next
        }
        return row[other.count]
    }
}
