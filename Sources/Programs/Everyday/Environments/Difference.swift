internal import AWSClient
internal import Crypto
internal import Import
internal import JSON
internal import SecretReader

/// How one secret or member compares between two sides.
struct Difference {
    enum Result: String, Encodable, CaseIterable { case missing, different, equal, unreadable }
    enum Side: String, Encodable { case from, to }

    private static let parentPathLengthMax = 128

    /// The member's path; nil for the whole value.
    var member: String?
    let result: Result
    /// The side on which it is missing or unreadable.
    var side: Side?
    var reason: String?
    var from: FetchedSecretValue?
    var to: FetchedSecretValue?

    /// Compares two values. If both are JSON objects and differ, the result has an entry for each member.
    static func between(_ from: FetchedVersion, _ to: FetchedVersion) -> [Difference] {
        guard !from.value.isEquivalent(to: to.value), let fromDocument = try? SecretDocument(from),
            let toDocument = try? SecretDocument(to)
        else { return [between(from.value, to.value)] }
        return between(fromDocument.members, toDocument.members, below: "")
    }

    /// - Parameters: At most one is nil.
    static func between(_ from: FetchedSecretValue?, _ to: FetchedSecretValue?) -> Difference {
        guard let from, let to else {
            return Difference(result: .missing, side: from == nil ? .from : .to, from: from, to: to)
        }
        if from != to, from.isEquivalent(to: to) {
            return Difference(result: .equal, reason: "apart from formatting or the order of members")
        }
        return Difference(
            result: from == to ? .equal : .different,
            reason: from.isText == to.isText ? nil : "one is binary, and the other text", from: from, to: to)
    }

    /// Compares one member as a whole. At most one side is nil.
    static func ofMember(_ path: String, _ from: JSONValue?, _ to: JSONValue?) -> Difference {
        let (fromText, toText) = (from?.asValue, to?.asValue)
        guard let from, let to else {
            return Difference(
                member: path, result: .missing, side: from == nil ? .from : .to, from: fromText, to: toText)
        }
        return Difference(
            member: path, result: from.isEquivalent(to: to) ? .equal : .different,
            reason: fromText == toText && from.kind != to.kind ? "only one is a string" : nil, from: fromText,
            to: toText)
    }

    /// Returns how the paths of an object's members begin in a report. A long path is cut, since each member repeats it.
    static func prefix(below path: String) -> String {
        let start = String(path.unicodeScalars.prefix(parentPathLengthMax))
        return start + (start.utf8.count < path.utf8.count ? "…." : ".")
    }

    /// Descends into objects. Lists are compared as a whole.
    private static func between(_ from: [JSONMember], _ to: [JSONMember], below prefix: String) -> [Difference] {
        let (fromValues, toValues) = (from.valuesByName, to.valuesByName)
        let names = Set(fromValues.keys).union(toValues.keys).sorted { $0.lexicographicallyPrecedes($1) }
        return names.flatMap { name -> [Difference] in
            let path = prefix + String(decoding: name, as: UTF8.self)
            let (from, to) = (fromValues[name], toValues[name])
            if case .object(let from)? = from, case .object(let to)? = to, !from.isEmpty || !to.isEmpty {
                return between(from, to, below: Self.prefix(below: path))
            }
            return [ofMember(path, from, to)]
        }
    }
}

extension JSONValue {
    /// The member as `secret get` and `run` deliver it.
    var asValue: FetchedSecretValue { FetchedSecretValue(isText: true, bytes: memberText) }

    func isIdentical(to other: JSONValue) -> Bool { kind == other.kind && asValue == other.asValue }
}

extension [JSONMember] {
    /// Replaces members in place, and appends the new ones.
    func setting(_ changes: [JSONMember]) -> [JSONMember] {
        let (oldValues, newValues) = (valuesByName, changes.valuesByName)
        return map { JSONMember(name: $0.name, value: newValues[[UInt8]($0.name.utf8)] ?? $0.value) }
            + changes.filter { oldValues[[UInt8]($0.name.utf8)] == nil }
    }
}
