internal import Crypto
internal import ValueScanning

/// Finds the other values that hold a login's password, and that a rotation would leave stale.
package struct PasswordCopies {
    /// Bounds the recursion into JSON that is nested, or quoted in a string.
    private static let depthMax = 4

    private let login: DatabaseLogin
    /// The addresses at which a copy counts; nil for any, since a pooler has another host.
    private let servers: [LoginServer]?

    package init(of login: DatabaseLogin, onlyAt servers: [LoginServer]? = nil) {
        self.login = login
        self.servers = servers
    }

    /// Returns the names of the values that are copies, with `#` and the member's name for one inside a JSON object.
    package func names(in values: NamedValues) -> [String] { names(in: values, depth: 0) }

    private func names(in values: NamedValues, depth: Int) -> [String] {
        values.names.flatMap { name -> [String] in
            guard let value = values[name] else { return [] }
            if depth < Self.depthMax, let members = NamedValues(membersOf: value) {
                return names(in: members, depth: depth + 1).map { name + (depth == 0 ? "#" : ".") + $0 }
            }
            return isCopy(value, named: name, among: values) ? [name] : []
        }
    }

    private func isCopy(_ value: SecretBytes, named name: String, among values: NamedValues) -> Bool {
        if let parts = try? DatabaseURL(value).parts { return parts.mayBe(login) && isOnServer(parts.server) }
        guard login.password?.hasSameBytes(as: value.withoutFinalLineBreak) == true else {
            return isUnparsedCopy(value)
        }
        // An equal value need not be a password, nor one for this server.
        guard LoginSources.isNamedLikePassword(name) else { return false }
        let sources = LoginSources(password: name, among: values)
        do {
            let parts = try sources.parts(in: values)
            return (parts.engine != nil || parts.user != nil || sources.isNamedForDatabase) && parts.mayBe(login)
                && isOnServer(parts.server)
        } catch { return error != .otherEngine && sources.isNamedForDatabase }
    }

    /// An address that is not understood may be the same.
    private func isOnServer(_ server: LoginServer?) -> Bool {
        guard let servers, let server, let engine = login.engine else { return true }
        return servers.contains { $0.mayBe(server, engine) }
    }

    /// Searches a line of `.pgpass`, a connection string, or a URL of a scheme such as `r2dbc:postgresql`, for the user and the password.
    private func isUnparsedCopy(_ value: SecretBytes) -> Bool {
        guard let password = login.password, let user = login.user else { return false }
        guard ConnectionString.matches(value) else {
            return servers == nil && value.contains(SecretBytes(":\(user):", password, ""))
        }
        let spellings = [password, password.percentEncoded]
        guard
            spellings.contains(where: { value.contains(SecretBytes(":", $0, "@")) })
                || ["=", "='", "=\"", ": ", ": \"", "= "].contains(where: {
                    value.contains(SecretBytes($0, password, ""))
                }),
            user == login.engine?.defaultUser || value.contains(SecretBytes(utf8: user))
        else { return false }
        let hasHost = (servers ?? [login.server].compactMap { $0 }).contains {
            value.contains(SecretBytes(utf8: $0.host))
        }
        guard servers == nil, let scheme = URLScheme.text(of: value.trimmed) else { return servers == nil || hasHost }
        return hasHost || LoginEngine(mentionedIn: scheme) != nil
    }
}
