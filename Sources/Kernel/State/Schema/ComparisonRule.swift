internal import ByteCodec
package import LMDB

/// What one row says about values and access. Two states differ where their summaries do, so a summary omits whatever
/// reads and key rotations rewrite. It never holds a secret value.
package struct RowSummary: Equatable, Sendable {
    /// Identifies a value in every region. A value is immutable, and its encryption is bound to its creation time.
    package struct Version: Hashable, Sendable {
        package let id: String
        package let createdAt: Timestamp

        package init(id: String, createdAt: Timestamp) {
            self.id = id
            self.createdAt = createdAt
        }
    }

    /// The kind of subject, such as `secret` or `user`.
    package var type: String
    package var name: String
    /// The ARN of the resource that the subject belongs to.
    package var owner: String?
    /// Differs between a deleted subject and a later one of the same name.
    package var uniqueID: String
    /// The settings by their display names. The bytes are only compared, never shown.
    package var attributes: [String: [UInt8]]
    /// A secret's labelled versions, or a parameter's current one.
    package var liveVersions: [Version] = []
    /// All versions, oldest first. Empty unless the caller has asked for them.
    package var history: [Version] = []
    /// Whether each access key is active, by its ID.
    package var accessKeys: [String: Bool] = [:]

    package init(type: String, name: String, uniqueID: String = "", attributes: [String: [UInt8]] = [:]) {
        self.type = type
        self.name = name
        self.uniqueID = uniqueID
        self.attributes = attributes
    }

    /// Sets an attribute that consists of texts in any order.
    package mutating func set(_ attribute: String, to texts: [String]) {
        // No UTF-8 text contains the separator.
        let sorted = texts.map { Array($0.utf8) + [0xFF] }.sorted { $0.lexicographicallyPrecedes($1) }
        attributes[attribute] = texts.isEmpty ? nil : sorted.reduce(into: [], +=)
    }

    package mutating func setTags(_ tags: [Tag]) {
        set("tags", to: tags.map { "\($0.key.rawValue.utf8.count) \($0.key.rawValue)\($0.value)" })
    }
}

/// Says how the rows of a table that have one key prefix are compared between two states. A changed row that no rule
/// matches is listed as a possible widening of access.
package struct ComparisonRule: Sendable {
    /// - Parameter content: The decrypted row; nil in a state that lacks it.
    /// - Returns: Nil if there is nothing to compare.
    package typealias Summarize =
        @Sendable (_ key: [UInt8], _ content: [UInt8]?, StateStore, borrowing ReadTransaction) throws -> RowSummary?

    package let table: String
    package let keyPrefix: [UInt8]
    /// Nil if the rows are exempt.
    package let summarize: Summarize?

    package init(_ table: String, prefix: some Sequence<UInt8> = [UInt8](), summarize: Summarize?) {
        self.table = table
        keyPrefix = Array(prefix)
        self.summarize = summarize
    }

    /// Summarizes rows that need no other rows.
    package static func decoding(
        _ table: String, prefix: some Sequence<UInt8> = [UInt8](),
        _ summarize: @escaping @Sendable (_ key: [UInt8], _ content: [UInt8], StateStore) throws -> RowSummary?
    ) -> Self {
        Self(table, prefix: prefix) { key, content, store, _ in try content.flatMap { try summarize(key, $0, store) } }
    }

    /// Compares a single row byte for byte.
    package static func setting(_ name: String, in table: String, key: some Sequence<UInt8>) -> Self {
        decoding(table, prefix: key) { _, content, _ in
            RowSummary(type: "setting", name: name, attributes: ["settings": content])
        }
    }

    /// - Parameter reason: Documents why reverting the rows loses no value and widens no access unnoticed.
    package static func exempt(_ table: String, prefix: some Sequence<UInt8> = [UInt8](), because reason: StaticString)
        -> Self
    {
        Self(table, prefix: prefix, summarize: nil)
    }
}

/// The same rules, for the table and prefix that a row type declares.
extension ComparisonRule {
    package static func decoding<Row: StateRow>(
        _: Row.Type, _ summarize: @escaping @Sendable (RowKey<Row>, Row, StateStore) throws -> RowSummary?
    ) -> Self {
        decoding(Row.table.name, prefix: Row.prefix) { key, content, store in
            try summarize(RowKey(stored: key), Row(decoding: content.span.bytes), store)
        }
    }

    package static func setting(_ name: String, _ row: any SingleRow.Type) -> Self {
        setting(name, in: row.table.name, key: row.prefix)
    }

    package static func exempt(_ row: any StateRow.Type, because reason: StaticString) -> Self {
        exempt(row.table.name, prefix: row.prefix, because: reason)
    }
}
