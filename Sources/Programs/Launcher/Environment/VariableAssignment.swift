internal import AgentConfig
internal import CommandLine
internal import Encodings
internal import SecretReader

/// A `VAR=REFERENCE` assignment, from `--env` or from a line of `--env-file`.
///
/// Errors never quote the text, since the user may have put a secret value where the reference belongs.
struct VariableAssignment: Equatable {
    let variable: String
    let reference: ValueReference
    /// The assignment's location in a file, like "line 3 of 'app.env'".
    var location: String?

    /// - Parameter origin: Names the source of the text at the start of an error message.
    static func read(_ text: String, origin: String) throws(CommandFailure) -> VariableAssignment {
        let (variable, rest) = try split(text, origin: origin)
        return try VariableAssignment(variable, rest, origin: origin)
    }

    /// Reads one assignment per line. As in other `.env` files, comments, empty lines, `export` and quotes are allowed.
    static func read(file text: String, path: String) throws(CommandFailure) -> [VariableAssignment] {
        var assignments: [VariableAssignment] = []
        for (index, line) in text.split(omittingEmptySubsequences: false, whereSeparator: \.isNewline).enumerated() {
            let line = line.trimmed
            let origin = "line \(index + 1) of '\(path)'"
            if line.isEmpty || line.hasPrefix("#") { continue }
            let (variable, rest) = try split(
                line.hasPrefix("export ") ? String(line.dropFirst("export ".count)) : line, origin: origin)
            guard let reference = unquoted(rest.trimmed) else {
                throw CommandFailure(
                    "\(origin) has an unclosed quote, or more than one word; put a reference with blanks into quotes")
            }
            var assignment = try VariableAssignment(variable, reference, origin: origin)
            assignment.location = origin
            assignments.append(assignment)
        }
        return assignments
    }

    private static func split(_ text: String, origin: String) throws(CommandFailure) -> (variable: String, rest: String)
    {
        guard let equalsIndex = text.firstIndex(of: "=") else {
            let hint = origin == "--env" ? ", or choose an environment with --environment" : ""
            throw CommandFailure("\(origin) has no '='; write it like DB_PASSWORD=prod/db#password\(hint)")
        }
        let variable = text[..<equalsIndex].trimmed
        guard VariableName.isValid(variable) else {
            throw CommandFailure(
                "\(origin) does not begin with a variable's name; use letters, digits and '_', and no digit first")
        }
        return (variable, String(text[text.index(after: equalsIndex)...]))
    }

    /// Returns the single word or quoted text before any comment. A comment must follow a blank, since `#` also
    /// introduces a member.
    private static func unquoted(_ text: String) -> String? {
        var word = text.prefix { !$0.isWhitespace }
        var rest = text[word.endIndex...]
        if let quote = text.first, quote == "\"" || quote == "'" {
            guard let end = text.dropFirst().firstIndex(of: quote) else { return nil }
            word = text[..<end].dropFirst()
            rest = text[end...].dropFirst()
        }
        return rest.isEmpty || rest.first?.isWhitespace == true && rest.trimmed.hasPrefix("#") ? String(word) : nil
    }
}

extension VariableAssignment {
    private init(_ variable: String, _ text: String, origin: String) throws(CommandFailure) {
        do throws(InvalidValue) { self.init(variable: variable, reference: try Self.parseReference(text)) } catch {
            throw CommandFailure("the reference for \(variable) in \(origin) \(error.reason)")
        }
    }

    /// Also rejects text that cannot name a secret. It is probably a value, and the cluster would record it when it
    /// refuses the call.
    private static func parseReference(_ text: String) throws(InvalidValue) -> ValueReference {
        let reference = try ValueReference.parse(text)
        let source = reference.source
        guard source.kind == .secret else { return reference }
        let name = ARN(source.id)?.resource(after: "secret:") ?? source.id
        let isARN = name != source.id
        // These are the limits of Secrets Manager. An ARN has seven more characters after the name.
        guard name.hasOnlySecretNameCharacters, name.count <= (isARN ? 519 : 512), !text.hasPrefix(source.id + "://"),
            source.stage?.unicodeScalars.count ?? 0 <= 256,
            (32...64).contains(source.versionID?.unicodeScalars.count ?? 32)
        else {
            throw InvalidValue(
                "looks like a value, and cannot name a secret; write it like prod/db#password, or store values with 'conclave import env'"
            )
        }
        return reference
    }
}
