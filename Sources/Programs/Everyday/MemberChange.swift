internal import CommandLine
internal import Crypto
internal import Encodings
internal import JSON
internal import SecretReader

/// What `secret set NAME#member` does to a document, and what about that may be unintended.
struct MemberChange {
    /// Longer paths get no suggestion, since an edit distance takes quadratic time.
    private static let pathBytesMax = 128
    /// Shorter names are one edit apart by chance.
    private static let typoBytesMin = 4

    let value: JSONValue
    private let oldValue: JSONValue?
    private let path: String
    private let document: SecretDocument

    init(setting path: String, to input: SecretBytes, in document: SecretDocument) {
        value = document.typedValue(input, at: path)
        oldValue = document.value(at: path)
        self.path = path
        self.document = document
    }

    var isAddition: Bool { oldValue == nil }

    /// Each of these changes can be deliberate, so none is refused.
    var warning: String? {
        guard let oldValue else { return nearMissWarning }
        if oldValue.kind != value.kind {
            let advice = oldValue.kind == .bool ? ", which programs may take for true; a boolean is true or false" : ""
            return "'\(path)' was \(oldValue.typeName), and is now \(value.typeName)" + advice
        }
        let isEmptied = value.memberText.count == 0 && oldValue.memberText.count > 0
        return isEmptied ? "'\(path)' had a value, and is now empty" : nil
    }

    private var nearMissWarning: String? {
        let variable = VariableName.derived(from: path)
        if document.parent(ofNew: path) == nil,
            let twin = document.members.first(where: { VariableName.derived(from: $0.name) == variable })
        {
            return "'\(path)' is new, and '\(twin.name)' keeps its value; both map to \(variable ?? ""), so "
                + "'conclave run --secret' refuses this secret by default"
        }
        guard path.utf8.count <= Self.pathBytesMax else { return nil }
        return similarPath(in: .object(document.members), below: "").map {
            "'\(path)' is new, and the similar '\($0)' keeps its value"
        }
    }

    /// Finds a member whose path is spelled almost like the new one, or whose name is, if its parents were left out.
    private func similarPath(in container: JSONValue, below prefix: String) -> String? {
        let children = container.children.filter { prefix.utf8.count + $0.name.utf8.count <= Self.pathBytesMax }
        let typed = Self.folded(path)
        for child in children where !path.hasPrefix(prefix + child.name + ".") || child.value.kind != .object {
            let candidate = prefix + child.name
            if Self.folded(child.name) == typed || Self.isTypo(typed, of: Self.folded(candidate)) { return candidate }
        }
        for child in children {
            if let found = similarPath(in: child.value, below: prefix + child.name + ".") { return found }
        }
        return nil
    }

    private static func folded(_ name: String) -> String { name.lowercased().filter { $0.isLetter || $0.isNumber } }

    private static func isTypo(_ typed: String, of name: String) -> Bool {
        guard typed != name else { return true }
        guard name.utf8.count >= typoBytesMin, abs(typed.utf8.count - name.utf8.count) <= 1 else { return false }
        // Numbered names, like KEY1 and KEY2, are a series.
        return typed.filter(\.isLetter) != name.filter(\.isLetter) && Spelling.distance(typed, name) == 1
    }
}

extension JSONValue {
    var typeName: String {
        switch kind {
        case .null: "null"
        case .bool: "a boolean"
        case .number: "a number"
        case .string, .secret: "a string"
        case .array: "a list"
        case .object: "an object"
        }
    }
}
