internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import SecretReader

/// The variables that come from secrets and the project file, and the rules for adding one.
struct SecretVariables: Sendable {
    /// A fetched value that is to become a variable.
    struct Entry {
        enum Kind { case explicit, projectVariable, member, loginMember, listed }

        /// The variable's name, or the name from which it is derived.
        var name: String
        var value: SecretBytes
        /// Describes the source of the value, for messages.
        var origin: String
        /// Whether the value is JSON's `null`.
        var isNull = false
        /// The secret or parameter, if it was found by listing a folder or a path.
        var listedSource: ValueReference.Source?
        /// The reference with which `--env` reads a listed secret or a member.
        var envReference: ValueReference?
        var kind = Kind.explicit
        /// The secrets and parameters from which the value comes.
        var sourceARNs: Set<String> = []
        /// The values of a project variable's placeholders, before and after each filter.
        var substitutedValues: [NamedValue] = []
        /// The source of the value, if the user has chosen another name for it.
        var reference: ValueReference?

        var isLiteral: Bool { kind == .projectVariable && substitutedValues.isEmpty }

        /// Returns the value and then its parts, or nil for a literal.
        func maskedValues(as variable: String) -> [NamedValue]? {
            guard !isLiteral else { return nil }
            // In a secret or folder like `db-passwords`, the name `app_user` belongs to that user's password.
            let isPassword = sourceARNs.contains { $0.lowercased().contains("passwords") }
            return ([NamedValue(value, variable: variable, from: reference)] + substitutedValues).map {
                NamedValue($0.value, names: $0.names, isCredential: $0.isCredential || isPassword)
            }
        }
    }

    private(set) var values: [String: SecretBytes] = [:]
    /// What `--mask` considers for each variable: its value, and then its parts. A literal has no entry.
    private(set) var maskedValues: [String: [NamedValue]] = [:]
    var warnings: [String] = []
    /// The variables for which a project's later folder replaces an earlier folder, or a later secret an earlier one.
    private(set) var layeredNames: Set<String> = []
    /// The entry with the highest precedence for each variable.
    private var winners: [String: Entry] = [:]
    /// The variables for which a group has a value, even if that value is left out.
    private var groupNames: Set<String> = []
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

    /// Adds an entry of the `env` map, unless an explicit assignment or a group that was added before has the variable.
    mutating func addProjectVariable(_ entry: Entry) throws(ClientFailure) {
        guard winners[entry.name] == nil, !groupNames.contains(entry.name) else { return }
        winners[entry.name] = entry
        if admit(entry, as: entry.name) { try set(entry.name, to: entry) }
    }

    mutating func addEnvironmentMarker() throws(ClientFailure) {
        guard let marker = rules.environment else { return }
        let name = EnvironmentVariables.runEnvironment
        values[name] = try Self.validatedValue(
            SecretBytes(utf8: marker.text), for: name, from: "the environment's name")
    }

    mutating func blockFallbackProfile() { values[EnvironmentVariables.noFallbackProfile] = SecretBytes(utf8: "1") }

    mutating func copy(_ source: String, to variable: String) { values[variable] = values[source] }

    /// Adds the variables of one `--secret` or `--prefix`, whose names were chosen by the secrets' writer. Variables
    /// that were set before take precedence.
    mutating func addGroup(_ entries: [Entry]) throws(ClientFailure) {
        let earlierWinners = winners
        var origins: [String: String] = [:]
        for entry in entries where !isOmitted(entry) {
            let origin = entry.origin
            guard let variable = rules.variable(for: entry.name) else {
                throw ClientFailure("\(origin) gives no name for a variable; rename it")
            }
            groupNames.insert(variable)
            if let winner = earlierWinners[variable] {
                reportConflict(over: variable, winner: winner, loser: entry)
                continue
            }
            if let otherOrigin = origins.updateValue(origin, forKey: variable) {
                throw ClientFailure(
                    "\(otherOrigin) and \(origin) both map to \(variable); rename one, or choose one with --env \(variable)=..."
                )
            }
            guard admit(entry, as: variable) else { continue }
            try set(variable, to: entry)
            if entry.kind == .loginMember, ["HOST", "PORT"].contains(variable) {
                warnings.append(
                    "\(origin) is set as \(variable), which many programs take as their own \(variable.lowercased()); \(loginAdvice)"
                )
            }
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

    /// Decides whether an entry that the user has not named may set its variable, and warns of a surprising outcome.
    private mutating func admit(_ entry: Entry, as variable: String) -> Bool {
        let isInherited = inheritedNames.contains(variable)
        let isUnchanged =
            isInherited && Self.areEqual(EnvironmentVariables.secret(variable) ?? SecretBytes(utf8: ""), entry.value)
        if VariableName.isProtected(variable) {
            // Without --environment, --env would replace the project file.
            let environmentOption = rules.environment.map { "--environment \($0.name.asShellWord) " } ?? ""
            let assignment = entry.envReference.map { "\(variable)=\($0)".asShellWord.asOneLine }
            let advice =
                assignment.map { "give \(environmentOption)--env \($0)" }
                ?? "put it into the environment of 'conclave run'"
            if !isUnchanged {
                warnings.append("\(entry.origin) is left out: \(variable) can steer a program; to set it, \(advice)")
            }
            return false
        }
        guard isInherited else { return true }
        // The program has this stored value even if the entry is left out.
        if isUnchanged { maskedValues[variable] = entry.maskedValues(as: variable) }
        // A run takes over the values of an outer run of the same environment, so that --mask and --restart cover them.
        let isNested = rules.environment != nil && rules.environment == EnvironmentMarker.inherited
        if isUnchanged, isNested { return true }
        // The user's own empty variable is not taken over, or a value that is stored later would replace it.
        if isUnchanged, entry.isLiteral { return entry.value.count > 0 }
        if !rules.overridesInherited {
            let advice = rules.environment == nil ? "name it with --env" : "unset it"
            warnings.append(
                "\(entry.origin) is left out: \(variable) is already set; to replace it, give --override or \(advice)")
        } else if rules.warnsOfOverrides, !isUnchanged {
            warnings.append(
                "\(entry.origin) replaces your own \(variable); to keep yours, give --no-override or remove 'override: true' from the project file"
            )
        }
        return rules.overridesInherited
    }

    private mutating func reportConflict(over variable: String, winner: Entry, loser: Entry) {
        guard winner.kind != .explicit, winner.sourceARNs.isDisjoint(with: loser.sourceARNs) else { return }
        let conflict = "\(variable) is set twice: \(winner.origin) wins over \(loser.origin)"
        if winner.kind == .loginMember || loser.kind == .loginMember {
            warnings.append("\(conflict); \(loginAdvice)")
        } else if winner.isLiteral {
            warnings.append("\(conflict); to use the stored value, remove that line")
        } else if winner.kind == .projectVariable, let source = loser.listedSource, source.kind == .secret {
            // A line that reads from elsewhere may be meant for another environment, and the secret be the right one.
            let folder = source.id.lastIndex(of: "/").map { source.id[...$0] } ?? ""
            let advice =
                winner.sourceARNs.contains { $0.contains(":secret:" + folder) }
                ? "once nothing else reads that secret, run: conclave secret delete \(source.id.asShellWord)"
                : "that line reads from another folder, so move it if it belongs to another environment"
            warnings.append("\(conflict); \(advice)")
        } else if rules.environment != nil, winner.kind != loser.kind {
            warnings.append("\(conflict); remove the one that is no longer needed")
        } else if rules.environment != nil {
            layeredNames.insert(variable)
        }
    }

    private var loginAdvice: String {
        rules.environment == nil
            ? "instead of --secret, name the login's members, like --env DB_PORT=NAME#port"
            : "remove the login from 'secrets', and name its members under 'env', like DB_PORT: \"{{secret:NAME#port}}\""
    }

    private func isOmitted(_ entry: Entry) -> Bool { entry.isNull && rules.nulls == .omit }

    private mutating func set(_ variable: String, to entry: Entry) throws(ClientFailure) {
        guard !isOmitted(entry) else { return }
        values[variable] = try Self.validatedValue(entry.value, for: variable, from: entry.origin)
        listedSources[variable] = entry.listedSource
        maskedValues[variable] = entry.maskedValues(as: variable)
        winners[variable] = entry
        if entry.isNull, rules.nulls == nil {
            warnings.append(
                "\(entry.origin) is null, so \(variable) is the text 'null'; give --nulls omit to leave it out, or --nulls text if that is intended"
            )
        }
    }

    /// The session variables of an inherited access key that a secret replaces. AWS refuses them with any other key.
    var obsoleteInheritedNames: Set<String> {
        let name = "AWS_ACCESS_KEY_ID"
        guard let key = values[name], let inherited = EnvironmentVariables.secret(name), !Self.areEqual(key, inherited)
        else { return [] }
        return ["AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN", "AWS_CREDENTIAL_EXPIRATION"]
    }

    /// Returns the sorted names of the variables whose values differ in `other`.
    func names(differingIn other: SecretVariables) -> [String] {
        Set(values.keys).union(other.values.keys).sorted().filter { name in
            guard let old = values[name], let new = other.values[name] else { return true }
            return !Self.areEqual(old, new)
        }
    }

    private static func areEqual(_ first: SecretBytes, _ second: SecretBytes) -> Bool {
        first === second
            || FetchedSecretValue(isText: true, bytes: first) == FetchedSecretValue(isText: true, bytes: second)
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
