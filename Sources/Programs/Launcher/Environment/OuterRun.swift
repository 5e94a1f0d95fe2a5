internal import CommandLine
internal import Crypto

/// What the outer `conclave run` commands have set, as they note it in a variable. A variable that has another value
/// now was set on purpose in between.
struct OuterRun: Sendable {
    private static let digestLength = 12
    /// More digests would not fit into one variable.
    private static let digestsMax = 10_000

    /// Of variables with their values, and of the ARNs from which logins came.
    private let digests = Set((EnvironmentVariables.text(EnvironmentVariables.runSecrets) ?? "").split(separator: ","))

    func hasSet(_ name: String) -> Bool {
        !digests.isEmpty && digests.contains(Self.digest(name, EnvironmentVariables.secret(name)))
    }

    func hasReadLogin(from arn: String) -> Bool { digests.contains(Self.digest(arn, nil)) }

    /// Returns the variable's value for the next inner run.
    func marker(adding values: [String: SecretBytes], loginARNs: [String]) -> SecretBytes {
        let all = digests.union(values.map(Self.digest) + loginARNs.map { Self.digest($0, nil) })
        return SecretBytes(utf8: all.sorted().prefix(Self.digestsMax).joined(separator: ","))
    }

    private static func digest(_ name: String, _ value: SecretBytes?) -> Substring {
        SHA256.hash(SecretBytes(name + "=", value ?? SecretBytes(utf8: ""), "").bytes).hex.prefix(digestLength)
    }
}
