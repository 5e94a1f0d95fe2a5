internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import SecretReader

/// The variables that come from secrets, and the rules for adding one.
struct SecretVariables: Sendable {
    /// A fetched value that is to become a variable.
    struct Entry {
        /// The variable's name, or the name from which it is derived.
        var name: String
        var value: SecretBytes
        /// Describes the source of the value, for messages.
        var origin: String
        /// Whether the value is JSON's `null`.
        var isNull = false
        /// The secret or parameter, if it was found by listing a folder or a path.
        var listedSource: ValueReference.Source?
    }

    private(set) var values: [String: SecretBytes] = [:]
    var warnings: [String] = []
    /// The listed secret or parameter behind each variable that has one.
    private(set) var listedSources: [String: ValueReference.Source] = [:]
    /// The names of the variables that the program inherits.
    private let inheritedNames: Set<String>
    private let rules: VariableRules

    init(inheritedNames: Set<String>, rules: VariableRules = VariableRules()) {
        self.inheritedNames = inheritedNames
        self.rules = rules
    }

    /// Sets a variable that the user named explicitly.
    mutating func set(_ entry: Entry) throws(ClientFailure) { try set(entry.name, to: entry) }

    /// Adds the variables of one `--secret` or `--prefix`, whose names were chosen by the secrets' writer. Variables
    /// that were set before take precedence.
    mutating func addGroup(_ entries: [Entry]) throws(ClientFailure) {
        let overriddenNames = Set(values.keys)
        var origins: [String: String] = [:]
        for entry in entries where !isOmitted(entry) {
            let origin = entry.origin
            guard let variable = rules.variable(for: entry.name) else {
                throw ClientFailure("\(origin) gives no name for a variable; rename it")
            }
            guard !overriddenNames.contains(variable) else { continue }
            if let otherOrigin = origins.updateValue(origin, forKey: variable) {
                throw ClientFailure(
                    "\(otherOrigin) and \(origin) both map to \(variable); rename one, or choose one with --env \(variable)=..."
                )
            }
            if VariableName.isProtected(variable) {
                warnings.append("\(origin) is left out: \(variable) can steer a program; to set it, name it with --env")
            } else if inheritedNames.contains(variable), !rules.overridesInherited {
                warnings.append(
                    "\(origin) is left out: \(variable) is already set; to replace it, give --override or name it with --env"
                )
            } else {
                try set(variable, to: entry)
                // A name in lower case is not worth a warning, since it is how members are usually written.
                if rules.names == nil, VariableName.isValid(entry.name),
                    ![variable, variable.lowercased()].contains(entry.name)
                {
                    warnings.append(
                        "\(origin) is set as \(variable); give --names keep to keep its case, or --names upper if that is intended"
                    )
                }
            }
        }
    }

    private func isOmitted(_ entry: Entry) -> Bool { entry.isNull && rules.nulls == .omit }

    private mutating func set(_ variable: String, to entry: Entry) throws(ClientFailure) {
        guard !isOmitted(entry) else { return }
        values[variable] = try Self.validatedValue(entry.value, for: variable, from: entry.origin)
        listedSources[variable] = entry.listedSource
        if entry.isNull, rules.nulls == nil {
            warnings.append(
                "\(entry.origin) is null, so \(variable) is the text 'null'; give --nulls omit to leave it out, or --nulls text if that is intended"
            )
        }
    }

    /// Returns the sorted names of the variables whose values differ in `other`.
    func names(differingIn other: SecretVariables) -> [String] {
        Set(values.keys).union(other.values.keys).sorted().filter { name in
            guard let old = values[name], let new = other.values[name] else { return true }
            return old !== new
                && FetchedSecretValue(isText: true, bytes: old) != FetchedSecretValue(isText: true, bytes: new)
        }
    }

    private static func validatedValue(_ value: SecretBytes, for variable: String, from origin: String)
        throws(ClientFailure)
        -> SecretBytes
    {
        let problem: String? = value.withUnsafeBytes { bytes in
            if bytes.contains(0) { return "contains a NUL byte" }
            let isInvalidUTF8 = transcode(
                bytes.makeIterator(), from: UTF8.self, to: UTF8.self, stoppingOnError: true, into: { _ in })
            return isInvalidUTF8 ? "is not valid UTF-8" : nil
        }
        guard let problem else { return value }
        throw ClientFailure(
            "cannot set \(variable): \(origin) \(problem); store it as Base64, or put it into a file with 'conclave agent'"
        )
    }
}
