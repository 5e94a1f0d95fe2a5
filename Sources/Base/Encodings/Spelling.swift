/// Suggests corrections for typos.
package enum Spelling {
    /// Returns the candidates with the smallest edit distance, sorted. Returns none if that distance exceeds three, or
    /// one edit per three characters (one edit is always allowed).
    package static func nearest(to typed: String, among candidates: some Sequence<String>) -> [String] {
        let editsMax = min(max(typed.utf8.count / 3, 1), 3)
        let distances = Set(candidates).filter { abs($0.utf8.count - typed.utf8.count) <= editsMax }.map {
            (text: $0, edits: distance(typed, $0))
        }
        guard let minDistance = distances.map(\.edits).min(), minDistance <= editsMax else { return [] }
        return distances.filter { $0.edits == minDistance }.map(\.text).sorted()
    }

    /// Returns the case-insensitive edit distance in bytes, counting insertions, deletions, substitutions and adjacent
    /// swaps.
    package static func distance(_ left: String, _ right: String) -> Int {
        let left = Array(left.lowercased().utf8)
        let right = Array(right.lowercased().utf8)
        var previousRow = [Int]()
        var row = Array(0...right.count)
        for i in left.indices {
            var nextRow = [i + 1]
            for j in right.indices {
                var edits = min(row[j] + (left[i] == right[j] ? 0 : 1), row[j + 1] + 1, nextRow[j] + 1)
                if i > 0, j > 0, left[i] == right[j - 1], left[i - 1] == right[j] {
                    edits = min(edits, previousRow[j - 1] + 1)
                }
                nextRow.append(edits)
            }
            previousRow = row
            row = nextRow
        }
        return row[right.count]
    }
}
