package import AWSClient
package import AgentConfig
internal import CommandLine
package import Crypto
package import HTTPClient
internal import JSON
package import RotationClient

/// How a secret holds a database login that a built-in function rotates, as the cluster tells its readers.
package struct RotatingValue: Sendable {
    /// Has only the form and the members' names.
    package private(set) var shape: LoginShape
    /// Whether each rotation also changes the user.
    package let alternates: Bool

    init?(_ json: JSONValue?) {
        guard let json, let form = json["Form"]?.text.flatMap(LoginShape.Form.init) else { return nil }
        shape = LoginShape(form: form)
        shape.sources = json["Sources"]?.text.flatMap(LoginSources.init) ?? LoginSources()
        alternates = if case .bool(true)? = json["Alternates"] { true } else { false }
    }

    /// The member that is only the password. Nil for a bare password and for a URL.
    package var passwordMember: String? { shape.writtenSources.names[.password] }
    /// The members that name the user, alone or inside a URL.
    package var userMembers: [String] {
        shape.writtenSources.changedNames(includingUser: true).filter { $0 != passwordMember }
    }
}

extension FetchedVersions {
    /// Refuses the password of alternating users without the user of the same version. Each rotation changes both, so
    /// the program would send one user's password with the other's name.
    ///
    /// - Parameter others: All references whose values the program gets.
    package func requireUsers(of references: [ValueReference], among others: [ValueReference]) throws(ClientFailure) {
        for reference in references {
            guard let fetched = try? version(of: reference), let login = fetched.rotatingValue, login.alternates,
                let password = reference.member, password == login.passwordMember, let user = login.userMembers.first
            else { continue }
            let readers = others.filter { $0.member.map(login.userMembers.contains) ?? true }
            if distinctVersions(of: readers).contains(where: {
                ($0.arn, $0.versionID) == (fetched.arn, fetched.versionID)
            }) {
                continue
            }
            throw ClientFailure(
                ("\(fetched.name)#\(password) is read without its user, which each rotation changes too; "
                    + "take the user from \(fetched.name)#\(user), of the same version").asOneLine)
        }
    }
}

extension APIClient {
    /// Asks whether any version of a rotating secret has this password. Sends only its digest.
    ///
    /// - Returns: Nil if no stored version has it, but older ones may have been deleted.
    package func secret(_ arn: String, hadPassword password: SecretBytes) async throws(ClientFailure) -> Bool? {
        let answer = try await call("GetSecretValue") { json in
            json.member("SecretId", arn)
            json.member("VersionStage", VersionPlan.currentLabel)
            json.member("CheckLogin", true)
            json.member("PasswordDigest", SHA256.hash(password.bytes).hex)
        }.successBody()
        if answer["RotatingLogin"]?["HadPassword"] != nil { return true }
        return answer["RotatingLogin"]?["AtVersionLimit"] == nil ? false : nil
    }
}
