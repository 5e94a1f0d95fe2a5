internal import CommandLine
internal import Secrets

/// Names of secrets, with the wildcards and variables of policies: `prod/payments/*`, `home/${aws:username}/*`.
struct SecretPattern {
    /// Variables that say who calls. With one that a request sets, the holder of a grant could choose its secrets.
    private static let variables = ["aws:username", "aws:userid", "aws:SourceIdentity"]
    private static let byteCountMax = 512

    let text: String

    init(_ text: String) throws(Objection) {
        guard !text.hasPrefix("arn:") else { throw Objection("is an ARN; give the secret's name, without the random suffix") }
        guard !text.hasPrefix("ssm:") else {
            throw Objection("names parameters, but grants cover only secrets; write an IAM policy with ssm: actions, and attach it with 'aws iam'")
        }
        guard !text.hasSuffix("/") else { throw Objection("ends in '/'; for the secrets in that folder, add '*'") }
        guard text.isVisibleASCII, text.utf8.count <= Self.byteCountMax, SecretName(Glob(text).example) != nil else {
            throw Objection("is not a name of secrets: use up to 512 letters, digits and -/_+=.@!, the wildcards * and ?, and ${VARIABLE}")
        }
        for variable in Glob(text).variables where !Self.describesCaller(variable) {
            throw Objection("has an unsupported variable; use \(Self.variables.joined(separator: ", ")) or aws:PrincipalTag/KEY")
        }
        self.text = text
    }

    private static func describesCaller(_ variable: String) -> Bool {
        let (key, tags) = (variable.lowercased(), "aws:principaltag/")
        return variables.contains { $0.lowercased() == key } || (key.hasPrefix(tags) && SecretName(String(key.dropFirst(tags.count))) != nil)
    }

    /// The last field of their ARNs. The suffix has six characters, so no wildcard of the name can match a part of it.
    var resource: String { "secret:\(text)-??????" }

    var namesUser: Bool { Glob(text).variables.contains { $0.lowercased() == "aws:username" } }

    /// What all the names begin with.
    var prefix: String { String(text.prefix { !"*?$".contains($0) }) }
}
