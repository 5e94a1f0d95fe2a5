package import Crypto
internal import JSON
internal import ValueScanning

/// The members of a JSON object, or the secrets of a folder: variables among which a login may be spread.
package struct NamedValues: Sendable {
    package let names: [String]
    private let values: [String: SecretBytes]
    private let namesByKey: [String: String]

    /// Leaves empty values out, since an empty variable sets nothing.
    package init(_ entries: [(name: String, value: SecretBytes)]) {
        var seen: Set<String> = []
        let entries = entries.filter { $0.value.count > 0 && seen.insert($0.name).inserted }
        names = entries.map(\.name)
        values = Dictionary(uniqueKeysWithValues: entries)
        namesByKey = Dictionary(names.map { (Self.key(of: $0), $0) }) { first, _ in first }
    }

    /// Returns nil unless the value is a JSON object.
    package init?(membersOf value: SecretBytes) {
        guard case .object(let members)? = SecretObject(value.withoutByteOrderMark)?.json else { return nil }
        self.init(members.filter { $0.value.kind != .null }.map { ($0.name, $0.value.memberText) })
    }

    package subscript(name: String) -> SecretBytes? { values[name] }

    func name(withKey key: String) -> String? { namesByKey[key] }

    /// The last part of a name in lower case and without separators, so that `DB_HOST`, `db.host` and `dbHost` are alike.
    static func key(of name: String) -> String {
        let leaf = name.utf8.reversed().prefix { $0 != UInt8(ascii: "/") }.reversed()
        return String(decoding: leaf.filter { !$0.isAny(of: "_.-") }, as: UTF8.self).lowercased()
    }
}
