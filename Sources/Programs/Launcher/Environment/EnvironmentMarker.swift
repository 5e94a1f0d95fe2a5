internal import CommandLine
internal import SecretReader

/// The project file and environment of a `conclave run`, which a nested one finds in a variable.
struct EnvironmentMarker: Equatable, Sendable {
    /// The marker of the nearest outer `conclave run` that used a project file.
    static var inherited: EnvironmentMarker? {
        guard let text = EnvironmentVariables.text(EnvironmentVariables.runEnvironment),
            let colon = text.firstRange(of: ":/")?.lowerBound
        else { return nil }
        return EnvironmentMarker(name: String(text[..<colon]), path: String(text[colon...].dropFirst()))
    }

    let name: String
    /// The file's ``ProjectFile/canonicalPath``.
    let path: String

    /// The variable's value, like `prod:/srv/shop/.conclave.yaml`.
    var text: String { "\(name):\(path)" }
}
