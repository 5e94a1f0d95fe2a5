/// Text that another tool replaces with the real value.
enum Placeholder: Equatable {
    /// A pointer into another store of secrets.
    case reference(store: String)
    /// A variable of a template, with its syntax for messages.
    case variable(syntax: String)
    /// It is more often a placeholder than the value itself, so it is in doubt.
    case likely
    /// It is more often the value itself, as a stored template, a log format or a password is. Only
    /// `--skip-placeholders` takes it for a placeholder.
    case possible

    /// How references to other stores begin.
    private static let references: [(beginning: String, store: String)] = [
        ("op://", "1Password"), ("{{ op://", "1Password"), ("{{op://", "1Password"), ("keeper://", "Keeper"),
        ("@Microsoft.KeyVault(", "Azure Key Vault"), ("{{resolve:", "AWS, through CloudFormation"),
        ("ref+vault://", "Vault, through vals"), ("ref+awssecrets://", "AWS, through vals"),
        ("ref+awsssm://", "AWS, through vals"),
    ]
    /// What Concourse, Azure Pipelines, Octopus, Maven, Symfony, Hiera and sample files put around a name.
    private static let delimiters = [
        ("((", "))"), ("#{", "}#"), ("__", "__"), ("#{", "}"), ("@", "@"), ("%env(", ")%"), ("%{", "}"), ("<", ">"),
    ]
    /// How references begin that can be part of a longer value.
    private static let inlineMarkers = ["${vault:", "<%="]
    /// How a `{{ }}` begins that fetches a credential, in Ansible, GitHub Actions or Conclave.
    private static let credentialExpressions = ["vault_", "lookup(", "secrets.", "secret:", "ssm:"]

    init?(in value: TextSlice, format: ImportFile.Format) {
        let trimmed = value.drop { Unicode.Scalar($0).isOne(of: " \t\r\n") }.trimmingEnd { $0.isOne(of: " \t\r\n") }
        if let store = Self.knownStore(in: value) ?? Self.store(byShapeOf: trimmed) {
            self = .reference(store: store)
        } else if Self.hasDollarVariable(value, format: format) {
            self = .variable(syntax: "${...}")
        } else if Self.isExpressionForCredential(trimmed) {
            self = .variable(syntax: "{{...}}")
        } else if Self.isTemplateVariable(trimmed) {
            self = .likely
        } else if Self.hasInlineReference(value) {
            // A Secret often holds a whole configuration file, whose references are part of the value.
            self = format == .kubernetes ? .possible : .likely
        } else if Self.hasExpression(value) || value.position(of: "<path:") != nil || Self.isDelimitedName(trimmed) {
            self = .possible
        } else {
            return nil
        }
    }

    private static func knownStore(in value: TextSlice) -> String? {
        let isJSON = value.begins(with: "{\"") || value.begins(with: "[")
        return references.first {
            value.begins(with: $0.beginning) || (isJSON && value.position(of: "\"" + $0.beginning) != nil)
        }?.store
    }

    private static func store(byShapeOf value: TextSlice) -> String? {
        if value.text(between: "<path:", and: ">")?.position(of: "#") != nil { return "a store of Argo CD's plugin" }
        guard !value.characters.contains(where: { $0.isOne(of: " \n") }) else { return nil }
        if isValsReference(value.dropFirst(value.begins(with: "secret") ? 6 : 0)) { return "a store of vals" }
        var cursor = TextCursor(value)
        _ = cursor.take(">>")
        // An address, such as vault:8200/ui#top, has no letter after the colon.
        guard cursor.take("vault:") || cursor.take("bao:"), cursor.peek?.isASCIILowercase == true else { return nil }
        let path = cursor.take(while: { $0.isIdentifierCharacter || $0.isOne(of: "/-.") })
        return path.occurrences(of: "/") > 0 && cursor.take("#") ? "Vault, through Bank-Vaults" : nil
    }

    /// Whether the text begins with `ref+SCHEME://`.
    private static func isValsReference(_ text: TextSlice) -> Bool {
        var cursor = TextCursor(text)
        return cursor.take("ref+") && !cursor.take(while: \.isIdentifierCharacter).isEmpty && cursor.take("://")
    }

    /// Whether the value has a `${NAME}` or `${NAME:default}` that Spring or `envsubst` would replace.
    private static func hasDollarVariable(_ value: TextSlice, format: ImportFile.Format) -> Bool {
        switch format {
        // `.env` files have their own rules for references, and JSON has no such convention.
        case .env, .json: return false
        // A Secret often holds a whole script or configuration file, whose placeholders are part of the value.
        case .kubernetes: guard value.begins(with: "${"), value.ends(with: "}") else { return false }
        case .properties, .yaml: break
        }
        var cursor = TextCursor(value)
        while let character = cursor.next() {
            guard character == "$", cursor.take("{") else { continue }
            let name = cursor.take(while: { $0.isIdentifierCharacter || $0.isOne(of: "-.") })
            if !name.isEmpty, cursor.peek?.isOne(of: "}:") == true { return true }
        }
        return false
    }

    /// Whether the whole value is one `{{ }}` that fetches a credential.
    /// A variable such as `{{ .password }}` does not count, since it may be a template that an application fills in.
    private static func isExpressionForCredential(_ value: TextSlice) -> Bool {
        guard let expression = value.text(between: "{{", and: "}}") ?? value.text(between: "${{", and: "}}")
        else { return false }
        let start = expression.drop { $0 == UInt8(ascii: " ") }
        return credentialExpressions.contains { start.begins(with: $0) }
    }

    /// Whether the value has a `{{ }}` that begins with a name.
    private static func hasExpression(_ value: TextSlice) -> Bool {
        var cursor = TextCursor(value)
        while let character = cursor.next() {
            guard character == "{", cursor.take("{") else { continue }
            cursor.take(while: { $0.isOne(of: " \t-.${") || !$0.isASCII })
            if cursor.take(while: \.isIdentifierCharacter).count > 1 { return cursor.rest.position(of: "}}") != nil }
        }
        return false
    }

    /// Whether the whole value is one variable of a template tool. Passwords like `@Passw0rd@` and the text of a
    /// sample file, `<your key>`, are not.
    private static func isTemplateVariable(_ value: TextSlice) -> Bool {
        if value.text(between: "{{", and: "}}") != nil { return hasExpression(value) }
        guard isDelimitedName(value) else { return false }
        if value.begins(with: "@") { return value.occurrences(of: ".") > 0 }
        if value.begins(with: "__") { return !value.characters.contains(where: \.isASCIILowercase) }
        return !value.begins(with: "<")
    }

    /// Whether a part of the value fetches a credential, or a `{{ }}` stands for the password of a URL.
    private static func hasInlineReference(_ value: TextSlice) -> Bool {
        func rest(from marker: String) -> TextSlice? { value.position(of: marker).map { value[$0...] } }
        if inlineMarkers.contains(where: { rest(from: $0) != nil }) || rest(from: "<path:")?.position(of: "#") != nil
            || rest(from: "ref+").map(isValsReference) == true || rest(from: "://")?.position(of: "}}@") != nil
        {
            return true
        }
        var cursor = TextCursor(value)
        while let character = cursor.next() {
            guard character == "{", cursor.take("{") else { continue }
            cursor.take(while: { $0 == " " })
            if (credentialExpressions + [".Values."]).contains(where: cursor.rest.begins) { return true }
        }
        return false
    }

    private static func isDelimitedName(_ value: TextSlice) -> Bool {
        delimiters.contains { opening, closing in
            guard let name = value.text(between: opening, and: closing), name.count > 1 else { return false }
            return name.characters.allSatisfy { $0.isIdentifierCharacter || $0.isOne(of: "-.: ") }
        }
    }
}

extension Slice where Base == UnsafeRawBufferPointer {
    /// Returns the text inside, if the whole text is enclosed in one pair of these delimiters.
    fileprivate func text(between opening: String, and closing: String) -> TextSlice? {
        let rest = dropFirst(opening.utf8.count)
        guard begins(with: opening), rest.ends(with: closing) else { return nil }
        let inside = rest.dropLast(closing.utf8.count)
        return inside.position(of: closing) == nil ? inside : nil
    }
}
