internal import CommandLine
internal import Secrets

/// A pattern of secret names, with the wildcards and variables of policies: `prod/payments/*`,
/// `home/${aws:username}/*`.
struct SecretPattern {
    /// Only variables that identify the caller are allowed. With one that a request can set, the grantee could choose
    /// which secrets it reaches.
    private static let allowedVariables = ["aws:username", "aws:userid", "aws:SourceIdentity"]
    private static let byteCountMax = 512

    let text: String

    init(_ text: String) throws(InvalidValue) {
        guard !text.hasPrefix("arn:") else {
            throw InvalidValue("is an ARN; give the secret's name, without the random suffix")
        }
        guard !text.hasPrefix("ssm:") else {
            throw InvalidValue(
                "names parameters, but grants cover only secrets; write an IAM policy with ssm: actions, and attach it with 'aws iam'"
            )
        }
        guard !text.hasSuffix("/") else { throw InvalidValue("ends in '/'; for the secrets in that folder, add '*'") }
        guard text.isVisibleASCII, text.utf8.count <= Self.byteCountMax, SecretName(Glob(text).example) != nil else {
            throw InvalidValue(
                "is not a name of secrets: use up to 512 letters, digits and -/_+=.@!, the wildcards * and ?, and ${VARIABLE}"
            )
        }
        for variable in Glob(text).variables where !Self.describesCaller(variable) {
            throw InvalidValue(
                "has an unsupported variable; use \(Self.allowedVariables.joined(separator: ", ")) or aws:PrincipalTag/KEY"
            )
        }
        self.text = text
    }

    private static func describesCaller(_ variable: String) -> Bool {
        let key = variable.lowercased()
        let tagPrefix = "aws:principaltag/"
        return allowedVariables.contains { $0.lowercased() == key }
            || (key.hasPrefix(tagPrefix) && SecretName(String(key.dropFirst(tagPrefix.count))) != nil)
    }

    /// The last field of the secrets' ARNs. The suffix has exactly six characters, so no wildcard in the name can match
    /// part of it.
    var resource: String { "secret:\(text)-??????" }

    var usesUsernameVariable: Bool { Glob(text).variables.contains { $0.lowercased() == "aws:username" } }

    /// The literal prefix that all matching names share.
    var prefix: String { String(text.prefix { !"*?$".contains($0) }) }
}
