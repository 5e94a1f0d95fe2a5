import Glibc

/// The engine-independent steps of a personal login's rotation.
///
/// The server, the administrator and the role come from the function. The person may be able to write the secret, so
/// nothing in it decides whose access ends, or delays that.
struct PersonalSteps<Users: PersonalUsers> {
    /// How often to try to lock a user whose own statements hold its row.
    private static var lockAttemptsMax: Int { 5 }
    private static var pollMicroseconds: UInt32 { 50_000 }

    private let request: Request
    private let role: String
    private let administrator: Login
    private let session: Users.Session
    private let users: Users

    init(request: Request) throws(Failure) {
        guard let owner = request.owner, let role = request.role, !role.isEmpty else {
            throw Failure(.request, "a personal login needs owner and role")
        }
        self.request = request
        self.role = role
        administrator = try Login(request.administrator, named: "the administrator's secret", for: request.engine)
        guard !administrator.isRedshift else { throw Failure(.secret, "Redshift has no personal logins") }
        session = try Users.Session.open(administrator, as: "the administrator")
        users = try Users(session, owner: owner)
    }

    /// Returns a description of what was done.
    func perform() throws(Failure) -> String {
        switch request.action {
        case .set: return try setPassword()
        case .test: return try testPassword()
        case .check, .login: return try dryRun()
        case .revoke:
            return try revokeAccess().first.map { "The user \(Self.lockedText($0))." } ?? "The user does not exist yet."
        }
    }

    /// Ends the access first, so that any later failure leaves the user locked.
    private func setPassword() throws(Failure) -> String {
        let markedUsers = try revokeAccess()
        let warnings: Warnings
        do throws(Failure) {
            let login = try validLogin(request.pending, named: "AWSPENDING", markedUsers)
            let user = if let user = markedUsers.first { user } else { try users.createUser(login.user) }
            warnings = try users.activate(user, with: login, memberOf: role)
        } catch {
            throw markedUsers.first.map { Self.failure(error, afterLocking: $0) } ?? error
        }
        return try "The new password is set, and the user's sessions are ended."
            + (warnings + replicaWarnings()).asNotes
    }

    private static func lockedText(_ user: Users.User) -> String {
        "'\(user.name)' is locked until a rotation succeeds"
    }

    /// Adds that the user is locked, unless a lost connection leaves that unknown.
    private static func failure(_ failure: Failure, afterLocking user: Users.User) -> Failure {
        failure.stage == .connection
            ? failure : Failure(failure.stage, "\(failure.reason)\nThe user \(lockedText(user))")
    }

    /// Locks the secret's user, and ends its sessions. Without the lock, a session could change the new password just
    /// before it ends.
    private func revokeAccess() throws(Failure) -> [Users.User] {
        let markedUsers = try users.markedUsers()
        for user in markedUsers {
            try lock(user)
            do throws(Failure) { try endSessions(of: user) } catch { throw Self.failure(error, afterLocking: user) }
        }
        return markedUsers
    }

    /// A session blocks the lock while it has an uncommitted change of its own password, or reads the table of accounts.
    private func lock(_ user: Users.User) throws(Failure) {
        // An administrator who may not end sessions must still lock the user.
        do throws(Failure) { _ = try users.terminateSessions(of: user) } catch {
            guard error.stage == .permissions else { throw error }
        }
        for _ in 1..<Self.lockAttemptsMax {
            do throws(Failure) { return try users.lock(user) } catch {
                guard error.stage == .permissions else { throw error }
                _ = try users.terminateSessions(of: user)
            }
        }
        try users.lock(user)
    }

    private func endSessions(of user: Users.User) throws(Failure) {
        let deadline = ContinuousClock.now + .seconds(serverTimeoutSeconds)
        while try users.terminateSessions(of: user) > 0 {
            guard .now < deadline else {
                throw Failure(
                    .permissions, "sessions of '\(user.name)' have not ended within \(serverTimeoutSeconds) seconds")
            }
            usleep(Self.pollMicroseconds)
        }
    }

    /// Fails only if the password does not decide who logs in. The server may admit people from their own hosts alone,
    /// and the person's own settings can break a login.
    private func testPassword() throws(Failure) -> String {
        let markedUsers = try users.markedUsers()
        // Ends a login that was halfway through its handshake during setSecret.
        for user in markedUsers { try endSessions(of: user) }
        let login = try validLogin(request.pending, named: "AWSPENDING", markedUsers)
        var connection = administrator.withCredentials(of: login)
        connection.database = login.database
        var personalSession: Users.Session?
        do throws(Failure) {
            personalSession = try Users.Session.open(connection, as: "AWSPENDING")
            try personalSession?.confirmLogin()
        } catch {
            if error.isWrongPassword || personalSession != nil && error.stage == .login { throw error }
            return "The new password is set." + ["the runner could not log in with it: \(error.reason)"].asNotes
        }
        return "The new password works."
    }

    /// Never logs in as the person: a rotation repairs a password that the server refuses.
    private func dryRun() throws(Failure) -> String {
        let markedUsers = try users.markedUsers()
        let login = try validLogin(request.pending, named: "the secret", markedUsers)
        var warnings = try replicaWarnings()
        if let named = try? Login(request.current, named: "the secret", for: request.engine), !isOnServer(named) {
            let mismatch = "the secret names \(named.server), but this function manages \(administrator.server)"
            guard !markedUsers.isEmpty else {
                throw Failure(.secret, "\(mismatch). Remove \"host\" and \"port\", or choose another function")
            }
            warnings.append("\(mismatch); a rotation corrects the secret")
        }
        try users.dryRun(login, memberOf: role)
        let connection = administrator.connectionSummary(isEncrypted: session.isEncrypted)
        return "Network: the server answers. Connection: \(connection). Login: the administrator works. "
            + "Rights: the administrator may set up '\(login.user)'." + warnings.asNotes
    }

    private func validLogin(_ value: DatabaseSecret?, named name: String, _ markedUsers: [Users.User]) throws(Failure)
        -> Login
    {
        try users.checkDirectConnection()
        let login = try Login(value, named: name, for: request.engine)
        guard isOnServer(login) else {
            throw Failure(.secret, "\(name) names another host or port than the administrator's secret")
        }
        if let other = markedUsers.first(where: { !login.hasUser($0.name) }) {
            throw Failure(
                .secret,
                "its user is '\(other.name)', not '\(login.user)'. Set \"username\" back, or drop that user in the database"
            )
        }
        try users.checkName(login.user)
        try users.checkRole(role)
        return login
    }

    private func isOnServer(_ login: Login) -> Bool { login.server.lowercased() == administrator.server.lowercased() }

    private func replicaWarnings() throws(Failure) -> Warnings {
        try users.hasReplicas() ? ["the server has replicas, and a rotation ends no session on them"] : []
    }
}
