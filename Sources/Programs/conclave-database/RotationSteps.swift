/// The engine-independent logic of setSecret, testSecret and the dry run. Each step is safe to repeat or to interrupt
/// at any point.
struct RotationSteps<Database: DatabaseSession> {
    private typealias Candidate = (login: Login, label: LoginLabel)

    private let request: Request
    private let currentLogin: Login

    init(request: Request) throws(Failure) {
        self.request = request
        currentLogin = try Login(request.current, named: "AWSCURRENT", for: request.engine)
    }

    func perform() throws(Failure) -> StepResult {
        switch (request.action, request.users) {
        case (.revoke, _), (_, .personal): throw Failure(.request, "it is for a personal user")
        case (.set, .single): try setOwnPassword()
        case (.set, .alternating): try setOtherUserPassword()
        case (.test, _): try testPendingPassword()
        case (.check, _): try dryRun()
        case (.login, _): try testCurrentPassword()
        }
    }

    private func setOwnPassword() throws(Failure) -> StepResult {
        let pending = try pendingLogin()
        let (session, login, label) = try logInAsCurrent(or: [(pending, .pending)] + abandonedLogins + previousLogins)
        if label != .current { try session.checkNoSameNameAccount(has: currentLogin.password) }
        guard label != .pending || session.isPasswordExpired else {
            // Only the pending password logs in, so nothing that is left to do may hold the rotation back.
            let warnings: Warnings
            do throws(Failure) { warnings = try session.retireOldPassword() } catch { warnings = [error.reason] }
            return result("The new password is set already.", label, warnings)
        }
        // After any other login the application is locked out already, and only this rotation repairs that.
        let warnings = label == .current ? try checkClient(of: session) : []
        try checkSettings(of: pending, with: login)
        try session.setOwnPassword(pending.password)
        return result("The new password is set.", label, try warnings + session.retireOldPassword())
    }

    /// Logs in as the other user only if the current one is refused: the new password fails until it is set, and
    /// servers count failed logins.
    private func setOtherUserPassword() throws(Failure) -> StepResult {
        let pending = try pendingLogin()
        let administrator = try administratorLogin()
        // Log in as the current user first: naming a user in a secret must not be enough to make the administrator act
        // on it.
        let (session, _, label) = try logInAsCurrent(or: [(pending, .pending)])
        guard label == .current else {
            return result(
                "The new password is set already.", label,
                ["AWSCURRENT is refused, so the two users' rights were not compared"])
        }
        let clientWarnings = try checkClient(of: session)
        try checkSettings(of: pending, with: currentLogin)
        let warnings = try asAdministrator(administrator, of: session) { administrator throws(Failure) in
            try administrator.ensureAlternateUser(pending, clonedFrom: session)
        }
        return result("The new password is set.", label, clientWarnings + warnings)
    }

    /// Fails if the application's own client would not get the login that the rotation tests.
    private func checkClient(of session: Database) throws(Failure) -> Warnings {
        guard let defaults = request.clientDefaults else { return [] }
        return try session.clientMismatch(defaults, alternates: request.users == .alternating)?
            .enforce(isDryRun: request.action == .check) ?? []
    }

    /// Runs `work` in the administrator's session. If the server refuses it, says how to grant what is missing.
    private func asAdministrator(
        _ login: Login, of userSession: Database, _ work: (Database) throws(Failure) -> Warnings
    ) throws(Failure) -> Warnings {
        let session = try Database.openAsAdministrator(login)
        do throws(Failure) {
            return try work(session)
        } catch  where error.stage == .permissions {
            let statements = try? session.statementsForMissingRights(
                toCreate: currentLogin.alternateUser, clonedFrom: userSession)
            throw error.advising(statements ?? [])
        }
    }

    /// Fails unless the pending version's settings reach the server, since testSecret and applications will use them.
    private func checkSettings(of pending: Login, with workingLogin: Login) throws(Failure) {
        guard !pending.connectsLike(workingLogin) else { return }
        _ = try Database.openAsApplication(pending.withCredentials(of: workingLogin), as: .pendingSettings)
    }

    private func testPendingPassword() throws(Failure) -> StepResult {
        guard try !logIn(pendingLogin(), .pending).isPasswordExpired else {
            throw Failure(.login, "the password of AWSPENDING has expired; retry the rotation to set it again")
        }
        return StepResult("The new password works.", loggedInWith: .pending)
    }

    private func testCurrentPassword() throws(Failure) -> StepResult {
        _ = try logIn(currentLogin, .current)
        return StepResult("The current password works.", loggedInWith: .current)
    }

    private func dryRun() throws(Failure) -> StepResult {
        func connectionSummary(_ session: Database, _ label: LoginLabel) -> String {
            "Network: the server answers. Connection: \(currentLogin.connectionSummary(isEncrypted: session.isEncrypted)). Login: \(label.rawValue) works."
        }
        guard request.users == .alternating else {
            // A rotation that is failing may have set its password already.
            let pending: [Candidate] = (try? [(pendingLogin(), .pending)]) ?? []
            let (session, _, label) = try logInAsCurrent(
                or: pending + (request.isFirstRotation == true ? previousLogins : []))
            guard label != .previous else {
                throw Failure.refusedLogin(
                    "AWSCURRENT is refused but AWSPREVIOUS works, which a rotation repairs", as: .repairable)
            }
            if label != .current { try session.checkNoSameNameAccount(has: currentLogin.password) }
            let warnings =
                label == .current
                ? try checkClient(of: session)
                : ["the database has the password of AWSPENDING and refuses AWSCURRENT: retry the rotation"]
            return result(
                "\(connectionSummary(session, label)) Rights: the user may change its password.", label,
                try warnings + session.dryRunSetOwnPassword())
        }
        let administrator = try administratorLogin()
        let session = try logIn(currentLogin, .current)
        let clientWarnings = try checkClient(of: session)
        let warnings = try asAdministrator(administrator, of: session) { administrator throws(Failure) in
            try administrator.dryRunEnsureAlternateUser(currentLogin.alternateUser, clonedFrom: session)
        }
        return result(
            "\(connectionSummary(session, .current)) Rights: the administrator may set up the other user.", .current,
            clientWarnings + warnings
        )
    }

    private func result(_ summary: String, _ label: LoginLabel, _ warnings: Warnings) -> StepResult {
        var warnings = warnings
        if request.users == .single, request.current.members["masterarn"] != nil {
            warnings.append(
                "this function rotates one user, and ignores \"masterarn\". To alternate, run "
                    + "\(LoginFormat.administratorCommand), or use a function of --kind \(request.engine)-alternating-users"
            )
        }
        return StepResult(summary, loggedInWith: label, warnings: warnings)
    }

    // MARK: Logging in

    private func logIn(_ login: Login, _ label: LoginLabel) throws(Failure) -> Database {
        let session = try Database.openAsApplication(login, as: label)
        try session.confirmLogin()
        return session
    }

    /// Tries the current password first, so that a normal rotation causes no failed login. Then tries the
    /// `fallbacks`. Moves on only after a wrong-password error, and tries no password twice.
    private func logInAsCurrent(or fallbacks: [Candidate]) throws(Failure) -> (Database, Login, LoginLabel) {
        let refusal: Failure
        do throws(Failure) {
            return (try logIn(currentLogin, .current), currentLogin, .current)
        } catch {
            guard error.isWrongPassword else { throw error }
            refusal = error
        }
        var refusedPasswords = [Array(currentLogin.password.utf8)]
        for (login, label) in fallbacks {
            guard !refusedPasswords.contains(Array(login.password.utf8)) else { continue }
            do throws(Failure) {
                return (try logIn(login, label), login, label)
            } catch {
                // MySQL gives varying errors for an alternate user that does not exist yet.
                guard error.isWrongPassword || request.users == .alternating else { throw error }
                refusedPasswords.append(Array(login.password.utf8))
            }
        }
        throw refusal
    }

    // MARK: Other secret values, each validated against the current one before connecting

    private func pendingLogin() throws(Failure) -> Login {
        let pending = try loginOnSameServer(request.pending, named: "AWSPENDING")
        let expectedUser = request.users == .single ? currentLogin.user : currentLogin.alternateUser
        guard pending.hasUser(expectedUser) else {
            throw Failure(.secret, "AWSPENDING names another user than '\(expectedUser)'")
        }
        return pending
    }

    /// The previous password, in case the secret was given one that never reached the database. It gets the current
    /// connection settings, so that an old version cannot turn TLS off.
    private var previousLogins: [Candidate] {
        guard let previous = try? loginOnSameServer(request.previous, named: "AWSPREVIOUS"),
            previous.hasUser(currentLogin.user)
        else { return [] }
        return [(currentLogin.withCredentials(of: previous), .previous)]
    }

    /// The passwords of abandoned rotations with the current settings, since theirs may be why they failed.
    private var abandonedLogins: [Candidate] {
        (request.abandoned ?? []).compactMap { value in
            guard case .text(let user)? = value.members["username"], currentLogin.hasUser(user),
                case .text(let password)? = value.members["password"]
            else { return nil }
            var login = currentLogin
            login.password = password
            return (login, .abandoned)
        }
    }

    private func administratorLogin() throws(Failure) -> Login {
        var administrator = try loginOnSameServer(
            request.administrator, named: request.administratorName)
        guard !administrator.hasUser(currentLogin.user), !administrator.hasUser(currentLogin.alternateUser) else {
            throw Failure(.secret, "the administrator is one of the two users, and would lose its own password")
        }
        // The engine selects the statements that the administrator runs, so anyone who can write the user's secret must
        // not be able to choose it.
        guard administrator.isRedshift == currentLogin.isRedshift else {
            throw Failure(
                .secret, "\"engine\" must be redshift in both AWSCURRENT and the administrator's secret, or in neither")
        }
        // PostgreSQL requires a database to log in.
        if request.engine == .postgresql, administrator.database == nil {
            administrator.database = currentLogin.database
        }
        // Redshift's privileges are copied only in the database that the administrator is connected to.
        if currentLogin.isRedshift { administrator.database = currentLogin.database }
        return administrator
    }

    private func loginOnSameServer(_ value: DatabaseSecret?, named name: String) throws(Failure) -> Login {
        let login = try Login(value, named: name, for: request.engine)
        guard login.server.lowercased() == currentLogin.server.lowercased() else {
            throw Failure(
                .secret,
                "\(name) names another host or port than AWSCURRENT: \(login.server) instead of \(currentLogin.server)")
        }
        return login
    }
}
