/// What setSecret, testSecret and a check do, whatever the engine. Each may be repeated, or cut off at any point.
struct Steps<Database: Session> {
    private let request: Request
    private let current: Login

    init(request: Request) throws(Failure) {
        self.request = request
        current = try Login(request.current, named: "AWSCURRENT", for: request.engine)
    }

    /// Returns what was done, in words.
    func perform() throws(Failure) -> String {
        switch (request.action, request.users) {
        case (.set, .single): try setOwnPassword()
        case (.set, .alternating): try setOthersPassword()
        case (.test, _): try test()
        case (.check, _): try check()
        }
    }

    private func setOwnPassword() throws(Failure) -> String {
        let pending = try pending()
        let session: Database
        // The current password first: a rotation that goes well causes no failed login.
        do throws(Failure) {
            session = try logIn(current, "AWSCURRENT")
        } catch  where error.stage == .login {
            if try logInIfAccepted(pending, "AWSPENDING") != nil { return "The new password is set already." }
            // Somebody has stored a password that the database never got.
            guard let previous, let earlier = try logInIfAccepted(previous, "AWSPREVIOUS") else { throw error }
            session = earlier
        }
        try session.setOwnPassword(pending.password)
        return "The new password is set."
    }

    private func setOthersPassword() throws(Failure) -> String {
        let (pending, administrator) = (try pending(), try administrator())
        // The administrator acts only for who knows the user's password: writing a name into a secret is not enough.
        let model = try logIn(current, "AWSCURRENT")
        let hasPassword = try logInIfAccepted(pending, "AWSPENDING") != nil
        try Database.open(administrator, as: "the administrator").prepare(pending, like: model, hasPassword: hasPassword)
        return hasPassword ? "The new password is set already." : "The new password is set."
    }

    private func test() throws(Failure) -> String {
        _ = try logIn(pending(), "AWSPENDING")
        return "The new password works."
    }

    private func check() throws(Failure) -> String {
        let administrator = request.users == .alternating ? try administrator() : nil
        let session = try logIn(current, "AWSCURRENT")
        let reached = "Network: the server answers. Connection: \(session.isEncrypted ? "TLS, verified" : "not encrypted"). Login: AWSCURRENT works."
        guard let administrator else {
            try session.rehearseOwnPassword()
            return "\(reached) Rights: the user may change its password."
        }
        try Database.open(administrator, as: "the administrator").rehearsePreparing(current.alternateUser, like: session)
        return "\(reached) Rights: the administrator may set up the other user."
    }

    // MARK: Logging in

    private func logIn(_ login: Login, _ label: String) throws(Failure) -> Database {
        let session = try Database.open(login, as: label)
        try session.confirmLogin()
        return session
    }

    /// Nil if the server says no. Where it says nothing, nothing is known about the password, and that is a failure.
    private func logInIfAccepted(_ login: Login, _ label: String) throws(Failure) -> Database? {
        do {
            return try logIn(login, label)
        } catch {
            guard error.stage == .login else { throw error }
            return nil
        }
    }

    // MARK: The other values, each of which must fit the current one before anything is dialled

    private func pending() throws(Failure) -> Login {
        let pending = try onTheSameServer(request.pending, named: "AWSPENDING")
        let expected = request.users == .single ? current.user : current.alternateUser
        guard pending.isOf(expected) else { throw Failure(.secret, "AWSPENDING names another user than '\(expected)'") }
        return pending
    }

    /// The previous password, on today's terms: an old version cannot switch TLS off.
    private var previous: Login? {
        guard let previous = try? onTheSameServer(request.previous, named: "AWSPREVIOUS"), previous.isOf(current.user) else { return nil }
        var login = current
        login.password = previous.password
        return login
    }

    private func administrator() throws(Failure) -> Login {
        var administrator = try onTheSameServer(request.administrator, named: "the administrator's secret (\"masterarn\")")
        guard !administrator.isOf(current.user), !administrator.isOf(current.alternateUser) else {
            throw Failure(.secret, "the administrator is one of the two users, and would lose its own password")
        }
        // PostgreSQL lets nobody in without a database.
        if request.engine == .postgresql, administrator.database == nil { administrator.database = current.database }
        return administrator
    }

    private func onTheSameServer(_ value: SecretValue?, named name: String) throws(Failure) -> Login {
        let login = try Login(value, named: name, for: request.engine)
        guard login.server.lowercased() == current.server.lowercased() else {
            throw Failure(.secret, "\(name) names another host or port than AWSCURRENT")
        }
        return login
    }
}
