internal import CommandLine
internal import Crypto
internal import JSON

/// Refuses a file that the chosen subcommand would misread, before anything is written. Each refusal names the command
/// that reads the file correctly, and quotes nothing from the file.
struct FileGuard {
    /// `-` for standard input.
    let path: String
    let format: ImportFile.Format
    /// The value of `--prefix`.
    var prefix: String?
    var allowsEncrypted = false
    /// The value of `--secret`.
    var secret: String?
    var connectionOptions: [String] = []

    /// The file as a word in a suggested command.
    var fileWord: String { path == "-" ? "FILE" : (path.hasPrefix("-") ? "./" + path : path).asShellWord }

    /// A suggested import. It is always a dry run, because the user has not yet seen what it would store.
    func importCommand(_ format: ImportFile.Format, from source: String) -> String {
        var options = connectionOptions
        if let secret { options += ["--secret", secret] }
        if let prefix { options += ["--prefix", prefix] }
        return (["conclave import", format.rawValue, source] + options.map(\.asShellWord) + ["--dry-run"])
            .joined(separator: " ")
    }

    /// - Parameter advice: Ends the message, so that a command in it can be copied.
    func refusal(_ finding: String, _ advice: String) -> InvalidValue {
        InvalidValue("\(finding), so nothing is imported (--force skips this check); \(advice)")
    }

    func wrongSubcommand(_ description: String, use format: ImportFile.Format) -> InvalidValue {
        refusal("looks like \(description)", "run: " + importCommand(format, from: path == "-" ? "-" : fileWord))
    }

    /// - Parameter command: Writes one JSON object of names and values.
    func conversion(_ finding: String, command: String) -> InvalidValue {
        refusal(finding, "convert it: \(command) | " + importCommand(.json, from: "-"))
    }

    /// Checks that the text has the subcommand's format, and is no export of another tool.
    func checkFormat(of text: SecretBytes) throws(InvalidValue) {
        if let root = try? JSONSecrets.parse(text), root.kind == .object || root.kind == .array {
            try checkDocuments([root], isJSON: true)
            if format == .env || format == .properties { throw wrongSubcommand("JSON", use: .json) }
            return
        }
        // Only the subcommand knows whether the text is meant as YAML, so it collects the doubts.
        var doubts = Doubts()
        let documents = (try? SecretDocuments().read(text, doubts: &doubts)) ?? []
        try checkDocuments(documents, isJSON: false)
        if let error = text.withUnsafeBytes({ lineFormatError(in: $0[...], yaml: documents.first) }) { throw error }
    }

    private func checkDocuments(_ documents: [JSONValue], isJSON: Bool) throws(InvalidValue) {
        for root in documents {
            let isList = root["items"]?.kind == .array && root["kind"]?.publicText?.hasSuffix("List") == true
            if root.has("apiVersion", "kind"), isList || root["metadata"]?.kind == .object {
                if format == .kubernetes { return }
                throw wrongSubcommand("a Kubernetes manifest", use: .kubernetes)
            }
            guard let export = ForeignExport.recognize(root, allowsEncrypted: allowsEncrypted) else { continue }
            let finding = "looks like " + export.description
            guard let filter = export.filter else { throw refusal(finding, export.advice) }
            guard isJSON else {
                throw refusal(finding, "export it as JSON, and 'conclave import json' names the conversion")
            }
            throw conversion(finding, command: "jq \(filter.shellQuoted) \(fileWord)")
        }
    }

    /// - Parameter yaml: The first document, if the text is valid YAML.
    private func lineFormatError(in text: TextSlice, yaml: JSONValue?) -> InvalidValue? {
        let lines = text.lines.lazy.map { $0.drop { Unicode.Scalar($0).isSpaceOrTab } }
            .filter { !$0.isEmpty && !$0.begins(with: "#") && !$0.begins(with: "!") }
        guard let firstLine = lines.first(where: { _ in true }) else { return nil }
        if firstLine.begins(with: "<"), text.position(of: "<entry key=") != nil {
            let program =
                "import json, sys, xml.etree.ElementTree as x; "
                + #"print(json.dumps({e.get("key"): e.text for e in x.parse(sys.argv[1]).iter("entry")}))"#
            return conversion(
                "looks like Java properties in XML", command: "python3 -c \(program.shellQuoted) \(fileWord)")
        }
        if let program = CSVExport.converter(header: firstLine, isNamedCSV: hasExtension("csv")) {
            return conversion("looks like CSV", command: "python3 -c \(program.shellQuoted) \(fileWord)")
        }
        if case .object(let members)? = yaml,
            members.allSatisfy({ SecretLimits.isValidName($0.name) && !$0.name.contains("=") })
        {
            return isMisreadYAML(text) ? wrongSubcommand("YAML", use: .yaml) : nil
        }
        switch format {
        case .env: return nil
        case .properties:
            return isNamedEnv || lines.contains(where: Self.isShellAssignment)
                ? wrongSubcommand("a .env file", use: .env) : nil
        case .json, .yaml, .kubernetes:
            if hasExtension("properties") { return wrongSubcommand("Java properties", use: .properties) }
            guard let name = firstLine.assignment?.name else { return nil }
            return name.occurrences(of: ".") > 0
                ? wrongSubcommand("Java properties", use: .properties) : wrongSubcommand("a .env file", use: .env)
        }
    }

    /// Java and Compose also read lines of `name: value`, but not YAML's nesting and blocks.
    private func isMisreadYAML(_ text: TextSlice) -> Bool {
        let hasBlocks = text.lines.contains { line in
            [":", ": |", ": |-", ": >", ": >-"].contains { line.ends(with: $0) }
        }
        let isNested =
            hasBlocks && text.lines.contains { $0.begins(with: " ") || $0.begins(with: "- ") }
        return switch format {
        case .yaml, .kubernetes: false
        // JSON with single quotes or a trailing comma is valid YAML, and gets the JSON parser's exact message.
        case .json: text.first { !Unicode.Scalar($0).isOne(of: " \t\r\n") } != UInt8(ascii: "{")
        case .env, .properties: isNested || hasExtension("yaml") || hasExtension("yml")
        }
    }

    /// Whether the line has `export`, or quotes around the value of an upper-case name. Java would keep the quotes.
    private static func isShellAssignment(_ line: TextSlice) -> Bool {
        guard let (name, value) = line.assignment else { return false }
        if name.startIndex > line.startIndex { return true }
        return name.isIdentifier && !name.characters.contains(where: \.isASCIILowercase)
            && ["\"", "'"].contains { value.begins(with: $0) && value.dropFirst().ends(with: $0) }
    }

    var isNamedEnv: Bool { hasExtension("env") || path.split(separator: "/").last?.hasPrefix(".env.") == true }

    func hasExtension(_ name: String) -> Bool { path.lowercased().hasSuffix("." + name) }
}

extension Slice where Base == UnsafeRawBufferPointer {
    /// The lines, each ended by LF, CRLF or CR.
    var lines: some Sequence<TextSlice> {
        sequence(state: TextCursor(self)) { cursor -> TextSlice? in
            guard cursor.peek != nil else { return nil }
            let line = cursor.take(while: { $0 != "\r" && $0 != "\n" })
            if !cursor.take("\r\n") { _ = cursor.next() }
            return line
        }
    }

    /// The parts of a line of the form `[export] NAME = VALUE`.
    var assignment: (name: TextSlice, value: TextSlice)? {
        var cursor = TextCursor(self)
        cursor.take(while: \.isSpaceOrTab)
        _ = cursor.take("export ")
        let name = cursor.take(while: { $0.isIdentifierCharacter || $0.isOne(of: "-.") })
        cursor.take(while: \.isSpaceOrTab)
        guard !name.isEmpty, cursor.take("=") else { return nil }
        cursor.take(while: \.isSpaceOrTab)
        return (name, cursor.rest)
    }
}
