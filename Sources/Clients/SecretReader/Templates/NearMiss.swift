internal import AgentConfig
internal import Encodings

/// Text in double braces that looks like a reference to a secret but is no placeholder. Copied unchanged, it may become a
/// program's password. It may also be meant for a tool that reads the result.
///
/// Expressions of other template languages, such as `{{ secret | quote }}` or `{{ secrets.TOKEN }}`, do not match.
enum NearMiss {
    case misspelledPlaceholder
    /// A placeholder or reference with the named character in it, such as a no-break space.
    case invisibleCharacter(String)
    /// A reference in the syntax of the named tool.
    case foreignReference(tool: String)
    /// A field like `.VERSION`. It may be Doppler's, but is ordinary in other Go templates, so only `--strict` refuses it.
    case upperCaseField

    private static let keywords: Set = [
        "secret", "secrets", "secretsmanager", "secretmanager", "secrets-manager", "secret-manager", "secrets_manager",
        "aws-secretsmanager", "ssm", "ssm-secure",
    ]
    private static let referencePrefixes = [
        ("op://", "1Password"), ("vault:", "Vault"), ("ref+", "vals"), ("keeper://", "Keeper"),
    ]
    /// The functions of Go templates that read secrets in the agents of Vault and Infisical.
    private static let foreignFunctions = [
        "secret": "Vault or Infisical", "secrets": "Vault", "pkicert": "Vault", "listsecrets": "Infisical",
        "getsecretbyname": "Infisical",
    ]

    /// Doppler's own functions, and the words by which a field names a secret.
    private static let dopplerWords = ["tojson", "fromjson", "PASSWORD", "SECRET", "TOKEN", "_KEY"]

    /// - Parameter afterBraces: The rest of the template after `{{`.
    init?(_ afterBraces: ArraySlice<UInt8>) {
        // Go, Jinja and Handlebars mark the trimming of white space with these characters.
        let content = afterBraces.drop { $0.isWhitespace || $0.isOne(of: "-~+") }.prefix { !$0.isOne(of: "{}") }
        if let character = Self.invisibleCharacter(inReference: content) {
            self = .invisibleCharacter(character)
        } else if Self.isMisspelledPlaceholder(content) {
            self = .misspelledPlaceholder
        } else if let tool = Self.tool(withPrefixOf: content) ?? Self.tool(withFunctionIn: content) {
            self = .foreignReference(tool: tool)
        } else if content.starts(with: ".Data.data.".utf8) {
            self = .foreignReference(tool: "Vault")
        } else if Self.hasUpperCaseField(content) {
            let isDoppler = Self.dopplerWords.contains { content.contains($0.utf8) }
            self = isDoppler ? .foreignReference(tool: "Doppler") : .upperCaseField
        } else {
            return nil
        }
    }

    var reason: String {
        let cause =
            switch self {
            case .misspelledPlaceholder: "this resembles a placeholder, but is none"
            case .invisibleCharacter(let character): "this resembles a placeholder, but has \(character)"
            case .foreignReference(let tool): "this is a reference of \(tool), which Conclave does not fill in"
            case .upperCaseField: "this may be a reference of Doppler, which Conclave does not fill in"
            }
        return
            "\(cause); write {{secret:NAME#member}} or {{ssm:NAME}}, or put a backslash after the {{ to keep it as text"
    }

    private static func invisibleCharacter(inReference content: ArraySlice<UInt8>) -> String? {
        let text = String(decoding: content, as: UTF8.self)
        guard let character = text.invisibleCharacter else { return nil }
        let visibleParts = text.unicodeScalars.split(whereSeparator: \.isInvisible).map { String($0) }
        let isReference = ["", " "].contains { NearMiss(Array(visibleParts.joined(separator: $0).utf8)[...]) != nil }
        return isReference ? character : nil
    }

    /// Finds `.API_KEY` and `tojson .API_KEY`. Short names are left out, since other Go templates have `.ID` or `.URL`.
    private static func hasUpperCaseField(_ content: ArraySlice<UInt8>) -> Bool {
        let words = content.split { $0.isWhitespace || $0 == "|" }.drop { word in
            ["if", "with", "tojson", "fromjson"].contains { word.elementsEqual($0.utf8) }
        }
        guard let field = words.first, field.starts(with: ".") else { return false }
        let name = field.dropFirst()
        return name.count > 3 && name.first?.isLetter == true
            && name.allSatisfy { $0.isWordCharacter && $0 < UInt8(ascii: "a") }
    }

    private static func isMisspelledPlaceholder(_ content: ArraySlice<UInt8>) -> Bool {
        let (word, rest) = splitWord(content)
        let isKeyword = keywords.contains(word)
        if rest.starts(with: ":") {
            if isKeyword || word == "resolve" { return true }
            if word == "arn" { return [":secretsmanager:", ":ssm:"].contains { rest.contains($0.utf8) } }
            return (5...7).contains(word.count) && Spelling.distance(word, "secret") == 1
        }
        guard isKeyword else { return false }
        if rest.first?.isOne(of: "=#/") == true { return rest.dropFirst().first?.isLetter == true }
        // A missing colon leaves one more word. In Jinja, a variable is followed by an operator and its operand.
        let words = rest.prefix { $0 != "|" }.split(whereSeparator: \.isWhitespace)
        guard rest.first?.isWhitespace == true, let name = words.first,
            words.dropFirst().joined().allSatisfy({ $0.isOne(of: "-~") })
        else { return false }
        return name.drop { $0.isOne(of: ":/") }.first?.isWordCharacter == true
    }

    private static func tool(withPrefixOf content: ArraySlice<UInt8>) -> String? {
        referencePrefixes.first { prefix, _ in
            content.starts(with: prefix.utf8) && content.dropFirst(prefix.count).first?.isWhitespace == false
                && content.contains(UInt8(ascii: "/"))
        }?.1
    }

    /// Finds calls like `with secret "db"`, `$db := secret $path` and `(secret "db").Data`.
    private static func tool(withFunctionIn content: ArraySlice<UInt8>) -> String? {
        let words = content.split { $0.isWhitespace || $0 == "(" }.drop { word in
            word.starts(with: "$") || ["with", "range", "if", ":=", "="].contains { word.elementsEqual($0.utf8) }
        }
        guard let function = words.first else { return nil }
        let rest = content[function.endIndex...]
        guard rest.first?.isWhitespace == true, rest.drop(while: \.isWhitespace).first?.isOne(of: "\"`$(.") == true
        else { return nil }
        return foreignFunctions[String(decoding: function, as: UTF8.self).lowercased()]
    }

    private static func splitWord(_ text: ArraySlice<UInt8>) -> (lowercasedWord: String, rest: ArraySlice<UInt8>) {
        let word = text.prefix { $0.isWordCharacter || $0 == "-" }
        return (String(decoding: word, as: UTF8.self).lowercased(), text[word.endIndex...])
    }
}
