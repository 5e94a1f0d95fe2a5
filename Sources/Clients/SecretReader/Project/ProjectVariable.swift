internal import AgentConfig
package import CommandLine
internal import Crypto

/// One entry of a project file's `env` map. Messages quote no literal, since a user may have put a secret there.
package struct ProjectVariable: Sendable {
    package let name: String
    /// The value as the file has it.
    package let text: String
    /// Like "line 3 of '.conclave.yaml'".
    package let location: String
    /// Has no references if the value is a literal.
    package let template: Template
    /// Whether the tag `!!str` says that the text is meant as it is.
    private let isTagged: Bool

    /// Whether the value is an empty literal, which yields to a stored value of the same name.
    package var isEmpty: Bool { text.isEmpty }

    init(name: String, value: YAMLValue, line: Int, path: String) throws(CommandFailure) {
        let location = "line \(line) of '\(path)'"
        func failure(_ reason: String) -> CommandFailure { CommandFailure("'\(name)' (\(location)) \(reason)") }
        guard VariableName.preserved(from: name) == name else {
            throw CommandFailure("\(location) has no variable's name; write NAME: VALUE, with letters, digits and '_'")
        }
        guard case .scalar(let scalar) = value, let text = value.text else {
            throw failure("is a list or mapping; put a value that begins with { or [ into quotes")
        }
        guard scalar.tag == nil || scalar.tag == "tag:yaml.org,2002:str" else {
            throw failure("has a YAML tag; put a value that begins with ! into quotes")
        }
        guard !value.isNull || text.isEmpty else {
            throw failure("is null; write \"\" for an empty value, or put the text into quotes")
        }
        guard !text.utf8.contains(0) else { throw failure("has a NUL byte, which no variable can hold; remove it") }
        self.name = name
        self.text = text
        self.location = location
        isTagged = scalar.tag != nil
        template = try Template(text, path: path, line: line)
    }

    /// Refuses a reference that lacks its braces.
    ///
    /// - Parameter folders: The environment's folders, by which a secret's name is recognized.
    /// - Returns: Warnings for text that may be a mistake, or meant for the program, like the name of a secret to read.
    package func check(folders: [String]) throws(CommandFailure) -> [String] {
        guard !isTagged else { return [] }
        let keep = "to keep the text, put !!str before it"
        var warnings: [String] = []
        if template.references.isEmpty {
            let message =
                "\(location): \(name) is plain text, but resembles a reference; "
                + "to read a value, write \"{{secret:NAME#member}}\" or \"{{ssm:NAME}}\"; \(keep)"
            let isInFolder = folders.contains(where: text.hasPrefix)
            if ["secret:", ValueReference.parameterPrefix].contains(where: text.hasPrefix)
                || (isInFolder && text.contains("#"))
            {
                throw CommandFailure(message)
            }
            if isInFolder || resemblesMember { warnings.append(message) }
        }
        if text.contains("${") {
            warnings.append(
                "\(location): \(name) keeps ${...} as text; to insert a value, write {{secret:NAME}}; \(keep)")
        }
        return warnings
    }

    private var resemblesMember: Bool {
        let id = String(text.prefix { $0 != "#" })
        return id != text && id.first?.isLetter == true && id.contains("/") && id.hasOnlySecretNameCharacters
    }
}
