internal import CommandLine
internal import Crypto
internal import Import
internal import JSON
internal import SecretReader

/// Where a copied member belongs. Its path does not say that: `a.b` may be one name, or a member of `a`.
struct MemberPlace {
    private let path: String
    /// The names from the root to the member. Nil if it moves to another parent, which only its path describes.
    private var names: [String]?
    /// How many of `names` must exist in the target, since a list's element cannot be created by itself.
    private var requiredDepth = 0

    /// A place for a value that was no member.
    init(_ path: String) { self.path = path }

    init(_ path: String, copiedFrom sourcePath: String, in source: [JSONMember]) {
        self.path = path
        var value = JSONValue.object(source)
        var sourceNames: [String] = []
        for position in value.descendant(at: sourcePath)?.positions ?? [] {
            let child = value.children[position]
            sourceNames.append(child.name)
            if value.kind == .array { requiredDepth = sourceNames.count }
            value = child.value
        }
        let prefix = sourceNames.dropLast().map { $0 + "." }.joined()
        let name = String(decoding: path.utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
        if path.utf8.starts(with: prefix.utf8), path == sourcePath || !name.contains(".") {
            names = sourceNames.dropLast() + [name]
        }
    }

    /// Returns the value that a copy would replace.
    func value(in target: SecretDocument) -> JSONValue? { existingMember(in: target)?.value }

    /// Whether the target has the member only with another nesting than the source's.
    func isNestedDifferently(in target: SecretDocument) -> Bool {
        names.map { target.follow($0).positions.count < $0.count } == true && target.value(at: path) != nil
    }

    /// Replaces the member, or adds it together with the objects around it.
    func setting(_ value: JSONValue, in target: SecretDocument) throws(CommandFailure) -> SecretBytes {
        if let member = existingMember(in: target) { return target.replacing(at: member.positions, with: value) }
        guard let names else { return try target.setting(path: path, to: value) }
        let (parent, positions) = target.follow(names)
        guard positions.count >= requiredDepth else {
            throw CommandFailure("is in a list, and the target has no element there; copy the whole list")
        }
        guard parent.kind == .object else {
            let parentPath = names[..<positions.count].joined(separator: ".").asOneLine
            throw CommandFailure("'\(parentPath)' is \(parent.typeName) in the target; copy all of it")
        }
        let nested = names[(positions.count + 1)...].reversed().reduce(value) {
            .object([JSONMember(name: $1, value: $0)])
        }
        return target.adding(JSONMember(name: names[positions.count], value: nested), toObjectAt: positions)
    }

    /// Falls back to the member that `secret get` reads, since a second one with that path would hide it or be hidden.
    private func existingMember(in target: SecretDocument) -> (value: JSONValue, positions: [Int])? {
        if let found = names.map(target.follow), found.positions.count == names?.count { return found }
        return JSONValue.object(target.members).descendant(at: path)
    }
}
