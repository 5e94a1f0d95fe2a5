internal import AWSClient
internal import CommandLine
internal import Crypto
internal import SecretReader

/// The `conclave run` command that gives a program the variables of an imported `.env` file, and the exceptions.
struct RunAdvice: Encodable {
    /// A variable that the command does not set.
    struct Withheld: Encodable {
        let variable: String
        /// The option that sets it. Nil if `--env` does not accept the name.
        let option: String?
    }

    private enum CodingKeys: CodingKey { case command, withheld, storedValuesDiffer }

    let command: String
    let withheld: [Withheld]
    /// Whether the cluster has kept other values than the file's, which the command would pass on.
    var storedValuesDiffer = false
    /// Whether `--overwrite` would replace one of those values.
    var canOverwrite = false
    /// Whether that needs `--force`, since it would remove a member.
    var overwriteNeedsForce = false
    /// Whether one of them is kept because it rotates.
    var keepsRotatingSecrets = false
    /// Whether the import has refused a variable, so that a program should not be started yet.
    var hasRefusals = false
    private let hasRefusedEmptyValues: Bool
    /// The change that `--write-project-file` makes.
    let project: ProjectFileUpdate?
    /// Sentences about other variables that do not arrive unchanged.
    private var notes: [String] = []

    /// Fails if the variables are neither in one secret nor in a folder, since `run` could then not select them.
    ///
    /// - Parameter secret: The name of the JSON secret, or nil if each variable is a secret below `prefix`.
    /// - Parameter arguments: The import's command line, whose connection options the command repeats.
    init?(
        _ entries: [EnvironmentReader.Entry], secret: String?, prefix: String, arguments: [String],
        project: ProjectFileUpdate? = nil
    ) {
        let variables = entries.compactMap(\.name)
        guard !variables.isEmpty, secret != nil || prefix.hasSuffix("/") else { return nil }
        self.project = project
        hasRefusedEmptyValues = secret == nil && entries.contains(where: \.hasEmptyValue)
        let selection =
            project?.runArguments(allowingEnv: variables.contains(where: VariableName.isProtected))
            ?? RunLine.arguments(secret: secret, prefix: prefix)
        let words = ["conclave", "run"] + ConnectionFlags(in: arguments).words + selection + ["--", "PROGRAM"]
        command = words.map(\.asShellWord).joined(separator: " ")
        withheld = variables.filter(VariableName.isProtected).map { variable in
            let assignment = "\(variable)=\(secret.map { $0 + "#" } ?? prefix)\(variable)"
            return Withheld(
                variable: variable, option: VariableName.isValid(variable) ? "--env \(assignment.asShellWord)" : nil)
        }
        for variable in variables where !VariableName.isProtected(variable) {
            guard let name = VariableName.preserved(from: variable), name != variable else { continue }
            notes.append("It sets \(variable) as \(name).")
        }
        if project == nil {
            notes.append(
                "To keep the options in \(ProjectFile.name) instead, repeat the import with --write-project-file.")
        }
    }

    var text: String {
        guard !hasRefusals else {
            return "\nThe refused variables are not imported. Correct them, and repeat the import."
                + (hasRefusedEmptyValues ? "\nTo keep empty values, give --write-project-file or --secret NAME." : "")
        }
        let replaced = keepsRotatingSecrets ? "those that do not rotate" : "them"
        let remedy = canOverwrite ? "; --overwrite\(overwriteNeedsForce ? " --force" : "") replaces \(replaced)" : ""
        let heading =
            storedValuesDiffer
            ? "The stored values differ from the file's\(remedy). Start a program with the stored values:"
            : "Start a program with these variables:"
        var lines = ["", heading, "  " + command]
        if !withheld.isEmpty {
            lines.append("It withholds these, which can steer a program, unless you add the option:")
        }
        lines += withheld.map { "  \($0.variable): \($0.option ?? "no option accepts this name")" }
        return (lines + notes).map(\.asOneLine).joined(separator: "\n")
    }
}
