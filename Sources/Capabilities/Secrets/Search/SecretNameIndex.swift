internal import ByteCodec
package import LMDB
package import State

/// The part of the listing table that orders secrets by name.
package struct SecretNameIndex: NameIndex {
    package static let itemKind = ItemSelector.Kind.secret
    package static let table = TableDescription.listing
    package static let truncatedNameByteCount = StateKeys.hashedNamePrefixByteCount
    /// A folder must fit in the unhashed part of every key, because only then are the keys of its secrets contiguous.
    package static let folderBytesMax = truncatedNameByteCount
    package static let costs = (stepMax: 64_000, record: 64)
    private static let arnResourcePrefix = Array("secret:".utf8)
    /// A hyphen and six characters.
    private static let suffixByteCount = 7

    /// Whether secrets that are scheduled for deletion are found.
    private let includesScheduled: Bool

    package init(includesScheduled: Bool) { self.includesScheduled = includesScheduled }

    package static func keyPrefix(of account: AccountID) -> [UInt8] {
        ListKey.prefix(account: account, order: .name).array
    }

    package static func isTruncated(_ key: UnsafeRawBufferPointer) -> Bool { StateKeys.isHashed(name: key) }

    /// Includes the secrets that have a resource policy, since it may allow what the caller's own policies do not.
    package static func namePrefixes(within allowedPrefixes: Set<[UInt8]>, for query: NameQuery, in store: StateStore)
        throws -> [[UInt8]]
    {
        let grantedPrefixes = allowedPrefixes.compactMap(namePrefix(ofNamesIn:))
        return grantedPrefixes.contains(where: query.prefix.starts(with:))
            ? [[]] : grantedPrefixes + (try store.secrets.namesWithPolicies(matching: query))
    }

    package func record(at _: RawSpan, value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> SecretRecord?
    {
        guard let entry = ListKey.decode(value: value) else {
            throw StoreError.corrupted(table: store.tables.listing.name)
        }
        guard includesScheduled || !entry.isScheduled else { return nil }
        guard let record = try store.secrets.record(row: entry.secret, in: txn) else {
            throw StoreError.corrupted(table: store.tables.listing.name)
        }
        return record
    }

    package static func complete(_ record: inout SecretRecord, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws
    {
        for observer in store.secrets.observers {
            try observer.attachVisibleState(&record, isListed: true, in: store, txn)
        }
    }

    package static func name(of record: SecretRecord) -> String { record.name.rawValue }

    package static func byteCount(of record: SecretRecord) -> Int {
        (record.tags ?? []).reduce(4_096) { $0 + $1.key.rawValue.utf8.count + $1.value.utf8.count }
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

extension SecretQueries {
    /// Returns the matching names of secrets that have a resource policy. Decrypts no record: policies are keyed by
    /// secret number, and the creation-order index has both the number and the name.
    fileprivate func namesWithPolicies(matching query: NameQuery) throws -> [[UInt8]] {
        func secretNumber(endingKey key: RawSpan) -> UInt64 {
            key.unsafeLoadUnaligned(fromByteOffset: key.byteCount - MemoryLayout<UInt64>.size, as: UInt64.self)
        }
        return try store.environment.read { txn in
            var secretNumbers: Set<UInt64> = []
            var names: [[UInt8]] = []
            try store.tables.policies.raw.forEach(in: txn) { key, _ in
                secretNumbers.insert(secretNumber(endingKey: key))
                return .continue
            }
            guard !secretNumbers.isEmpty else { return [] }
            let prefix = ListKey.prefix(account: query.account, order: .created)
            try store.tables.listing.raw.forEach(prefix: prefix.span.bytes, in: txn) { key, value in
                guard secretNumbers.contains(secretNumber(endingKey: key)) else { return .continue }
                ListKey.name(inValue: value).withUnsafeBytes { name in
                    if SecretNameIndex.mayMatch(name, query) {
                        names.append(Array(name.prefix(StateKeys.hashedNamePrefixByteCount)))
                    }
                }
                return .continue
            }
            return names
        }
    }
}
