internal import AWSClient
internal import CommandLine
internal import Crypto
internal import Import
internal import JSON
internal import SecretReader

/// Builds the text of an exported file, which holds either all variables or none.
struct ExportWriter {
    /// A secret of the folder, or a member of the secret.
    struct Variable {
        let name: String
        let value: FetchedSecretValue
        /// Nil for a whole secret.
        var member: JSONValue?
    }

    var format: ExportFile.Format
    var dialect: EnvironmentDialect?
    /// Nil leaves the names as they are.
    var names: VariableName.Style?

    /// - Parameter folder: Stands in messages for a secret that is named like its folder, and so has an empty name.
    func text(of variables: [Variable], folder: String = "") throws(CommandFailure) -> SecretBytes {
        try checkNamesAreDistinct(variables)
        var entries: [SecretBytes] = []
        var problems: [String] = []
        for variable in variables {
            do throws(InvalidValue) { entries.append(try entry(for: variable)) } catch {
                problems.append("'\(variable.name.isEmpty ? folder : variable.name)' \(error.reason)")
            }
        }
        guard problems.isEmpty else {
            let options = alternatives(for: variables).joined(separator: " or ")
            throw Self.refusal("this .\(format.rawValue) file cannot hold these, but one with \(options) can", problems)
        }
        return format == .json ? ExportFile.jsonObject(entries) : SecretBytes(joining: entries)
    }

    /// Such a variable can be meant, and the file holds it as it is stored.
    func warning(for variable: Variable) -> String? {
        let name = name(of: variable)
        return format == .env && VariableName.isProtected(name)
            ? "\(name) can steer a program that loads this file" : nil
    }

    static func refusal(_ cause: String, _ details: [String]) -> CommandFailure {
        CommandFailure(
            "nothing was written: \(cause)\(details.isEmpty ? "" : ":")"
                + details.map { "\n  " + $0.asOneLine }.joined())
    }

    private func name(of variable: Variable) -> String { names?.variable(for: variable.name) ?? variable.name }

    private func checkNamesAreDistinct(_ variables: [Variable]) throws(CommandFailure) {
        guard names != nil else { return }
        let collisions = Dictionary(grouping: variables, by: name(of:)).filter { $1.count > 1 }.map { name, group in
            group.map { "'\($0.name)'" }.joined(separator: " and ") + " map to \(name)"
        }
        guard collisions.isEmpty else { throw Self.refusal("these names collide, so rename one", collisions.sorted()) }
    }

    private func entry(for variable: Variable) throws(InvalidValue) -> SecretBytes {
        let (name, value) = (name(of: variable), variable.value)
        guard format == .json || variable.member?.kind != .null else {
            throw InvalidValue("is null, and would become the text 'null'")
        }
        switch format {
        case .env:
            let writer = EnvironmentWriter(dialect: dialect)
            let line = try writer.line(name: name, value: value)
            guard !writer.isReserved(name) else { throw InvalidValue("is a variable that bash cannot set") }
            return line
        case .json:
            let key = JSONValue.string(name).serialized.unwipedString
            return SecretBytes(key + ": ", variable.member?.serialized ?? ExportFile.json(of: value), "")
        case .properties:
            guard value.isText else { throw InvalidValue("is binary") }
            let key = try TemplateFilter.properties.apply(to: SecretBytes(utf8: name)).unwipedString
            return SecretBytes(key + "=", try TemplateFilter.properties.apply(to: value.bytes), "\n")
        }
    }

    /// Returns the options with which all variables can be written.
    private func alternatives(for variables: [Variable]) -> [String] {
        let json = ["--format json"]
        guard format == .env else { return json }
        let needsNames = variables.contains { !VariableName.isValid(name(of: $0)) }
        func fits(_ dialect: EnvironmentDialect?) -> Bool {
            let writer = ExportWriter(format: .env, dialect: dialect, names: needsNames ? .upper : names)
            return (try? writer.checkNamesAreDistinct(variables)) != nil
                && variables.allSatisfy { (try? writer.entry(for: $0)) != nil }
        }
        if fits(dialect) { return ["--names upper"] + json }
        // Whoever has named the reader has no use for another one's syntax.
        let dialects = dialect == nil ? EnvironmentDialect.allCases.filter(fits).map(\.rawValue) : []
        guard !dialects.isEmpty else { return json }
        return [(needsNames ? "--names upper " : "") + "--dialect (\(dialects.joined(separator: ", ")))"] + json
    }
}
