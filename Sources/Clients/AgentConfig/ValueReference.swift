package import CommandLine
internal import Encodings

/// A reference to a secret or a parameter, or to one member of its JSON value.
package struct ValueReference: Hashable, Sendable, CustomStringConvertible {
    package enum Kind: String, Sendable { case secret, parameter }

    /// Identifies what one call fetches. References with the same source resolve to the same version.
    package struct Source: Hashable, Sendable {
        /// Name or ARN.
        package var id: String
        /// If both `stage` and `versionID` are nil, the current version is used.
        package var stage: String?
        package var versionID: String?
        package var kind = Kind.secret

        /// For messages, like "the secret 'prod/db'".
        package var displayName: String { "the \(kind) '\(id)'" }
    }

    package var source: Source
    /// The JSON member to extract, or nil for the whole value.
    package var member: String?
    /// Whether the parameter must be a SecureString (true) or must not be one (false). Nil accepts any type.
    package var isSecureString: Bool?

    package init(id: String, member: String? = nil, stage: String? = nil, versionID: String? = nil) {
        source = Source(id: id, stage: stage, versionID: versionID)
        self.member = member
    }

    /// Parses `SECRET`, `SECRET#member`, or ECS's `SECRET:json-key:version-stage:version-id`, where SECRET is a name or
    /// an ARN. Text that starts with `ssm:` or a parameter ARN is parsed by ``parseParameter(_:)``.
    ///
    /// A name contains neither `#` nor `:`, so the first of them after the name selects the form, and a member may
    /// contain the other.
    package static func parse(_ text: String) throws(InvalidValue) -> ValueReference {
        if let parameter = parameterPart(of: text) { return try parseParameter(parameter) }
        let (id, rest) = try splitID(text)
        if rest.unicodeScalars.first == "#" {
            let member = String(rest.unicodeScalars.dropFirst())
            guard !member.isEmpty else { throw InvalidValue("has no member after '#'; write it like prod/db#password") }
            return ValueReference(id: id, member: member)
        }
        let fields = try fields(rest, named: ["json-key", "version-stage", "version-id"])
        return ValueReference(id: id, member: fields[0], stage: fields[1], versionID: fields[2])
    }

    /// Parses the text after `resolve:secretsmanager:` in CloudFormation:
    /// `SECRET:SecretString:json-key:version-stage:version-id`.
    package static func parseCloudFormation(_ text: String) throws(InvalidValue) -> ValueReference {
        let (id, rest) = try splitID(text)
        let fields = try fields(rest, named: ["SecretString", "json-key", "version-stage", "version-id"])
        guard rest.unicodeScalars.first != "#", fields[0] ?? "SecretString" == "SecretString" else {
            throw InvalidValue(
                "needs ':SecretString' between the secret and the member, like prod/db:SecretString:password")
        }
        return ValueReference(id: id, member: fields[1], stage: fields[2], versionID: fields[3])
    }

    /// The reference in a form that ``parse(_:)`` accepts.
    package var description: String {
        let memberSuffix = member.map { "#\($0)" } ?? ""
        if source.kind == .parameter { return Self.parameterPrefix + source.nameWithSelector + memberSuffix }
        guard source.stage != nil || source.versionID != nil else { return source.id + memberSuffix }
        return [source.id, member ?? "", source.stage ?? "", source.versionID ?? ""].joined(separator: ":")
    }

    /// Splits the text into the name or ARN and the remainder, which keeps its leading separator.
    private static func splitID(_ text: String) throws(InvalidValue) -> (id: String, rest: String) {
        let head = String(text.unicodeScalars.prefix { $0 != "#" })
        var id = String(head.unicodeScalars.prefix { $0 != ":" })
        if var arn = ARN(head), arn.service == "secretsmanager", arn.resource(after: "secret:") != nil,
            !arn.resourceFields[1].isEmpty
        {
            arn.resource = "secret:" + arn.resourceFields[1]
            id = arn.description
        } else if ARN(head) != nil || head.hasPrefix("arn:aws") { // A secret may be named "arn".
            throw InvalidValue(
                "is not the ARN of a secret, like arn:aws:secretsmanager:eu-central-1:123456789012:secret:prod/db-AbCdEf"
            )
        }
        guard id.isVisibleASCII else {
            throw InvalidValue("does not begin with the name or ARN of a secret, like prod/db#password")
        }
        return (id, String(text.unicodeScalars.dropFirst(id.unicodeScalars.count)))
    }

    /// Returns one value per name; nil for a field that is empty or omitted.
    private static func fields(_ rest: String, named names: [String]) throws(InvalidValue) -> [String?] {
        let fields = rest.unicodeScalars.split(separator: ":", omittingEmptySubsequences: false).dropFirst().map {
            $0.isEmpty ? nil : String($0)
        }
        guard fields.count <= names.count else {
            throw InvalidValue("has too many colons for SECRET:\(names.joined(separator: ":"))")
        }
        return fields + Array(repeating: nil, count: names.count - fields.count)
    }
}
