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
        let intersections = prefixes.compactMap {
            $0.starts(with: prefix) ? $0 : prefix.starts(with: $0) ? prefix : nil
        }
        for rangePrefix in intersections.map({ Array($0.prefix(StateKeys.hashedNamePrefixByteCount)) }).sorted(by: {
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
        let lastSegment = rest.suffix(suffixByteCount).split(
            separator: UInt8(ascii: "/"), omittingEmptySubsequences: false
        )
        .last
        return Array(rest[..<(lastSegment?.firstIndex(of: UInt8(ascii: "-")) ?? rest.endIndex)])
    }
}

extension StateStore {
    /// Returns the ranges of names that match `query` and on which the caller may have a permission.
    ///
    /// - Parameter allowedPrefixes: The prefixes of the resources that the caller's own policies may allow, from
    ///   ``CallerPolicies/allowedResourcePrefixes(of:)``. Secrets with a resource policy are added to them.
    func nameRanges(for query: NameQuery, allowedPrefixes: Set<[UInt8]>) throws -> NameRanges {
        let grantedPrefixes = allowedPrefixes.compactMap(NameRanges.namePrefix(ofNamesIn:))
        let prefixes =
            grantedPrefixes.contains(where: query.prefix.starts(with:))
            ? [[]] : grantedPrefixes + (try namesWithPolicies(matching: query))
        return NameRanges(
            query.names?.filter { prefixes.contains(where: $0.starts(with:)) }.map(\.self) ?? prefixes,
            under: query.prefix)
    }

    /// Returns the matching names of secrets that have a resource policy. Decrypts no record: policies are keyed by
    /// secret number, and the creation-order index has both the number and the name.
    private func namesWithPolicies(matching query: NameQuery) throws -> [[UInt8]] {
        func secretNumber(endingKey key: RawSpan) -> UInt64 {
            key.unsafeLoadUnaligned(fromByteOffset: key.byteCount - MemoryLayout<UInt64>.size, as: UInt64.self)
        }
        return try environment.read { txn in
            var secretNumbers: Set<UInt64> = []
            var names: [[UInt8]] = []
            try tables.policies.raw.forEach(in: txn) { key, _ in
                secretNumbers.insert(secretNumber(endingKey: key))
                return .continue
            }
            guard !secretNumbers.isEmpty else { return [] }
            let prefix = ListKey.prefix(account: query.account, order: .created)
            try tables.listing.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, value in
                guard secretNumbers.contains(secretNumber(endingKey: key)) else { return .continue }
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
