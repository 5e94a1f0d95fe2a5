/// setSecret, testSecret and the dry run for Valkey and Redis, where one user has two passwords. Each step is safe to
/// repeat or to interrupt at any point.
///
/// To avoid failed logins, the steps read the user's ACL over the admin connection first, and log in as the user only
/// with a password that the ACL lists.
struct ValkeySteps {
    private let request: Request
    private let currentLogin: Login

    init(request: Request) throws(Failure) {
        self.request = request
        currentLogin = try Login(request.current, named: "AWSCURRENT", for: .valkey)
    }

    func perform() throws(Failure) -> StepResult {
        do throws(Failure) {
            return try performAction()
        } catch  where error.isForbiddenCommand {
            throw Failure(error.stage, "\(error.reason). \(try rightsAdvice())")
        }
    }

    /// Lists all rules, since adding one twice does no harm. An application's user is not told to take them, because ACL
    /// SETUSER can grant any right.
    private func rightsAdvice() throws(Failure) -> String {
        let rules = try ValkeyServer.administratorRules + (canRewriteConfiguration() ? " +config|rewrite" : "")
        let saving = "Save that with ACL SAVE or in the configuration"
        guard request.administrator != nil else {
            return
                "To create an administrator, run: ACL SETUSER keeper on >PASSWORD \(rules) (on each server). \(saving), "
                + "store its login in a secret, and run \(LoginFormat.administratorCommand)"
        }
        let user = try administratorLogins()[0].user
        let escapedUser = user.replacing("\\", with: "\\\\").replacing("\"", with: "\\\"")
        return
            "As a user with all rights, run: ACL SETUSER \"\(escapedUser)\" \(rules) (on each server). \(saving), and check again"
    }

    private func performAction() throws(Failure) -> StepResult {
        guard request.action == .set || request.action == .test else { return try dryRun() }
        do throws(Failure) {
            return request.action == .set ? try setPasswords() : try testPendingPassword()
        } catch  where error.isWrongPassword && (try? isPendingPasswordEverywhere()) == true {
            // AWSCURRENT is refused, as after a rollback to the password that setSecret has removed.
            return StepResult(
                request.action == .set ? "The new password is set already." : "The new password works.",
                loggedInWith: .pending)
        }
    }

    /// Whether the pending password logs in on every server.
    private func isPendingPasswordEverywhere() throws(Failure) -> Bool {
        let pending = try pendingLogin()
        for login in try administratorLogins() {
            if request.administrator != nil {
                let server = try ValkeyServer(
                    .open(login, as: .administrator), canRewriteConfiguration: canRewriteConfiguration())
                guard try server.hashes(of: pending.user).contains(ValkeyServer.hash(pending.password)) else {
                    return false
                }
            }
            _ = try ValkeyConnection.open(
                Self.redirectedLogin(request.pending, to: login.server, named: "AWSPENDING"), as: .pending)
        }
        return true
    }

    private func setPasswords() throws(Failure) -> StepResult {
        let pending = try pendingLogin()
        let desiredHashes = Set([currentLogin, pending].map { ValkeyServer.hash($0.password) })
        let servers = try inspectServers().map(\.server)
        // The administrator's connection says nothing about the settings that testSecret will use.
        _ = try ValkeyConnection.open(pending.withCredentials(of: currentLogin), as: .pendingSettings)
        // Save first, so that a server that cannot save fails before any password has changed.
        for server in servers { try server.save() }
        for server in servers { try server.setPasswordHashes(desiredHashes, of: currentLogin.user) }
        return StepResult("The new password is set and saved.", loggedInWith: .current)
    }

    private func testPendingPassword() throws(Failure) -> StepResult {
        let pending = try pendingLogin()
        let expectedHashes = Set([currentLogin, pending].map { ValkeyServer.hash($0.password) })
        for (server, hashes) in try inspectServers() {
            guard hashes == expectedHashes else {
                var failure = Failure(
                    .login, "the passwords of '\(currentLogin.user)' at \(server.name) have changed since setSecret")
                failure.isWrongPassword = !hashes.contains(ValkeyServer.hash(pending.password))
                throw failure
            }
            _ = try ValkeyConnection.open(
                try Self.redirectedLogin(request.pending, to: server.name, named: "AWSPENDING"), as: .pending)
        }
        return StepResult("The new password works.", loggedInWith: .pending)
    }

    private func dryRun() throws(Failure) -> StepResult {
        let servers = try inspectServers()
        var isEncrypted = true
        var arePermissionsVerified = true
        var staleServers: [String] = []
        for (server, hashes) in servers {
            if try !server.dryRunSetPasswordHashes(of: currentLogin.user) { arePermissionsVerified = false }
            if hashes.contains(ValkeyServer.hash(currentLogin.password)) {
                let login = try Self.redirectedLogin(request.current, to: server.name, named: "AWSCURRENT")
                if try !ValkeyConnection.open(login, as: .current).isEncrypted { isEncrypted = false }
            } else {
                staleServers.append(server.name)
            }
        }
        let summary =
            "Network: \(servers.count == 1 ? "the server answers" : "\(servers.count) servers answer"). "
            + "Connection: \(currentLogin.connectionSummary(isEncrypted: isEncrypted)). "
            + "Login: AWSCURRENT works\(staleServers.isEmpty ? "" : ", except at \(staleServers.joined(separator: ", ")), which a rotation fixes"). "
            + "Rights: \(arePermissionsVerified ? "the administrator may set and save the passwords" : "Redis 6 cannot test them")."
        return StepResult(summary, loggedInWith: .current)
    }

    /// Returns every server with the user's password hashes, starting with the server that the secret names. Fails if a
    /// rotation would miss a server or break a login.
    private func inspectServers() throws(Failure) -> [(server: ValkeyServer, hashes: Set<String>)] {
        let canRewrite = try canRewriteConfiguration()
        var servers: [ValkeyServer] = []
        for login in try administratorLogins() {
            let connection = try ValkeyConnection.open(
                login, as: request.administrator == nil ? .current : .administrator)
            servers.append(try ValkeyServer(connection, canRewriteConfiguration: canRewrite))
        }
        try ValkeyServer.checkAllServersListed(servers)
        let user = currentLogin.user
        let secretHashes = secretPasswordHashes
        var inspectedServers: [(server: ValkeyServer, hashes: Set<String>)] = []
        for server in servers {
            let hashes = try server.hashes(of: user)
            // Require the current password on the first server. Otherwise anyone who can edit the secret could reset
            // any user's password.
            guard !inspectedServers.isEmpty || hashes.contains(ValkeyServer.hash(currentLogin.password)) else {
                var failure = Failure(
                    .login, "'\(user)' does not have the password of AWSCURRENT at \(server.name)",
                    refusal: .login(.current))
                failure.isWrongPassword = true
                throw failure
            }
            guard hashes.isSubset(of: secretHashes) else {
                throw Failure(
                    .secret,
                    "'\(user)' has a password at \(server.name) that the secret does not know. Move its clients to the secret, then remove it: "
                        + "ACL GETUSER lists the SHA-256 hashes, and ACL SETUSER with !HASH removes one")
            }
            try server.confirmNoServerLogsIn(as: user)
            inspectedServers.append((server, hashes))
        }
        return inspectedServers
    }

    // MARK: Secret values, each validated against the current one before connecting

    /// The hashes of the secret's own passwords, which a rotation may remove.
    private var secretPasswordHashes: Set<String> {
        var hashes: Set<String> = []
        for value in [request.current] + [request.pending].compactMap({ $0 }) + (request.versions ?? []) {
            if case .text(let password)? = value.members["password"] { hashes.insert(ValkeyServer.hash(password)) }
        }
        return hashes
    }

    private func pendingLogin() throws(Failure) -> Login {
        let pending = try loginOnSameServer(request.pending, named: "AWSPENDING")
        guard pending.hasUser(currentLogin.user) else {
            throw Failure(.secret, "AWSPENDING names another user than '\(currentLogin.user)'")
        }
        return pending
    }

    /// Returns one administrator login per server. Only the administrator's own secret may list the servers that
    /// receive its password.
    private func administratorLogins() throws(Failure) -> [Login] {
        let (value, name) = administratorSecret
        var logins = [try loginOnSameServer(value, named: name)]
        if request.administrator != nil {
            guard !logins[0].hasUser(currentLogin.user) else {
                let advice =
                    request.shape == nil
                    ? #"leave "masterarn" out"# : "name another user in \(LoginFormat.administratorCommand)"
                throw Failure(.secret, "the administrator is the user itself, and would lose its password; \(advice)")
            }
            for member in ["servers", "rewriteconfig"] where request.current.members[member] != nil {
                throw Failure(.secret, "\"\(member)\" belongs in \(name)")
            }
        }
        guard let member = value.members["servers"] else { return logins }
        guard case .text(let list) = member else {
            throw Failure(.secret, "\"servers\" in \(name) must be text, like \"a:6379,b:6379\"")
        }
        for address in list.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
            let login = try Self.redirectedLogin(value, to: String(address), named: name)
            if !logins.contains(where: { $0.server.lowercased() == login.server.lowercased() }) { logins.append(login) }
        }
        return logins
    }

    private func canRewriteConfiguration() throws(Failure) -> Bool {
        switch administratorSecret.value.members["rewriteconfig"] {
        case nil, .text("false"): false
        case .text("true"): true
        case .flag(let isOn): isOn
        default: throw Failure(.secret, "\"rewriteconfig\" in \(administratorSecret.name) must be true or false")
        }
    }

    /// The secret used for administration: the administrator's if there is one, otherwise the user's own.
    private var administratorSecret: (value: DatabaseSecret, name: String) {
        request.administrator.map { ($0, request.administratorName) } ?? (request.current, "AWSCURRENT")
    }

    private func loginOnSameServer(_ value: DatabaseSecret?, named name: String) throws(Failure) -> Login {
        let login = try Login(value, named: name, for: .valkey)
        guard login.server.lowercased() == currentLogin.server.lowercased() else {
            throw Failure(
                .secret,
                "\(name) names another host or port than AWSCURRENT: \(login.server) instead of \(currentLogin.server)")
        }
        return login
    }

    /// Returns the login for `value` redirected to `HOST:PORT`, subject to the usual host and TLS rules.
    private static func redirectedLogin(_ value: DatabaseSecret?, to address: String, named name: String)
        throws(Failure) -> Login
    {
        guard let colon = address.lastIndex(of: ":"), address.hasPrefix("[") || address.firstIndex(of: ":") == colon
        else {
            throw Failure(.secret, "each of \"servers\" in \(name) must be HOST:PORT or [ADDRESS]:PORT")
        }
        var value = value
        let host = address[..<colon]
        value?.members["host"] = .text(
            String(host.hasPrefix("[") && host.hasSuffix("]") ? host.dropFirst().dropLast() : host))
        value?.members["port"] = .text(String(address[colon...].dropFirst()))
        return try Login(value, named: "\"servers\" of \(name)", for: .valkey)
    }
}
