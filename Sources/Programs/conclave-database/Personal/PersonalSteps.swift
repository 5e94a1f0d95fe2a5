import Glibc

/// The engine-independent steps of a personal login's rotation.
///
/// The server, the administrator and the role come from the function. The person may be able to write the secret, so
/// nothing in it decides whose access ends, or delays that.
struct PersonalSteps<Users: PersonalUsers> {
    /// How often to try to lock a user whose own statements hold its row.
    private static var lockAttemptsMax: Int { 5 }
    private static var pollMicroseconds: UInt32 { 50_000 }
    /// How long to wait for a connection to show its login, which it does once it has logged in or is idle.
    private static var identificationTimeout: Duration { .seconds(2) }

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
        session = try Users.Session.open(administrator, as: .administrator)
        users = try Users(session, owner: owner)
    }

    func perform() throws(Failure) -> StepResult {
        do throws(Failure) {
            switch request.action {
            case .set: return try setPassword()
            case .test: return try testPassword()
            case .check, .login: return try dryRun()
            case .revoke:
                let user = try revokeAccess().markedUsers.first
                let summary = user.map { "The user \(Self.lockedText($0))." } ?? "The user does not exist yet."
                return StepResult(summary, loggedInWith: .administrator)
            }
        } catch  where error.stage == .permissions {
            throw error.advising((try? users.statementsForMissingRights(toGrant: role)) ?? [])
        }
    }

    /// Ends the access first, so that any later failure leaves the user locked.
    private func setPassword() throws(Failure) -> StepResult {
        let (markedUsers, unidentified) = try revokeAccess()
        let warnings: Warnings
        do throws(Failure) {
            let login = try validLogin(request.pending, named: "AWSPENDING", markedUsers)
            let user = if let user = markedUsers.first { user } else { try users.createUser(login.user) }
            warnings = try users.activate(user, with: login, memberOf: role)
        } catch {
            throw markedUsers.first.map { Self.failure(error, afterLocking: $0) } ?? error
        }
        var result = StepResult(
            "The new password is set, and the user's sessions are ended.", loggedInWith: .administrator,
            warnings: warnings)
        result.remainingSessionsReason = try remainingSessionsReason(unidentified: unidentified)
        return result
    }

    private static func lockedText(_ user: Users.User) -> String {
        "'\(user.name)' is locked until a rotation succeeds"
    }

    /// Adds that the user is locked, unless a lost connection leaves that unknown.
    private static func failure(_ failure: Failure, afterLocking user: Users.User) -> Failure {
        failure.stage == .connection
            ? failure
            : Failure(failure.stage, "\(failure.reason)\nThe user \(lockedText(user))", refusal: failure.refusal)
    }

    /// Locks the secret's user, and ends its sessions. Without the lock, a session could change the new password just
    /// before it ends.
    ///
    /// - Returns: Also the connections that may be the user's.
    private func revokeAccess() throws(Failure) -> (markedUsers: [Users.User], unidentified: Set<UInt64>) {
        let markedUsers = try users.markedUsers()
        var unidentified: Set<UInt64> = []
        for user in markedUsers {
            do throws(Failure) { try lock(user) } catch  where error.stage == .permissions {
                revokeAccessWithoutLock(of: user)
                throw error
            }
            do throws(Failure) {
                var connections = try endSessions(of: user)
                // PostgreSQL reads the password when a login begins, and the lock only when it ends. So the lock alone
                // would let a login pass that ends after this step.
                if try users.discardPassword(of: user) { connections = try endSessions(of: user) }
                unidentified.formUnion(connections)
            } catch {
                throw Self.failure(error, afterLocking: user)
            }
        }
        return (markedUsers, unidentified)
    }

    /// Ends as much as the administrator's rights allow. The step fails anyway, so errors add nothing.
    private func revokeAccessWithoutLock(of user: Users.User) {
        _ = try? users.discardPassword(of: user)
        _ = try? endSessions(of: user)
        // A session may have set a password just before it ended.
        _ = try? users.discardPassword(of: user)
    }

    /// A session blocks the lock while it has an uncommitted change of its own password, or reads the table of accounts.
    private func lock(_ user: Users.User) throws(Failure) {
        for _ in 1..<Self.lockAttemptsMax {
            do throws(Failure) {
                // An administrator who may not end sessions must still lock the user.
                do throws(Failure) { _ = try users.terminateSessions(of: user) } catch
                    where error.stage == .permissions
                {}
                return try users.lock(user)
            } catch  where error.stage == .permissions {}
        }
        try users.lock(user)
    }

    /// Looks until no session of the user is left, since a session that was told to end can still finish a statement.
    ///
    /// The old password opens no session any more. So only the connections of the first look matter, and one that has
    /// once shown another login is settled.
    ///
    /// - Returns: The connections that have never shown their login.
    private func endSessions(of user: Users.User) throws(Failure) -> Set<UInt64> {
        let start = ContinuousClock.now
        var survey = try users.terminateSessions(of: user)
        while !survey.own.isEmpty || !survey.unidentified.isEmpty && .now < start + Self.identificationTimeout {
            guard .now < start + .seconds(serverTimeoutSeconds) else {
                throw Failure(
                    .permissions, "sessions of '\(user.name)' have not ended within \(serverTimeoutSeconds) seconds")
            }
            usleep(Self.pollMicroseconds)
            let candidates = survey.own.union(survey.unidentified)
            survey = try users.terminateSessions(of: user)
            survey.unidentified.formIntersection(candidates)
        }
        return survey.unidentified
    }

    /// Returns nil if the server shows every session that the user can have.
    private func remainingSessionsReason(unidentified: Set<UInt64> = []) throws(Failure) -> String? {
        var reason = try users.hiddenSessionsReason()
        if reason == nil, !unidentified.isEmpty {
            reason =
                "the server has not shown who has opened these connections: "
                + "\(unidentified.sorted().map(String.init).summary). Rotate again once they have logged in or ended"
        }
        guard try users.hasReplicas() else { return reason }
        return "the server has replicas, and a rotation ends no session on them. End the user's sessions there"
            + (reason.map { ". Also, \($0)" } ?? "")
    }

    /// Fails only if the password does not decide who logs in. The server may admit people from their own hosts alone,
    /// and the person's own settings can break a login.
    private func testPassword() throws(Failure) -> StepResult {
        let markedUsers = try users.markedUsers()
        // Ends a login that was halfway through its handshake during setSecret.
        var unidentified: Set<UInt64> = []
        for user in markedUsers { unidentified.formUnion(try endSessions(of: user)) }
        let login = try validLogin(request.pending, named: "AWSPENDING", markedUsers)
        let reason = try remainingSessionsReason(unidentified: unidentified)
        var result = StepResult("The new password works.", loggedInWith: .pending)
        var connection = administrator.withCredentials(of: login)
        connection.database = login.database
        var personalSession: Users.Session?
        do throws(Failure) {
            personalSession = try Users.Session.open(connection, as: .pending)
            try personalSession?.confirmLogin()
        } catch {
            if error.isWrongPassword || personalSession != nil && error.stage == .login { throw error }
            result = StepResult(
                "The new password is set.", loggedInWith: .administrator,
                warnings: ["the runner could not log in with it: \(error.reason)"])
        }
        result.remainingSessionsReason = reason
        result.provesNoSessions = reason == nil && !markedUsers.isEmpty
        return result
    }

    /// Never logs in as the person: a rotation repairs a password that the server refuses.
    private func dryRun() throws(Failure) -> StepResult {
        let markedUsers = try users.markedUsers()
        let login = try validLogin(request.pending, named: "the secret", markedUsers)
        var warnings: Warnings = []
        if let named = try? Login(request.current, named: "the secret", for: request.engine), !isOnServer(named) {
            let mismatch = "the secret names \(named.server), but this function manages \(administrator.server)"
            guard !markedUsers.isEmpty else {
                throw Failure(.secret, "\(mismatch). Remove \"host\" and \"port\", or choose another function")
            }
            warnings.append("\(mismatch); a rotation corrects the secret")
        }
        try users.dryRun(login, memberOf: role)
        let connection = administrator.connectionSummary(isEncrypted: session.isEncrypted)
        var result = StepResult(
            "Network: the server answers. Connection: \(connection). Login: the administrator works. "
                + "Rights: the administrator may set up '\(login.user)'.", loggedInWith: .administrator,
            warnings: warnings)
        result.remainingSessionsReason = try remainingSessionsReason()
        return result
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
}
