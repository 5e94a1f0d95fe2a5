internal import CommandLine
internal import Crypto
internal import Encodings
internal import Import
internal import JSON
internal import SecretReader

/// What writing one member does to a document, and what about that may be unintended.
struct MemberChange {
    /// Longer paths get no suggestion, since an edit distance takes quadratic time.
    private static let pathBytesMax = 128
    /// Shorter names and words are one edit apart by chance.
    private static let typoBytesMin = 4
    /// With an `s`, these name their TLS form, so `HTTPS_PROXY` is no typo of `HTTP_PROXY`.
    private static let protocols = ["http", "ldap", "amqp", "imap", "smtp", "mqtt", "grpc"]

    let value: JSONValue
    private let oldValue: JSONValue?
    private let path: String
    private let document: SecretDocument

    init(setting path: String, to input: SecretBytes, in document: SecretDocument) {
        self.init(setting: path, to: document.typedValue(input, at: path), over: document.value(at: path), in: document)
    }

    init(setting path: String, to value: JSONValue, over oldValue: JSONValue?, in document: SecretDocument) {
        self.value = value
        self.oldValue = oldValue
        self.path = path
        self.document = document
    }

    var isAddition: Bool { oldValue == nil }

    /// The causes for ``Doubts`` about a value that the user has entered.
    ///
    /// - Parameter checksText: False if the user has asked for the exact bytes.
    func doubts(checksText: Bool) -> [String] {
        guard oldValue?.isIdentical(to: value) != true else { return [] }
        var causes = [nameDoubt, typeDoubt].compactMap { $0 }
        guard case .secret(let text) = value else { return causes }
        if text.count == 0 { causes.append("the value is empty, as from a variable that is not set; give a value") }
        return causes + (checksText ? ValueDoubt.all(for: text).map(\.cause) : [])
    }

    /// A null only holds a place, so it may become anything.
    var typeDoubt: String? {
        guard let oldValue, oldValue.kind != value.kind, oldValue.kind != .null else { return nil }
        let remedy = oldValue.kind == .bool ? "true or false" : "\(oldValue.typeName) in JSON"
        return "the member is \(oldValue.typeName), and would become \(value.typeName); give \(remedy)"
    }

    /// A new member whose name is almost that of an existing one is probably mistyped.
    var nameDoubt: String? {
        guard isAddition else { return nil }
        let variable = VariableName.derived(from: path)
        if let variable, document.parent(ofNew: path) == nil,
            let twin = document.members.first(where: { VariableName.derived(from: $0.name) == variable })
        {
            return "the member would be new, and '\(twin.name)' keeps its value; both map to \(variable), which "
                + "'conclave run --secret' refuses by default, so use the existing name"
        }
        guard path.utf8.count <= Self.pathBytesMax else { return nil }
        return similarPath(in: .object(document.members), below: "").map {
            "the member would be new, and the similar '\($0)' keeps its value; check the name"
        }
    }

    /// Finds a member whose path is spelled almost like the new one, or whose name is, if its parents were left out.
    private func similarPath(in container: JSONValue, below prefix: String) -> String? {
        let children = container.children.filter { prefix.utf8.count + $0.name.utf8.count <= Self.pathBytesMax }
        let typed = Self.folded(path)
        for child in children where !path.hasPrefix(prefix + child.name + ".") || child.value.kind != .object {
            let candidate = prefix + child.name
            if Self.folded(child.name) == typed || Self.isTypo(path, of: candidate) { return candidate }
        }
        for child in children {
            if let found = similarPath(in: child.value, below: prefix + child.name + ".") { return found }
        }
        return nil
    }

    private static func folded(_ name: String) -> String { name.lowercased().filter { $0.isLetter || $0.isNumber } }

    private static func isTypo(_ typedPath: String, of path: String) -> Bool {
        let (typed, name) = (folded(typedPath), folded(path))
        guard typed != name else { return true }
        guard name.utf8.count >= typoBytesMin, abs(typed.utf8.count - name.utf8.count) <= 1 else { return false }
        // Numbered names, like KEY1 and KEY2, are a series.
        guard typed.filter(\.isLetter) != name.filter(\.isLetter), Spelling.distance(typed, name) == 1 else {
            return false
        }
        // API_KEY and APP_KEY differ only in a short word.
        let (typedWords, words) = (Self.words(of: typedPath), Self.words(of: path))
        return typedWords.count != words.count
            || zip(typedWords, words).contains {
                withoutTLS($0) != withoutTLS($1) && max($0.utf8.count, $1.utf8.count) >= typoBytesMin
            }
    }

    private static func withoutTLS(_ word: String) -> String { protocols.first { $0 + "s" == word } ?? word }

    /// Splits at punctuation, and before a capital letter that follows a small one.
    private static func words(of path: String) -> [String] {
        let spaced = zip(" " + path, path).map { $0.isLowercase && $1.isUppercase ? " \($1)" : "\($1)" }.joined()
        return spaced.lowercased().split { !$0.isLetter && !$0.isNumber }.map(String.init)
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
