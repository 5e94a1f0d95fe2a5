internal import SecretReader

/// The options that decide how values become variables. An option that is not given has its default.
struct VariableRules: Sendable {
    typealias Names = VariableName.Style
    typealias Nulls = RunOptions.Nulls

    var names: Names?
    var nulls: Nulls?
    /// Whether `--secret`, `--prefix` and the project file replace inherited variables.
    var overridesInherited = false
    /// Nil without a project file.
    var environment: EnvironmentMarker?

    /// Returns the variable for a member, or for a secret in a folder. Nil for an empty name.
    func variable(for name: String) -> String? { (names ?? .upper).variable(for: name) }
}
