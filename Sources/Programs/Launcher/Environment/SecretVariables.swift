internal import AWSClient
internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import HTTPClient
internal import SecretReader
internal import ValueScanning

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
        /// All that the value is made from.
        var references: [ValueReference] = []
        var kind = Kind.explicit
        /// The secrets and parameters from which the value comes.
        var sourceARNs: Set<String> = []
        /// The values of a project variable's placeholders, before and after each filter.
        var substitutedValues: [NamedValue] = []
        /// The source of the value, if the user has chosen another name for it.
        var reference: ValueReference?

        /// The reference with which `--env` would read the same value.
        var soleReference: ValueReference? { kind == .projectVariable ? reference : references.first }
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
    var logins = HeldLogins()
    /// The variables for which one source of a project replaces another.
    private(set) var layeredNames: Set<String> = []
    /// Every entry with its variable, from the highest precedence to the lowest.
    private(set) var offers: [(name: String, entry: Entry)] = []
    /// The entry with the highest precedence for each variable. Without a value, it has yielded to an inherited one.
    private(set) var winners: [String: Entry] = [:]
    /// The variables for which a group has a value, even if that value is left out.
    private var groupNames: Set<String> = []
    /// The listed secret or parameter behind each variable that has one.
    private(set) var listedSources: [String: ValueReference.Source] = [:]
    /// The inherited variables that were copies of a rotating login, and now follow their secrets.
    private(set) var followedNames: Set<String> = []
    let outerRun = OuterRun()
    /// The inherited variables that an outer `conclave run` has set.
    let outerNames: Set<String>
    /// Those of ``outerNames`` that the program must not inherit.
    var hiddenNames: Set<String> = []
    /// The other inherited variables, which somebody has set on purpose.
    let inheritedNames: Set<String>
    private let rules: VariableRules

    init(inheritedNames: Set<String>, rules: VariableRules = VariableRules()) {
        outerNames = inheritedNames.filter(outerRun.hasSet)
        self.inheritedNames = inheritedNames.subtracting(outerNames)
        self.rules = rules
        if let own = rules.environment, let outer = EnvironmentMarker.inherited, own.name != outer.name {
            hiddenNames = outerNames
        }
    }

    /// Sets a variable that the user named explicitly.
    mutating func set(_ entry: Entry) throws(ClientFailure) { try add(entry, as: entry.name) }

    /// Adds an entry of the `env` map, unless an explicit assignment or a group that was added before has the variable.
    mutating func addProjectVariable(_ entry: Entry) throws(ClientFailure) {
        if !groupNames.contains(entry.name) { try add(entry, as: entry.name) }
    }

    /// Notes for an inner `conclave run` what this one has chosen and set.
    mutating func addMarkers() throws(ClientFailure) {
        let marker = outerRun.marker(
            for: values.filter { winners[$0.key] != nil },
            outerNames: outerNames.subtracting(obsoleteInheritedNames).subtracting(values.keys), loginARNs: loginARNs)
        values[EnvironmentVariables.runSecrets] = marker
        maskedValues[EnvironmentVariables.runSecrets] = [NamedValue(marker, names: [], isCredential: true)]
        guard let environment = rules.environment else { return }
        let name = EnvironmentVariables.runEnvironment
        values[name] = try Self.validatedValue(
            SecretBytes(utf8: environment.text), for: name, from: "the environment's name")
    }

    mutating func blockFallbackProfile() { values[EnvironmentVariables.noFallbackProfile] = SecretBytes(utf8: "1") }

    mutating func copy(_ source: String, to variable: String) { values[variable] = values[source] }

    /// Adds the variables of one `--secret` or `--prefix`, whose names were chosen by the secrets' writer. Variables
    /// that were set before take precedence.
    mutating func addGroup(_ entries: [Entry]) throws(ClientFailure) {
        let earlierWinners = winners
        var origins: [String: String] = [:]
        for entry in entries {
            let origin = entry.origin
            guard let variable = rules.variable(for: entry.name) else {
                throw ClientFailure("\(origin) gives no name for a variable; rename it")
            }
            if earlierWinners[variable] == nil, !isOmitted(entry) {
                groupNames.insert(variable)
                if let otherOrigin = origins.updateValue(origin, forKey: variable) {
                    throw ClientFailure(
                        "\(otherOrigin) and \(origin) both map to \(variable); rename one, or choose one with --env \(variable)=..."
                    )
                }
            }
            guard try add(entry, as: variable) else { continue }
            if entry.kind == .loginMember, ["HOST", "PORT"].contains(variable), values[variable] != nil {
                warnings.append(
                    "\(origin) is set as \(variable), which many programs take as their own \(variable.lowercased()); \(loginAdvice)"
                )
            }
            // Members are usually written in lower case, but the program may read a name like `apiKey` as it is.
            if rules.names == nil, VariableName.isValid(entry.name),
                ![variable, variable.lowercased()].contains(entry.name)
            {
                try add(entry, as: entry.name)
            }
        }
    }

    /// Replaces an inherited copy of a rotating login.
    mutating func follow(_ variable: String, with value: SecretBytes) throws(ClientFailure) {
        guard var entry = winners[variable] else { return }
        if value.hasSameBytes(as: entry.value) { followedNames.insert(variable) }
        entry.value = value
        winners[variable] = entry
        offers.append((variable, entry))
        try set(variable, to: entry)
    }

    /// Returns the value that somebody has set on purpose; nil if there is none, or it is empty.
    func inheritedValue(_ name: String) -> SecretBytes? {
        inheritedNames.contains(name) ? EnvironmentVariables.secret(name) : nil
    }

    /// Whether the program gets the entry's value in that variable, from whichever source.
    func isInEffect(_ offer: (name: String, entry: Entry)) -> Bool {
        effectiveValue(offer.name)?.hasSameBytes(as: offer.entry.value) == true
    }

    private func effectiveValue(_ name: String) -> SecretBytes? {
        values[name] ?? (inheritedNames.contains(name) ? inheritedValue(name) ?? SecretBytes(utf8: "") : nil)
    }

    /// Returns whether the entry has the highest precedence among those for its variable.
    @discardableResult
    private mutating func add(_ entry: Entry, as variable: String) throws(ClientFailure) -> Bool {
        guard !isOmitted(entry) else {
            if outerNames.contains(variable) { hiddenNames.insert(variable) }
            return false
        }
        offers.append((variable, entry))
        if let winner = winners[variable] {
            if rules.environment != nil, winner.kind != .explicit, !entry.isLiteral,
                winner.sourceARNs.isDisjoint(with: entry.sourceARNs)
            {
                layeredNames.insert(variable)
            }
            return false
        }
        if entry.kind != .explicit, VariableName.isProtected(variable) {
            if EnvironmentVariables.secret(variable)?.hasSameBytes(as: entry.value) != true {
                warn(ofProtected: variable, entry)
            }
            return false
        }
        winners[variable] = entry
        if entry.kind == .explicit || rules.overridesInherited || !inheritedNames.contains(variable)
            || entry.kind == .loginMember && isDesktopUserName(variable)
        {
            try set(variable, to: entry)
        } else if isInEffect((variable, entry)) {
            maskedValues[variable] = entry.maskedValues(as: variable)
        }
        return true
    }

    /// Desktop sessions and sudo export `USERNAME`, so it was not set for the program, unless a password was too.
    private func isDesktopUserName(_ variable: String) -> Bool {
        variable == "USERNAME" && !inheritedNames.contains("PASSWORD")
            && ["USER", "LOGNAME"].compactMap(EnvironmentVariables.text).contains {
                $0 == EnvironmentVariables.text(variable)
            }
    }

    private mutating func warn(ofProtected variable: String, _ entry: Entry) {
        // Without --environment, --env would replace the project file.
        let environmentOption = rules.environment.map { "--environment \($0.name.asShellWord) " } ?? ""
        let assignment = entry.soleReference.map { "\(variable)=\($0)".asShellWord.asOneLine }
        let advice =
            assignment.map { "give \(environmentOption)--env \($0)" } ?? "put it into the environment of 'conclave run'"
        warnings.append("\(entry.origin) is left out: \(variable) can steer a program; to set it, \(advice)")
    }

    private var loginAdvice: String {
        rules.environment == nil
            ? "instead of --secret, name the login's members, like --env DB_PORT=NAME#port"
            : "remove the login from 'secrets', and name its members under 'env', like DB_PORT: \"{{secret:NAME#port}}\""
    }

    func isOmitted(_ entry: Entry) -> Bool { entry.isNull && rules.nulls != .text }

    private mutating func set(_ variable: String, to entry: Entry) throws(ClientFailure) {
        values[variable] = try Self.validatedValue(entry.value, for: variable, from: entry.origin)
        listedSources[variable] = entry.listedSource
        maskedValues[variable] = entry.maskedValues(as: variable)
    }

    /// The inherited variables that do not go with the new ones. AWS refuses a session's variables with any other key.
    var obsoleteInheritedNames: Set<String> {
        let name = "AWS_ACCESS_KEY_ID"
        guard let key = values[name], EnvironmentVariables.secret(name)?.hasSameBytes(as: key) == false else {
            return hiddenNames
        }
        return hiddenNames.union(["AWS_SESSION_TOKEN", "AWS_SECURITY_TOKEN", "AWS_CREDENTIAL_EXPIRATION"])
    }

    /// Returns the sorted names of the variables that the program would get with other values from `other`.
    func names(differingIn other: SecretVariables) -> [String] {
        Set(values.keys).union(other.values.keys).subtracting([EnvironmentVariables.runSecrets]).sorted().filter {
            name in
            guard let old = effectiveValue(name), let new = other.effectiveValue(name) else { return true }
            return !old.hasSameBytes(as: new)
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
