internal import Encodings

/// A pattern of the names of secrets or parameters, with the wildcards and variables of policies: `prod/payments/*`,
/// `home/${aws:username}/*`, `ssm:/prod/*`.
package struct SecretPattern: Hashable, Sendable {
    /// Why a text is not a pattern, phrased to complete a sentence that starts with the text.
    package struct Invalid: Error {
        package let reason: String
    }

    /// Only variables that identify the caller are allowed. With one that a request can set, the grantee could choose
    /// which secrets it reaches.
    private static let allowedVariables = ["aws:username", "aws:userid", "aws:SourceIdentity"]
    private static let byteCountMax = 512
    private static let parameterPrefix = "ssm:"
    /// A hyphen and the six random characters that end a secret's ARN.
    private static let suffix = "-??????"

    /// A pattern of parameters always has a slash after `ssm:`.
    package let text: String

    package init(_ text: String) throws(Invalid) {
        let isForParameters = text.hasPrefix(Self.parameterPrefix)
        let name = String(text.trimmingPrefix(Self.parameterPrefix))
        let kind = isForParameters ? "parameters" : "secrets"
        let punctuation = isForParameters ? "-/_." : "-/_+=.@!"
        guard !name.hasPrefix("arn:") else {
            throw Invalid(reason: "is an ARN; give the secret's name, without the random suffix")
        }
        guard !name.hasSuffix("/") else {
            throw Invalid(reason: "ends in '/'; for the \(kind) in that folder, add '*'")
        }
        let path = isForParameters && !name.hasPrefix("/") ? "/" + name : name
        guard !name.isEmpty, path.utf8.count <= Self.byteCountMax, Self.isName(Glob(name).example, with: punctuation)
        else {
            throw Invalid(
                reason: "is not a name of \(kind): use up to 512 letters, digits and \(punctuation), "
                    + "the wildcards * and ?, and ${VARIABLE}")
        }
        for variable in Glob(name).variables where !Self.describesCaller(variable) {
            throw Invalid(
                reason: "has an unsupported variable; use \(Self.allowedVariables.joined(separator: ", ")) "
                    + "or aws:PrincipalTag/KEY")
        }
        self.text = isForParameters ? Self.parameterPrefix + path : path
    }

    /// The pattern that a grant's policy names with this ARN, or the name of the secret or parameter that has it.
    package init?(arn: String) {
        guard let arn = ARN(arn) else { return nil }
        if arn.service == "secretsmanager", let name = arn.resource(after: "secret:") {
            try? self.init(String(name.dropLast(Self.suffix.count)))
        } else if arn.service == "ssm", let path = arn.resource(after: "parameter/") {
            try? self.init(Self.parameterPrefix + "/" + path)
        } else {
            return nil
        }
    }

    private static func isName(_ text: String, with punctuation: String) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || punctuation.contains($0)) }
    }

    private static func describesCaller(_ variable: String) -> Bool {
        let key = variable.asciiLowercased
        let tagPrefix = "aws:principaltag/"
        return allowedVariables.contains { $0.lowercased() == key }
            || key.hasPrefix(tagPrefix) && isName(String(key.dropFirst(tagPrefix.count)), with: "-/_+=.@!")
    }

    package var isForParameters: Bool { text.hasPrefix(Self.parameterPrefix) }

    /// The pattern without `ssm:`.
    package var name: String { String(text.trimmingPrefix(Self.parameterPrefix)) }

    /// The last field of the ARNs. A secret's suffix has exactly six characters, so no wildcard in the name can match
    /// part of it.
    var resource: String { isForParameters ? "parameter\(name)" : "secret:\(name)\(Self.suffix)" }

    /// Whether the pattern is `FOLDER/*`, and `FOLDER` matches only paths whose contents the pattern covers.
    ///
    /// Policies also see a path with its trailing slash. So `FOLDER` must not be able to end in one, as `/prod/*` and
    /// `/prod?` can, which match `/prod/`. Of the variables, only a tag can be empty or contain a slash.
    var coversFolderWithoutSlash: Bool {
        guard name.hasSuffix("/*"), let last = name.dropLast(2).last else { return false }
        guard last == "}" else { return !"*?/".contains(last) }
        return Glob(name).variables.last?.contains("/") == false
    }

    package var hasVariables: Bool { !Glob(text).variables.isEmpty }

    package var usesUsernameVariable: Bool { Glob(text).variables.contains { $0.lowercased() == "aws:username" } }

    /// The literal prefix that all matching names share, without `ssm:`.
    package var prefix: String { String(name.prefix { !"*?$".contains($0) }) }

    /// - Parameter other: The name of a secret, or `ssm:` and the path of a parameter. A variable counts as `*`.
    package func matches(_ other: String) -> Bool {
        isForParameters == other.hasPrefix(Self.parameterPrefix) && Glob(text).overlaps(Glob(other))
    }

    /// Whether every name that `other` matches is matched by this pattern too.
    package func contains(_ other: SecretPattern) -> Bool {
        isForParameters == other.isForParameters && Glob(text).contains(Glob(other.text))
    }
}
