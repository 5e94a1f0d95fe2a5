internal import CommandLine
internal import Crypto

/// What the outer `conclave run` commands have set, as they note it in a variable. A variable that has another value
/// now was set on purpose in between.
struct OuterRun: Sendable {
    private static let digestLength = 12
    /// More digests would not fit into one variable.
    private static let digestsMax = 9_000
    /// Begins the digest of an ARN.
    private static let arnMark = ":"
    /// The kernel's random boot ID. It is in no variable, so a log of the environment does not allow testing guesses.
    private static let key = try? TextFile.content("/proc/sys/kernel/random/boot_id")

    /// Of variables with their values, and of the ARNs from which logins came.
    private let digests = Set((EnvironmentVariables.text(EnvironmentVariables.runSecrets) ?? "").split(separator: ","))

    func hasSet(_ name: String) -> Bool {
        !digests.isEmpty && digests.contains(Self.digest(name, EnvironmentVariables.secret(name)))
    }

    func hasReadLogin(from arn: String) -> Bool { digests.contains(Self.arnMark + Self.digest(arn, nil)) }

    /// Returns the variable's value for the next inner run. It has no digest of a value that the program does not get.
    ///
    /// - Parameter outerNames: The outer runs' variables that the program inherits.
    func marker(for values: [String: SecretBytes], outerNames: Set<String>, loginARNs: [String]) -> SecretBytes {
        var all = digests.filter { $0.hasPrefix(Self.arnMark) }
        all.formUnion(loginARNs.map { Self.arnMark + Self.digest($0, nil) })
        all.formUnion(values.map(Self.digest))
        all.formUnion(outerNames.map { Self.digest($0, EnvironmentVariables.secret($0)) })
        return SecretBytes(utf8: all.sorted().prefix(Self.digestsMax).joined(separator: ","))
    }

    /// Without a key, it covers only the name.
    private static func digest(_ name: String, _ value: SecretBytes?) -> Substring {
        let parts = if let key, let value { [key, value] } else { [SecretBytes]() }
        return SHA256.hash(SecretBytes(joining: [SecretBytes(utf8: name + "=")] + parts).bytes).hex.prefix(digestLength)
    }
}
