package import CommandLine

/// References to parameters of Parameter Store.
extension Reference {
    /// Begins the name or path of a parameter wherever that of a secret may stand.
    package static let parameterMark = "ssm:"

    /// `arn:partition:ssm:region:account:parameter/name`.
    private static let parameterARNFieldCount = 6
    private static let pathOfSecrets = "/aws/reference/secretsmanager/"

    /// What follows `ssm:` in a text, or the text itself if that is an ARN of the service. Nil for a text that is about secrets.
    package static func parameterPart(of text: String) -> String? {
        if text.utf8.starts(with: parameterMark.utf8) { return String(text.unicodeScalars.dropFirst(parameterMark.count)) }
        let fields = text.unicodeScalars.split(separator: ":", omittingEmptySubsequences: false).map { String($0) }
        return fields.count >= parameterARNFieldCount && fields[0] == "arn" && fields[2] == "ssm" ? text : nil
    }

    /// `PARAMETER`, `PARAMETER:version` or `PARAMETER:label`, each also with `#member`, where PARAMETER is a name or an ARN.
    package static func readParameter(_ text: String) throws(Objection) -> Reference {
        let selected = text.unicodeScalars.prefix { $0 != "#" }
        let member = selected.count < text.unicodeScalars.count ? String(text.unicodeScalars.dropFirst(selected.count + 1)) : nil
        guard member != "" else { throw Objection("has no member after '#'; write it like ssm:/prod/db#host") }
        let fields = selected.split(separator: ":", omittingEmptySubsequences: false).map { String($0) }
        let isARN = fields.count > 2 && fields[0] == "arn"
        try checkName(isARN ? try name(inARN: fields) : fields[0])

        let idFieldCount = isARN ? parameterARNFieldCount : 1
        var reference = Reference(id: fields.prefix(idFieldCount).joined(separator: ":"), member: member)
        reference.source.kind = .parameter
        guard let selector = fields.dropFirst(idFieldCount).first else { return reference }
        guard fields.count == idFieldCount + 1, isLevel(selector[...]) else {
            throw Objection("needs one version or label after the name, like ssm:/prod/db/host:3")
        }
        if selector.allSatisfy(\.isNumber) { reference.source.versionID = selector } else { reference.source.stage = selector }
        return reference
    }

    /// - Returns: The path, ending with a slash.
    package static func readParameterPath(_ text: String) throws(Objection) -> String {
        let path = text.hasSuffix("/") ? text : text + "/"
        guard path == "/" || isHierarchy(path.dropLast()) else { throw Objection("is not a path of parameters, like ssm:/prod/app/") }
        try refuseSecret(path)
        return path
    }

    private static func name(inARN fields: [String]) throws(Objection) -> String {
        guard fields.count >= parameterARNFieldCount, fields[2] == "ssm", fields[5].hasPrefix("parameter/"), fields.joined().isVisibleASCII else {
            throw Objection("is not the ARN of a parameter, like arn:aws:ssm:eu-central-1:123456789012:parameter/prod/db/host")
        }
        return String(fields[5].dropFirst("parameter".count))
    }

    private static func checkName(_ name: String) throws(Objection) {
        try refuseSecret(name)
        guard isLevel(name[...]) || isHierarchy(name[...]) else {
            throw Objection("has no name of a parameter; a name with levels begins with a slash, like ssm:/prod/db/host")
        }
    }

    /// Nobody can watch a secret under such a name.
    private static func refuseSecret(_ name: String) throws(Objection) {
        if name.hasPrefix(pathOfSecrets) { throw Objection("stands for a secret; give only what follows \(pathOfSecrets)") }
    }

    private static func isHierarchy(_ text: Substring) -> Bool {
        text.hasPrefix("/") && text.dropFirst().split(separator: "/", omittingEmptySubsequences: false).allSatisfy(isLevel)
    }

    private static func isLevel(_ text: Substring) -> Bool {
        !text.isEmpty && text.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "_.-".contains($0)) }
    }
}

extension Reference.Source {
    /// A parameter's name with its selector, as GetParameter takes it.
    var selectedName: String { [id, stage, versionID].compactMap { $0 }.joined(separator: ":") }
}
