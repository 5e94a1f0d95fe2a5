package import LMDB

/// A table whose keys list the resources of one kind in name order, for a `NameScan`.
///
/// A key is the account's prefix followed by the name. A long name is truncated and followed by its hash.
package protocol NameIndex: Sendable {
    associatedtype Record: Sendable

    static var itemKind: ItemSelector.Kind { get }
    static var table: TableDescription { get }
    /// How many leading bytes of a truncated name its key keeps.
    static var truncatedNameByteCount: Int { get }
    /// Only a slash among this many leading bytes of a key makes a folder.
    static var folderBytesMax: Int { get }
    /// The budget of one step, which amounts to a few milliseconds, and the cost of a record. Visiting a key costs 1.
    static var costs: (stepMax: Int, record: Int) { get }

    static func keyPrefix(of account: AccountID) -> [UInt8]
    /// - Parameter key: A key without the account's prefix.
    static func isTruncated(_ key: UnsafeRawBufferPointer) -> Bool
    /// Returns the prefixes of the names on which the caller may have a permission.
    ///
    /// - Parameter allowedPrefixes: The caller's `CallerPolicies.allowedResourcePrefixes(of:)`.
    static func namePrefixes(within allowedPrefixes: Set<[UInt8]>, for query: NameQuery, in store: StateStore) throws
        -> [[UInt8]]

    /// Decrypts the record of a row. Returns nil, without decrypting, if the search leaves the row out.
    func record(at key: RawSpan, value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> Record?
    /// Adds what other tables hold about a record that the page lists.
    static func complete(_ record: inout Record, in store: StateStore, _ txn: borrowing ReadTransaction) throws
    static func name(of record: Record) -> String
    /// The approximate memory that the record uses.
    static func byteCount(of record: Record) -> Int
}

extension NameIndex {
    /// Returns the key ranges that cover the names that start both with `prefix` and with one of `prefixes`.
    ///
    /// - Returns: The prefix of each range, without the account's. Sorted, and none is a prefix of another.
    package static func ranges(_ prefixes: [[UInt8]], under prefix: [UInt8]) -> [[UInt8]] {
        prefixes.compactMap { $0.starts(with: prefix) ? $0 : prefix.starts(with: $0) ? prefix : nil }
            .map { Array($0.prefix(truncatedNameByteCount)) }
            .sorted { $0.lexicographicallyPrecedes($1) }
            .reduce(into: []) { ranges, range in
                if ranges.last.map(range.starts(with:)) != true { ranges.append(range) }
            }
    }

    /// Whether the row with this key could match, and so is worth decrypting.
    package static func mayMatch(_ key: UnsafeRawBufferPointer, _ query: NameQuery) -> Bool {
        isTruncated(key) ? key.starts(with: query.prefix.prefix(truncatedNameByteCount)) : query.matches(key)
    }
}
