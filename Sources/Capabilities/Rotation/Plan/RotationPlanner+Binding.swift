internal import API
internal import AWSClient
internal import RotationClient

extension RotationPlanner {
    /// The bound login. Without a binding, it is the one that the present function would use.
    var confirmedLogin: BoundLogin? {
        if let bound = situation.boundLogin { return bound }
        guard !situation.isSwitching, let shape = present?.shape, let kind = present?.kind else { return nil }
        return BoundLogin(of: value, shape: shape, kind: kind)
    }

    func isConfirmed(_ login: DatabaseLogin, _ shape: LoginShape, _ kind: BuiltInFunction) -> Bool {
        BoundLogin(login, shape: shape, kind: kind).flatMap { confirmedLogin?.differences(in: $0) } == []
    }

    /// Adds the binding to the plan, and how it differs from the confirmed login.
    mutating func compareWithConfirmedLogin(_ login: DatabaseLogin, _ shape: LoginShape, _ kind: BuiltInFunction) throws
    {
        guard let planned = BoundLogin(login, shape: shape, kind: kind) else {
            throw LoginRefusal(.form, "The login needs a user, and one name or IP address as its host.")
        }
        if situation.keepsFunction, !given.onlyRepeats(login, administrator: planned.administrator) {
            throw APIError(
                .invalidParameter,
                "An option differs from the login that the named function would rotate. Leave out the option or the function."
            )
        }
        if situation.canBind { result.binding = planned }
        guard let confirmed = confirmedLogin, case let parts = confirmed.differences(in: planned), !parts.isEmpty else {
            return
        }
        result.formerLogin = confirmed
        // A function that is kept would take its own weaker TLS mode along to the new server.
        let carriesTLS = parts.contains(.server) && !parts.contains(.tls) && [.off, .verifyCA].contains(shape.tls)
        result.unnamedChanges = (parts + (situation.keepsFunction && carriesTLS ? [.tls] : [])).compactMap { part in
            switch part {
            case .server where given.host == nil: .server
            case .user where given.user == nil: .user
            case .tls where given.tls == nil && planned.tls != nil: .tls
            case .administrator where given.administrator == nil && planned.administrator != nil: .administrator
            default: nil
            }
        }
    }
}

extension PlanRotation.Input {
    func namesServer(of login: DatabaseLogin?) -> Bool {
        guard let login, let host, var server = LoginServer(String(host.prefix { $0 != "/" })) else { return false }
        server.port = server.port ?? login.engine?.defaultPort
        let database = host.drop { $0 != "/" }.dropFirst()
        return login.isAt(server) && (database.isEmpty || String(database) == login.database)
    }

    /// Either user of an alternating pair names both.
    func namesUser(of login: DatabaseLogin?) -> Bool {
        user.map { [$0, DatabaseLogin.otherUser(than: $0)].contains(login?.user) } == true
    }

    fileprivate func onlyRepeats(_ login: DatabaseLogin, administrator id: String?) -> Bool {
        (host == nil || namesServer(of: login)) && (user == nil || namesUser(of: login)) && member == nil
            && [nil, login.engine].contains(engine) && [nil, login.tls].contains(tls)
            && [nil, id].contains(administrator) && passwordSettings.isEmpty
    }
}

extension DatabaseLogin {
    func isAt(_ other: LoginServer) -> Bool { server?.description.lowercased() == other.description.lowercased() }
}
