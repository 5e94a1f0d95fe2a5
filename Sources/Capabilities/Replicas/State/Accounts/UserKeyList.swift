import State

/// The access keys in a user's row, which `apply` edits as text so that the result does not depend on a JSON encoder.
///
/// Members are sorted, and no value in the list contains a quote or a bracket, so such a row always starts with
/// `{"accessKeys":[{"createdAt":1,"id":"…","isActive":true,"wrappedSecret":"…"}],`.
struct UserKeyList {
    struct Key {
        let id: String
        var isActive: Bool
        /// The key's JSON object without its closing brace, split at its quotes.
        fileprivate let tokens: [Substring]
        fileprivate let statusIndex: Int

        fileprivate init?(_ object: Substring) {
            tokens = object.drop { $0 == "," }.split(separator: "\"", omittingEmptySubsequences: false)
            guard let idIndex = tokens.dropLast(2).firstIndex(of: "id"),
                let nameIndex = tokens.dropLast().firstIndex(of: "isActive")
            else { return nil }
            id = String(tokens[idIndex + 2])
            statusIndex = nameIndex + 1
            isActive = tokens[statusIndex] == ":true,"
        }

        fileprivate var text: String {
            var tokens = tokens
            tokens[statusIndex] = ":\(isActive),"
            return tokens.joined(separator: "\"") + "}"
        }
    }

    /// The first key byte of user rows.
    static let rowKind: UInt8 = 2
    private static let start = #"{"accessKeys":["#

    var keys: [Key]
    /// The row's other members, and its closing brace.
    private let rest: ArraySlice<UInt8>

    /// Returns nil unless the row is that of a user with access keys.
    init?(_ row: ChangeIdentities.Row) {
        guard row.key.first == Self.rowKind, let content = row.content, content.starts(with: Self.start.utf8),
            let end = content.firstIndex(of: UInt8(ascii: "]"))
        else { return nil }
        let list = String(decoding: content[Self.start.utf8.count..<end], as: UTF8.self)
        let objects = list.split(separator: "}")
        keys = objects.compactMap(Key.init)
        guard keys.count == objects.count else { return nil }
        rest = content[end...].dropFirst("],".utf8.count)
    }

    /// The whole row. Like IAM, it omits an empty list.
    var content: [UInt8] {
        let head = keys.isEmpty ? "{" : Self.start + keys.map(\.text).joined(separator: ",") + "],"
        return Array(head.utf8) + rest
    }
}
