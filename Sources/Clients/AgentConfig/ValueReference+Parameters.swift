package import CommandLine
internal import Encodings

/// References to parameters of Parameter Store.
extension ValueReference {
    /// The prefix that marks a parameter name or path wherever a secret name is accepted.
    package static let parameterPrefix = "ssm:"

    private static let secretAliasPrefix = "/aws/reference/secretsmanager/"

    /// Returns the text after `ssm:`, or the whole text if it is a Parameter Store ARN. Returns nil if the text refers
    /// to a secret.
    package static func parameterPart(of text: String) -> String? {
        if text.utf8.starts(with: parameterPrefix.utf8) {
            return String(text.unicodeScalars.dropFirst(parameterPrefix.count))
        }
        return ARN(text)?.service == "ssm" ? text : nil
    }

    /// Parses `PARAMETER`, `PARAMETER:version` or `PARAMETER:label`, each with an optional `#member`, where PARAMETER
    /// is a name or an ARN.
    package static func parseParameter(_ text: String) throws(InvalidValue) -> ValueReference {
        let nameAndSelector = text.unicodeScalars.prefix { $0 != "#" }
        let member =
            nameAndSelector.count < text.unicodeScalars.count
            ? String(text.unicodeScalars.dropFirst(nameAndSelector.count + 1)) : nil
        guard member != "" else { throw InvalidValue("has no member after '#'; write it like ssm:/prod/db#host") }
        var fields = nameAndSelector.split(separator: ":", omittingEmptySubsequences: false).map { String($0) }
        var reference = ValueReference(id: fields[0], member: member)
        if fields.count > 2, fields[0] == "arn" {
            guard var arn = ARN(String(nameAndSelector)), arn.service == "ssm", arn.resource.hasPrefix("parameter/"),
                arn.description.isVisibleASCII
            else {
                throw InvalidValue(
                    "is not the ARN of a parameter, like arn:aws:ssm:eu-central-1:123456789012:parameter/prod/db/host")
            }
            fields = arn.resourceFields
            arn.resource = fields[0]
            reference.source.id = arn.description
            fields[0].trimPrefix("parameter")
        }
        try checkName(fields[0])
        reference.source.kind = .parameter
        guard let selector = fields.dropFirst().first else { return reference }
        guard fields.count == 2, isPathSegment(selector[...]) else {
            throw InvalidValue("needs one version or label after the name, like ssm:/prod/db/host:3")
        }
        if selector.allSatisfy(\.isNumber) {
            reference.source.versionID = selector
        } else {
            reference.source.stage = selector
        }
        return reference
    }

    /// - Returns: The path, beginning and ending with a slash. Both are optional in `text`.
    package static func parseParameterPath(_ text: String) throws(InvalidValue) -> String {
        let start = text.hasPrefix("/") ? text : "/" + text
        let path = start.hasSuffix("/") ? start : start + "/"
        guard path == "/" || isHierarchy(path.dropLast()) else {
            throw InvalidValue("is not a path of parameters, like ssm:/prod/app/")
        }
        try rejectSecretAlias(path)
        return path
    }

    private static func checkName(_ name: String) throws(InvalidValue) {
        try rejectSecretAlias(name)
        guard isPathSegment(name[...]) || isHierarchy(name[...]) else {
            throw InvalidValue(
                "has no name of a parameter; a name with levels begins with a slash, like ssm:/prod/db/host")
        }
    }

    /// Rejects Parameter Store's aliases for secrets, since a secret cannot be watched under such a name.
    private static func rejectSecretAlias(_ name: String) throws(InvalidValue) {
        if name.hasPrefix(secretAliasPrefix) {
            throw InvalidValue("stands for a secret; give only what follows \(secretAliasPrefix)")
        }
    }

    private static func isHierarchy(_ text: Substring) -> Bool {
        text.hasPrefix("/")
            && text.dropFirst().split(separator: "/", omittingEmptySubsequences: false).allSatisfy(isPathSegment)
    }

    private static func isPathSegment(_ text: Substring) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) }
    }
}

extension ValueReference.Source {
    /// A parameter's name with its version or label selector, as GetParameter expects it.
    package var nameWithSelector: String { [id, stage, versionID].compactMap { $0 }.joined(separator: ":") }
}
