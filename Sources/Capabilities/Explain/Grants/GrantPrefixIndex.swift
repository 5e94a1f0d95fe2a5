internal import Identities

/// Finds the grants whose patterns may overlap another, without comparing all pairs. Two patterns can overlap only if
/// the text before the first wildcard or variable of one is a prefix of the other's.
struct GrantPrefixIndex {
    private let grants: [AccessGrant]
    private let positionsByPrefix: [ArraySlice<UInt8>: [Int]]
    private let sortedPrefixes: [ArraySlice<UInt8>]
    private let prefixLengths: Set<Int>

    init(_ grants: [AccessGrant]) {
        self.grants = grants
        positionsByPrefix = Dictionary(grouping: grants.indices) { grants[$0].literalPrefix }
        sortedPrefixes = positionsByPrefix.keys.sorted { $0.lexicographicallyPrecedes($1) }
        prefixLengths = Set(sortedPrefixes.map(\.count))
    }

    /// Keeps the order of the grants.
    func candidates(for grant: AccessGrant) -> [AccessGrant] {
        let prefix = grant.literalPrefix
        let shorter = prefixLengths.filter { $0 < prefix.count }.map { prefix.prefix($0) }
        let longer = sortedPrefixes[firstPosition(notBefore: prefix)...].prefix { $0.starts(with: prefix) }
        return (shorter + longer).flatMap { positionsByPrefix[$0] ?? [] }.sorted().map { grants[$0] }
    }

    private func firstPosition(notBefore prefix: ArraySlice<UInt8>) -> Int {
        var low = 0
        var high = sortedPrefixes.count
        while low < high {
            let middle = (low + high) / 2
            if sortedPrefixes[middle].lexicographicallyPrecedes(prefix) { low = middle + 1 } else { high = middle }
        }
        return low
    }
}

extension AccessGrant {
    /// The test of ``GrantPrefixIndex``, for one pair.
    func mayOverlap(_ other: AccessGrant) -> Bool { zip(literalPrefix, other.literalPrefix).allSatisfy { $0 == $1 } }

    fileprivate var literalPrefix: ArraySlice<UInt8> {
        Array(pattern.utf8).prefix { $0 != UInt8(ascii: "*") && $0 != UInt8(ascii: "?") && $0 != UInt8(ascii: "$") }
    }
}
