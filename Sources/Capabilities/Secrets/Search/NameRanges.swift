internal import ByteCodec
internal import LMDB
internal import State

/// The ranges of the name index in which a caller may have any permission. A search scans only these, so its cost
/// depends on what the caller may see.
struct NameRanges: Equatable, Sendable {
    private static let arnResourcePrefix = Array("secret:".utf8)
    /// A hyphen and six characters.
    private static let suffixByteCount = 7

    /// The key prefix of each range. Sorted, and none is a prefix of another.
    private(set) var prefixes: [[UInt8]] = []

    /// Covers the names that start both with `prefix` and with one of `prefixes`.
    init(_ prefixes: [[UInt8]], under prefix: [UInt8]) {
        let common = prefixes.compactMap { $0.starts(with: prefix) ? $0 : prefix.starts(with: $0) ? prefix : nil }
        for rangePrefix in common.map({ Array($0.prefix(StateKeys.hashedNamePrefixByteCount)) }).sorted(by: {
            $0.lexicographicallyPrecedes($1)
        }) {
            if let last = self.prefixes.last, rangePrefix.starts(with: last) { continue }
            self.prefixes.append(rangePrefix)
        }
    }

    /// Returns the prefix of the secret names whose ARN's last field starts with `literal`. Nil if no secret's ARN can
    /// match.
    static func namePrefix(ofNamesIn literal: [UInt8]) -> [UInt8]? {
        guard literal.starts(with: arnResourcePrefix) else { return arnResourcePrefix.starts(with: literal) ? [] : nil }
        let rest = literal.dropFirst(arnResourcePrefix.count)
        // A hyphen near the end may be the start of the ARN's suffix.
        let end = rest.suffix(suffixByteCount).split(separator: UInt8(ascii: "/"), omittingEmptySubsequences: false)
            .last
        return Array(rest[..<(end?.firstIndex(of: UInt8(ascii: "-")) ?? rest.endIndex)])
    }
}

extension StateStore {
    /// - Parameter reach: See ``CallerPolicies/allowedResourcePrefixes(of:)``.
    func nameRanges(for query: NameQuery, reach: Set<[UInt8]>) throws -> NameRanges {
        let granted = reach.compactMap(NameRanges.namePrefix(ofNamesIn:))
        let prefixes =
            granted.contains(where: query.prefix.starts(with:))
            ? [[]] : granted + (try namesWithPolicies(matching: query))
        return NameRanges(
            query.names?.filter { prefixes.contains(where: $0.starts(with:)) }.map(\.self) ?? prefixes,
            under: query.prefix)
    }

    /// Returns the matching names of secrets that have a resource policy. Decrypts no record: policies are keyed by
    /// secret number, and the creation-order index has both the number and the name.
    private func namesWithPolicies(matching query: NameQuery) throws -> [[UInt8]] {
        func number(endingKey key: RawSpan) -> UInt64 {
            key.unsafeLoadUnaligned(fromByteOffset: key.byteCount - MemoryLayout<UInt64>.size, as: UInt64.self)
        }
        return try environment.read { txn in
            var numbers: Set<UInt64> = []
            var names: [[UInt8]] = []
            try tables.policies.raw.forEach(in: txn) { key, _ in
                numbers.insert(number(endingKey: key))
                return .continue
            }
            guard !numbers.isEmpty else { return [] }
            let prefix = ListKey.prefix(account: query.account, order: .created)
            try tables.listing.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, value in
                guard numbers.contains(number(endingKey: key)) else { return .continue }
                ListKey.name(inValue: value).withUnsafeBytes { name in
                    if query.mayMatch(key: name) {
                        names.append(Array(name.prefix(StateKeys.hashedNamePrefixByteCount)))
                    }
                }
                return .continue
            }
            return names
        }
    }
}
