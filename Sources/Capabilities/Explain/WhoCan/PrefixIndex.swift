package import Identities

/// Finds the patterns that may match a name or overlap another pattern, without comparing all pairs. Each value is
/// stored under its pattern's literal prefix: the text before the first wildcard or variable.
package struct PrefixIndex<Value> {
    private let allValues: [Value]
    private let positionsByPrefix: [[UInt8]: [Int]]
    private let sortedPrefixes: [[UInt8]]
    private let prefixLengths: Set<Int>

    package init(entries: [(prefix: [UInt8], value: Value)] = []) {
        allValues = entries.map { $0.value }
        positionsByPrefix = Dictionary(grouping: entries.indices) { entries[$0].prefix }
        sortedPrefixes = positionsByPrefix.keys.sorted { $0.lexicographicallyPrecedes($1) }
        prefixLengths = Set(sortedPrefixes.map(\.count))
    }

    /// Returns the values under any prefix of the text, in the order of the entries.
    package func values(for text: String) -> [Value] {
        let bytes = Array(text.utf8)
        return stored(under: shorterPrefixes(of: bytes) + [bytes])
    }

    /// Returns the values under any prefix or extension of `prefix`, in the order of the entries.
    package func values(overlapping prefix: [UInt8]) -> [Value] {
        let longer = sortedPrefixes[firstPosition(notBefore: prefix)...].prefix { $0.starts(with: prefix) }
        return stored(under: shorterPrefixes(of: prefix) + Array(longer))
    }

    private func shorterPrefixes(of bytes: [UInt8]) -> [[UInt8]] {
        prefixLengths.filter { $0 < bytes.count }.map { Array(bytes[..<$0]) }
    }

    private func stored(under prefixes: [[UInt8]]) -> [Value] {
        let positions: [Int] = prefixes.flatMap { positionsByPrefix[$0] ?? [] }
        return positions.sorted().map { allValues[$0] }
    }

    private func firstPosition(notBefore prefix: [UInt8]) -> Int {
        var low = 0
        var high = sortedPrefixes.count
        while low < high {
            let middle = (low + high) / 2
            if sortedPrefixes[middle].lexicographicallyPrecedes(prefix) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension PrefixIndex where Value == AccessGrant {
    package init(grants: [AccessGrant]) { self.init(entries: grants.map { (prefix: $0.literalPrefix, value: $0) }) }
}

extension AccessGrant {
    /// The test of ``PrefixIndex/values(overlapping:)``, for one pair.
    package func mayOverlap(_ other: AccessGrant) -> Bool {
        zip(literalPrefix, other.literalPrefix).allSatisfy { $0 == $1 }
    }

    package var literalPrefix: [UInt8] { Array(pattern.utf8.prefix { !"*?$".utf8.contains($0) }) }
}
