/// The engine-independent logic of setSecret, testSecret and the check. Each step is safe to repeat or to interrupt at
/// any point.
struct RotationSteps<Database: DatabaseSession> {
    private let request: Request
    private let current: Login

    init(request: Request) throws(Failure) {
        self.request = request
        current = try Login(request.current, named: "AWSCURRENT", for: request.engine)
    }

    /// Returns a description of what was done.
    func perform() throws(Failure) -> String {
        switch (request.action, request.users) {
        case (.set, .single): try setOwnPassword()
        case (.set, .alternating): try setOtherUserPassword()
        case (.test, _): try test()
        case (.check, _): try check()
        }
    }

    private func setOwnPassword() throws(Failure) -> String {
        let pending = try pending()
        let (session, label) = try logInAsSingleUser(pending: pending)
        if label != "AWSCURRENT" { try session.checkNoSameNameAccount(has: current.password) }
        let isSet = label == "AWSPENDING" && !session.isPasswordExpired
        if !isSet { try session.setOwnPassword(pending.password) }
        return report(
            isSet ? "The new password is set already." : "The new password is set.", try session.retireOldPassword())
    }

    /// Never logs in as the other user: its new password fails until it is set, and servers count failed logins.
    private func setOtherUserPassword() throws(Failure) -> String {
        let pending = try pending()
        let administrator = try Database.open(administrator(), as: "the administrator")
        // Log in as the current user first: naming a user in a secret must not be enough to make the administrator act
        // on it.
        return report(
            "The new password is set.", try administrator.prepare(pending, like: logIn(current, "AWSCURRENT")))
    }

    private func test() throws(Failure) -> String {
        guard try !logIn(pending(), "AWSPENDING").isPasswordExpired else {
            throw Failure(.login, "the password of AWSPENDING has expired; retry the rotation to set it again")
        }
        return "The new password works."
    }

    private func check() throws(Failure) -> String {
        func connectionSummary(_ session: Database, _ label: String) -> String {
            "Network: the server answers. Connection: \(session.isEncrypted ? "TLS, verified" : "not encrypted"). Login: \(label) works."
        }
        guard request.users == .alternating else {
            // A rotation that is failing may have set its password already.
            let (session, label) = try logInAsSingleUser(pending: try? pending(), triesPrevious: false)
            if label != "AWSCURRENT" { try session.checkNoSameNameAccount(has: current.password) }
            let notes =
                label == "AWSCURRENT"
                ? [] : ["the database has the password of AWSPENDING and refuses AWSCURRENT: retry the rotation"]
            return report(
                "\(connectionSummary(session, label)) Rights: the user may change its password.",
                try notes + session.dryRunSetOwnPassword())
        }
        let administrator = try administrator()
        let session = try logIn(current, "AWSCURRENT")
        let notes = try Database.open(administrator, as: "the administrator").dryRunPrepare(
            current.alternateUser, like: session)
        return report(
            "\(connectionSummary(session, "AWSCURRENT")) Rights: the administrator may set up the other user.", notes)
    }

    /// Appends the notes to a step's message. The cluster stores the message from the first "Note: " onward.
    private func report(_ done: String, _ notes: Notes) -> String {
        done + notes.map { " Note: \(Failure.oneLine($0))." }.joined()
    }

    // MARK: Logging in

    private func logIn(_ login: Login, _ label: String) throws(Failure) -> Database {
        let session = try Database.open(login, as: label)
        try session.confirmLogin()
        return session
    }

    /// Tries the current password first, so that a normal rotation causes no failed login. Then tries the pending
    /// password, which an earlier attempt may have set, and the previous one, in case the secret was given a password
    /// that never reached the database. Moves on only after a wrong-password error, and tries no password twice.
    private func logInAsSingleUser(pending: Login?, triesPrevious: Bool = true) throws(Failure) -> (
        Database, label: String
    ) {
        let refusal: Failure
        do throws(Failure) {
            return (try logIn(current, "AWSCURRENT"), "AWSCURRENT")
        } catch {
            guard error.isWrongPassword else { throw error }
            refusal = error
        }
        var refused = [Array(current.password.utf8)]
        for (login, label) in [(pending, "AWSPENDING"), (triesPrevious ? previous : nil, "AWSPREVIOUS")] {
            guard let login, !refused.contains(Array(login.password.utf8)) else { continue }
            do throws(Failure) {
                return (try logIn(login, label), label)
            } catch {
                guard error.isWrongPassword else { throw error }
                refused.append(Array(login.password.utf8))
            }
        }
        throw refusal
    }

    // MARK: Other secret values, each validated against the current one before connecting

    private func pending() throws(Failure) -> Login {
        let pending = try loginOnSameServer(request.pending, named: "AWSPENDING")
        let expected = request.users == .single ? current.user : current.alternateUser
        guard pending.hasUser(expected) else {
            throw Failure(.secret, "AWSPENDING names another user than '\(expected)'")
        }
        return pending
    }

    /// The previous password with the current connection settings, so that an old version cannot turn TLS off.
    private var previous: Login? {
        guard let previous = try? loginOnSameServer(request.previous, named: "AWSPREVIOUS"),
            previous.hasUser(current.user)
        else { return nil }
        var login = current
        login.password = previous.password
        return login
    }

    private func administrator() throws(Failure) -> Login {
        var administrator = try loginOnSameServer(
            request.administrator, named: "the administrator's secret (\"masterarn\")")
        guard !administrator.hasUser(current.user), !administrator.hasUser(current.alternateUser) else {
            throw Failure(.secret, "the administrator is one of the two users, and would lose its own password")
        }
        // Otherwise anyone who can write the user's secret could choose which statements the administrator runs.
        guard administrator.isRedshift == current.isRedshift else {
            throw Failure(
                .secret, "\"engine\" must be redshift in both AWSCURRENT and the administrator's secret, or in neither")
        }
        // PostgreSQL requires a database to log in.
        if request.engine == .postgresql, administrator.database == nil { administrator.database = current.database }
        // Redshift's privileges are copied only in the database that the administrator is connected to.
        if current.isRedshift { administrator.database = current.database }
        return administrator
    }

    private func loginOnSameServer(_ value: DatabaseSecret?, named name: String) throws(Failure) -> Login {
        let login = try Login(value, named: name, for: request.engine)
        guard login.server.lowercased() == current.server.lowercased() else {
            throw Failure(.secret, "\(name) names another host or port than AWSCURRENT")
        }
        return login
    }
}
