/// The engine-independent logic of setSecret, testSecret and the dry run. Each step is safe to repeat or to interrupt
/// at any point.
struct RotationSteps<Database: DatabaseSession> {
    /// The staging label of the version that a login comes from.
    private enum Label: String {
        case current = "AWSCURRENT"
        case pending = "AWSPENDING"
        case previous = "AWSPREVIOUS"
    }

    private let request: Request
    private let currentLogin: Login

    init(request: Request) throws(Failure) {
        self.request = request
        currentLogin = try Login(request.current, named: "AWSCURRENT", for: request.engine)
    }

    /// Returns a description of what was done.
    func perform() throws(Failure) -> String {
        switch (request.action, request.users) {
        case (.set, .single): try setOwnPassword()
        case (.set, .alternating): try setOtherUserPassword()
        case (.test, _): try testPendingPassword()
        case (.check, _): try dryRun()
        }
    }

    private func setOwnPassword() throws(Failure) -> String {
        let pending = try pendingLogin()
        let (session, label) = try logInAsSingleUser(pending: pending)
        if label != .current { try session.checkNoSameNameAccount(has: currentLogin.password) }
        let isSet = label == .pending && !session.isPasswordExpired
        if !isSet { try session.setOwnPassword(pending.password) }
        return report(
            isSet ? "The new password is set already." : "The new password is set.", try session.retireOldPassword())
    }

    /// Never logs in as the other user: its new password fails until it is set, and servers count failed logins.
    private func setOtherUserPassword() throws(Failure) -> String {
        let pending = try pendingLogin()
        let administrator = try Database.open(administratorLogin(), as: "the administrator")
        // Log in as the current user first: naming a user in a secret must not be enough to make the administrator act
        // on it.
        return report(
            "The new password is set.",
            try administrator.ensureAlternateUser(pending, clonedFrom: logIn(currentLogin, .current)))
    }

    private func testPendingPassword() throws(Failure) -> String {
        guard try !logIn(pendingLogin(), .pending).isPasswordExpired else {
            throw Failure(.login, "the password of AWSPENDING has expired; retry the rotation to set it again")
        }
        return "The new password works."
    }

    private func dryRun() throws(Failure) -> String {
        func connectionSummary(_ session: Database, _ label: Label) -> String {
            "Network: the server answers. Connection: \(session.isEncrypted ? "TLS, verified" : "not encrypted"). Login: \(label.rawValue) works."
        }
        guard request.users == .alternating else {
            // A rotation that is failing may have set its password already.
            let (session, label) = try logInAsSingleUser(pending: try? pendingLogin(), triesPrevious: false)
            if label != .current { try session.checkNoSameNameAccount(has: currentLogin.password) }
            let warnings =
                label == .current
                ? [] : ["the database has the password of AWSPENDING and refuses AWSCURRENT: retry the rotation"]
            return report(
                "\(connectionSummary(session, label)) Rights: the user may change its password.",
                try warnings + session.dryRunSetOwnPassword())
        }
        let administrator = try administratorLogin()
        let session = try logIn(currentLogin, .current)
        let warnings = try Database.open(administrator, as: "the administrator").dryRunEnsureAlternateUser(
            currentLogin.alternateUser, clonedFrom: session)
        return report(
            "\(connectionSummary(session, .current)) Rights: the administrator may set up the other user.", warnings
        )
    }

    /// Appends the warnings to a step's message. The cluster stores the message from the first "Note: " onward.
    private func report(_ message: String, _ warnings: Warnings) -> String {
        message + warnings.map { " Note: \(Failure.oneLine($0))." }.joined()
    }

    // MARK: Logging in

    private func logIn(_ login: Login, _ label: Label) throws(Failure) -> Database {
        let session = try Database.open(login, as: label.rawValue)
        try session.confirmLogin()
        return session
    }

    /// Tries the current password first, so that a normal rotation causes no failed login. Then tries the pending
    /// password, which an earlier attempt may have set, and the previous one, in case the secret was given a password
    /// that never reached the database. Moves on only after a wrong-password error, and tries no password twice.
    private func logInAsSingleUser(pending: Login?, triesPrevious: Bool = true) throws(Failure) -> (
        Database, label: Label
    ) {
        let refusal: Failure
        do throws(Failure) {
            return (try logIn(currentLogin, .current), .current)
        } catch {
            guard error.isWrongPassword else { throw error }
            refusal = error
        }
        var refusedPasswords = [Array(currentLogin.password.utf8)]
        for (login, label) in [(pending, Label.pending), (triesPrevious ? previousLogin : nil, .previous)] {
            guard let login, !refusedPasswords.contains(Array(login.password.utf8)) else { continue }
            do throws(Failure) {
                return (try logIn(login, label), label)
            } catch {
                guard error.isWrongPassword else { throw error }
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

    /// The previous password with the current connection settings, so that an old version cannot turn TLS off.
    private var previousLogin: Login? {
        guard let previous = try? loginOnSameServer(request.previous, named: "AWSPREVIOUS"),
            previous.hasUser(currentLogin.user)
        else { return nil }
        var login = currentLogin
        login.password = previous.password
        return login
    }

    private func administratorLogin() throws(Failure) -> Login {
        var administrator = try loginOnSameServer(
            request.administrator, named: "the administrator's secret (\"masterarn\")")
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
            throw Failure(.secret, "\(name) names another host or port than AWSCURRENT")
        }
        return login
    }
}
