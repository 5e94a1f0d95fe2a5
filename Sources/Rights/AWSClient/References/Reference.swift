package import CommandLine

/// Names a value without holding it: a secret or a parameter, or one member of its JSON.
package struct Reference: Hashable, Sendable, CustomStringConvertible {
    package enum Kind: String, Sendable { case secret, parameter }

    /// What one call fetches. References with the same source get the same version.
    package struct Source: Hashable, Sendable {
        /// Name or ARN.
        package var id: String
        /// Without either, the current version.
        package var stage: String?
        package var versionID: String?
        package var kind = Kind.secret

        /// For messages, like "the secret 'prod/db'".
        package var subject: String { "the \(kind) '\(id)'" }
    }

    /// `arn:partition:service:region:account:secret:name`.
    private static let arnFieldCount = 7

    package var source: Source
    /// Nil for the whole value.
    package var member: String?
    /// Whether the parameter must be a SecureString, or must not be one. Nil for any type.
    package var isSecureString: Bool?

    package init(id: String, member: String? = nil, stage: String? = nil, versionID: String? = nil) {
        source = Source(id: id, stage: stage, versionID: versionID)
        self.member = member
    }

    /// `SECRET`, `SECRET#member`, or ECS's `SECRET:json-key:version-stage:version-id`, where SECRET is a name or an ARN.
    /// After `ssm:`, or with the ARN of a parameter, the forms of ``readParameter(_:)``.
    ///
    /// A name holds neither sign, so the first one after it decides the form, and a member may hold the other.
    package static func read(_ text: String) throws(Objection) -> Reference {
        if let parameter = parameterPart(of: text) { return try readParameter(parameter) }
        let (id, rest) = try splitID(text)
        if rest.unicodeScalars.first == "#" {
            let member = String(rest.unicodeScalars.dropFirst())
            guard !member.isEmpty else { throw Objection("has no member after '#'; write it like prod/db#password") }
            return Reference(id: id, member: member)
        }
        let fields = try fields(rest, named: ["json-key", "version-stage", "version-id"])
        return Reference(id: id, member: fields[0], stage: fields[1], versionID: fields[2])
    }

    /// What follows `resolve:secretsmanager:` in CloudFormation: `SECRET:SecretString:json-key:version-stage:version-id`.
    package static func readCloudFormation(_ text: String) throws(Objection) -> Reference {
        let (id, rest) = try splitID(text)
        let fields = try fields(rest, named: ["SecretString", "json-key", "version-stage", "version-id"])
        guard rest.unicodeScalars.first != "#", fields[0] ?? "SecretString" == "SecretString" else {
            throw Objection("needs ':SecretString' between the secret and the member, like prod/db:SecretString:password")
        }
        return Reference(id: id, member: fields[1], stage: fields[2], versionID: fields[3])
    }

    /// In a form that ``read(_:)`` takes.
    package var description: String {
        let ending = member.map { "#\($0)" } ?? ""
        if source.kind == .parameter { return Self.parameterMark + source.selectedName + ending }
        guard source.stage != nil || source.versionID != nil else { return source.id + ending }
        return [source.id, member ?? "", source.stage ?? "", source.versionID ?? ""].joined(separator: ":")
    }

    /// The name or ARN, and the rest with the sign that begins it.
    private static func splitID(_ text: String) throws(Objection) -> (id: String, rest: String) {
        let fields = text.unicodeScalars.prefix { $0 != "#" }.split(separator: ":", omittingEmptySubsequences: false).map { String($0) }
        // A secret may be named "arn".
        let isARN = fields.count > 1 && fields[0] == "arn" && (fields.count > 5 || fields[1].hasPrefix("aws"))
        if isARN, fields.count < arnFieldCount || fields[2] != "secretsmanager" || fields[5] != "secret" || fields[6].isEmpty {
            throw Objection("is not the ARN of a secret, like arn:aws:secretsmanager:eu-central-1:123456789012:secret:prod/db-AbCdEf")
        }
        let id = fields.prefix(isARN ? arnFieldCount : 1).joined(separator: ":")
        guard id.isVisibleASCII else { throw Objection("does not begin with the name or ARN of a secret, like prod/db#password") }
        return (id, String(text.unicodeScalars.dropFirst(id.unicodeScalars.count)))
    }

    /// One for each name; nil for a field that is empty or left out.
    private static func fields(_ rest: String, named names: [String]) throws(Objection) -> [String?] {
        let fields = rest.unicodeScalars.split(separator: ":", omittingEmptySubsequences: false).dropFirst().map { $0.isEmpty ? nil : String($0) }
        guard fields.count <= names.count else { throw Objection("has too many colons for SECRET:\(names.joined(separator: ":"))") }
        return fields + Array(repeating: nil, count: names.count - fields.count)
    }
}
