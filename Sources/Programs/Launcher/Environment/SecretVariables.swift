internal import AWSClient
internal import CommandLine
internal import Crypto
internal import HTTPClient

/// The variables that come from secrets, and the rules for adding one.
struct SecretVariables: Sendable {
    private(set) var values: [String: SecretBytes] = [:]
    /// One warning for each variable that was left out.
    private(set) var warnings: [String] = []
    /// The names of the variables that the program inherits.
    private let inheritedNames: Set<String>
    /// The variables that the user named explicitly.
    private var explicitNames: Set<String> = []
    /// The source of each variable that was added through `--secret` or `--prefix`.
    private var origins: [String: String] = [:]

    init(inheritedNames: Set<String>) { self.inheritedNames = inheritedNames }

    /// Sets a variable that the user named explicitly. Call it before ``setDerived(_:as:from:)``, which skips such
    /// variables.
    ///
    /// - Parameter origin: Describes the source of the value, for error messages.
    mutating func set(_ variable: String, to value: SecretBytes, from origin: String) throws(ClientFailure) {
        values[variable] = try Self.validatedValue(value, for: variable, from: origin)
        explicitNames.insert(variable)
    }

    /// Sets a variable whose name was chosen by the secret's writer, unless the variable is already set or is
    /// protected.
    mutating func setDerived(_ value: SecretBytes, as name: String, from origin: String) throws(ClientFailure) {
        guard let variable = VariableName.derived(from: name) else {
            throw ClientFailure("\(origin) gives no name for a variable; rename it")
        }
        guard !explicitNames.contains(variable) else { return }
        if let otherOrigin = origins.updateValue(origin, forKey: variable) {
            throw ClientFailure(
                "\(otherOrigin) and \(origin) both map to \(variable); rename one, or choose one with --env \(variable)=..."
            )
        }
        if VariableName.isProtected(variable) {
            warnings.append("\(origin) is left out: \(variable) can steer a program; to set it, name it with --env")
        } else if inheritedNames.contains(variable) {
            warnings.append(
                "\(origin) is left out: \(variable) is already set; to replace it, unset it or name it with --env")
        } else {
            values[variable] = try Self.validatedValue(value, for: variable, from: origin)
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
