internal import AgentConfig
internal import CommandLine
internal import Crypto
internal import JSON
internal import SecretReader

/// Finds mappings that take the password of alternating users without the user. Each rotation changes both, so the
/// program would send one user's password with the other user's name.
struct AlternatingUserCheck {
    private static let passwordSuffixes = ["password", "passwd", "pass", "pwd"]
    private static let userSuffixes = ["username", "user_name", "user"]
    /// These servers keep one user with two passwords, even with an administrator.
    private static let singleUserEngines = ["valkey", "redis"]

    /// All references of the selection.
    let references: [ValueReference]
    let versions: FetchedVersions

    var warnings: [String] {
        var warnings: [String] = []
        for reference in references {
            guard let password = reference.member, let version = try? versions.version(of: reference),
                let user = Self.alternatingUserMember(beside: password, in: version), !isRead(user, of: version)
            else { continue }
            let warning =
                "the member '\(password)' of '\(version.name)' is read without '\(user)', but each rotation alternates the user, "
                + "so logins will fail; take the user from \(version.name)#\(user) too"
            if !warnings.contains(warning.asOneLine) { warnings.append(warning.asOneLine) }
        }
        return warnings
    }

    private func isRead(_ member: String, of version: FetchedVersion) -> Bool {
        references.contains { reference in
            reference.member ?? member == member && (try? versions.version(of: reference))?.arn == version.arn
        }
    }

    /// Returns the name of the member that has the user of a password, if that user alternates.
    private static func alternatingUserMember(beside password: String, in version: FetchedVersion) -> String? {
        let name = password.lowercased()
        guard let suffix = passwordSuffixes.first(where: name.hasSuffix), let members = try? version.parseObject()
        else { return nil }
        let userNames = userSuffixes.map { String(name.dropLast(suffix.count)) + $0 }
        guard let user = members.first(where: { userNames.contains($0.name.lowercased()) }) else { return nil }
        let login = JSONValue.object(members)
        func text(_ member: String) -> String? {
            if case .secret(let bytes)? = login[member] { bytes.unwipedString } else { nil }
        }
        guard !singleUserEngines.contains(text("engine")?.lowercased() ?? "") else { return nil }
        let hasAdministrator = password == "password" && text("masterarn") != nil
        return hasAdministrator || text(user.name)?.hasSuffix("_clone") == true ? user.name : nil
    }
}
