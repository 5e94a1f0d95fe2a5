package import ByteCodec

/// A type of row in the replicated state. It builds its keys with ``makeKey(_:)``, and is listed in its capability's
/// ``StateDescription``. Rows are sealed if their table is; keys never are.
package protocol StateRow: ByteCodable, Sendable {
    static var table: TableDescription { get }

    /// The first bytes of every key, which keep the row types of a table apart. Empty if the table has only this type.
    /// A prefix is stored, so it never changes and is never reused.
    static var prefix: [UInt8] { get }

    /// The prefixes that no other type may use. Defaults to ``prefix``; a type that shares that lists longer ones, and
    /// must not scan ``all``. Empty for a type whose keys extend those of another, so that both are deleted together.
    static var ownPrefixes: [[UInt8]] { get }
}

extension StateRow {
    package static var prefix: [UInt8] { [] }
    package static var ownPrefixes: [[UInt8]] { [prefix] }

    /// The key prefix that selects every row of this type.
    package static var all: RowKey<Self> { RowKey(stored: prefix) }

    /// - Parameter writeSuffix: Writes what follows the type's prefix.
    package static func makeKey(_ writeSuffix: (inout [UInt8]) -> Void) -> RowKey<Self> {
        var bytes = [UInt8](capacity: 64)
        bytes += prefix
        writeSuffix(&bytes)
        return RowKey(stored: bytes)
    }
}

/// A row that exists at most once. Its prefix is its whole key.
package protocol SingleRow: StateRow {}

extension SingleRow {
    package static var key: RowKey<Self> { all }
}

/// The key of a row or, for a scan, the first part of one.
package struct RowKey<Row: StateRow>: Hashable, Sendable {
    package let bytes: [UInt8]

    /// - Parameter bytes: A key as the table stores it, with the type's prefix.
    package init(stored bytes: [UInt8]) { self.bytes = bytes }

    /// The bytes after the type's prefix.
    package var suffix: ArraySlice<UInt8> { bytes.dropFirst(Row.prefix.count) }
}
