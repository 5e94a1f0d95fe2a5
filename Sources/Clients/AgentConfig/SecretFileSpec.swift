package import CommandLine
package import Glibc

/// A secret, or one member of a secret, that the agent keeps up to date in a file.
package struct SecretFileSpec: Equatable, Sendable {
    /// By default the file is read-only, and only for its owner.
    package static let modeDefault: mode_t = 0o400

    package var reference: ValueReference
    package var path: String
    package var mode = modeDefault
    /// The file's owner; nil means the user who runs the agent.
    package var owner: FileOwner?

    /// Parses `NAME=PATH`, where NAME is any secret reference.
    package static func parse(_ text: String) throws(InvalidValue) -> SecretFileSpec {
        let (name, path) = try split(text, form: "NAME=PATH, like prod/db=/run/app/db")
        return SecretFileSpec(reference: try ValueReference.parse(name), path: path)
    }

    /// Splits at the last `=`, since a name may contain that character too.
    fileprivate static func split(_ text: String, form: String) throws(InvalidValue) -> (name: String, path: String) {
        guard let equalsIndex = text.lastIndex(of: "="), equalsIndex != text.startIndex,
            text.index(after: equalsIndex) != text.endIndex
        else {
            throw InvalidValue("is not \(form)")
        }
        return (
            String(text[..<equalsIndex]), try SettingParser.outputFile(String(text[text.index(after: equalsIndex)...]))
        )
    }

    /// Parses a file mode in octal, as chmod(1) does.
    ///
    /// YAML 1.1 libraries rewrite an unquoted 0640 as 416, so digits without a leading zero are accepted only if they
    /// form a typical mode.
    package static func parseMode(_ text: String) throws(InvalidValue) -> mode_t {
        let mode = mode_t(text, radix: 8).flatMap { $0 <= 0o777 && $0 & 0o400 != 0 ? $0 : nil }
        if !text.hasPrefix("0"), mode.map(isTypicalMode) != true, let decimal = mode_t(text),
            (0o400...0o777).contains(decimal)
        {
            let octal = String(decimal, radix: 8)
            throw InvalidValue(
                "looks like 0\(octal) that a YAML tool has rewritten in decimal: quote it with a leading zero, like \"0\(octal)\""
            )
        }
        guard let mode else {
            throw InvalidValue("is not a mode with which the owner can read the file, like \"0400\" or \"0440\"")
        }
        guard mode & 0o002 == 0 else {
            throw InvalidValue("lets everybody change the secret's file: use a mode like \"0400\" or \"0440\"")
        }
        return mode
    }

    /// Whether every class with any permission can read, the group has no more permissions than the owner, and others
    /// have no more than the group.
    private static func isTypicalMode(_ mode: mode_t) -> Bool {
        let owner = mode >> 6
        let group = (mode >> 3) & 7
        let others = mode & 7
        return [group, others].allSatisfy { $0 == 0 || $0 & 4 != 0 } && group & ~owner == 0 && others & ~group == 0
    }
}

/// A template whose rendered output the agent keeps up to date in a file.
package struct TemplateFileSpec: Equatable, Sendable {
    /// The path of the template source.
    package var template: String
    package var path: String
    package var mode = SecretFileSpec.modeDefault
    /// The file's owner; nil means the user who runs the agent.
    package var owner: FileOwner?

    /// Parses `TEMPLATE=PATH`.
    package static func parse(_ text: String) throws(InvalidValue) -> TemplateFileSpec {
        let (template, path) = try SecretFileSpec.split(
            text, form: "TEMPLATE=PATH, like /etc/app/app.yaml.template=/run/app/app.yaml")
        return TemplateFileSpec(template: template, path: path)
    }
}

/// The user and group that should own a file.
package struct FileOwner: Hashable, Sendable {
    package var user: uid_t
    /// Nil leaves the group unchanged.
    package var group: gid_t?

    /// Parses `USER` or `USER:GROUP`, each a name or a number.
    package static func parse(_ text: String) throws(InvalidValue) -> FileOwner {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false).map(String.init)
        guard (1...2).contains(parts.count), let user = uid_t(parts[0]) ?? getpwnam(parts[0])?.pointee.pw_uid else {
            throw InvalidValue("names no user of this machine")
        }
        guard parts.count == 2 else { return FileOwner(user: user) }
        guard let group = gid_t(parts[1]) ?? getgrnam(parts[1])?.pointee.gr_gid else {
            throw InvalidValue("names no group of this machine")
        }
        return FileOwner(user: user, group: group)
    }
}
