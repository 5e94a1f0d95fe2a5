internal import AWSClient
internal import Crypto
internal import JSON
internal import RotationClient
internal import Secrets
internal import State

extension RotationPlanner {
    /// A function for one user ignores `masterarn`, and goes on doing so.
    func masterARN(of login: DatabaseLogin) -> String? {
        [.postgreSQLSingleUser, .mySQLSingleUser].contains(present?.kind) ? nil : login.object.string("masterarn")
    }

    /// Returns the name under which the function reads the administrator's secret, and stores a given one in the shape.
    mutating func findAdministrator(for login: DatabaseLogin, of shape: inout LoginShape) async throws
        -> String?
    {
        let named = situation.keepsFunction ? nil : input.administrator
        guard let id = named ?? shape.administrator ?? masterARN(of: login) else { return nil }
        guard shape.canChangeUser || login.engine == .valkey else {
            throw LoginRefusal(
                .administrator,
                "Users cannot alternate, since no single write changes both the user and the password. Keep the login in "
                    + "one secret instead: as a database URL, or as a JSON object with both variables.")
        }
        // An unchanged set-up needs no right to the administrator's secret.
        if let present, present.isUsable, present.shape == shape, !input.hasOptions, !situation.isSwitching,
            present.kind.map({ isConfirmed(login, shape, $0) }) == true
        {
            return id
        }
        guard let found = try await secrets.find(id) else {
            throw LoginRefusal(
                .administrator,
                "The administrator's secret does not exist, or you may not read it. It holds the URL of a user who may create "
                    + "users. If that user lacks a right, the check prints the SQL that grants it.")
        }
        let arn = found.stored.arn
        let foundName = arn.account == result.arn.account ? arn.name.rawValue : "\(arn)"
        try Self.check(administrator: found.bytes, named: foundName, for: login)
        if named != nil { shape.administrator = foundName }
        return foundName
    }

    private static func check(administrator value: SecretBytes, named name: String, for login: DatabaseLogin)
        throws(LoginRefusal)
    {
        let administrator: DatabaseLogin
        do { administrator = try LoginShape.administrator(in: value).login } catch {
            throw LoginRefusal(.administrator, "\(name) must be a database URL or a JSON login. \(error.message)")
        }
        guard let server = administrator.server, let user = administrator.user, administrator.password != nil,
            let engine = administrator.engine, login.engine?.speaksLike(engine) == true
        else {
            throw LoginRefusal(
                .administrator, "\(name) must be a login with a host, a user and a password, for the same engine.")
        }
        guard let own = login.server, server.description.lowercased() == own.description.lowercased() else {
            throw LoginRefusal(
                .administrator,
                "\(name) is for \(server), and must name \(login.server?.description ?? "the same server") exactly. "
                    + "If the database has moved, run 'conclave secret edit \(name)'.")
        }
        guard user != login.user, DatabaseLogin.otherUser(than: user) != login.user else {
            throw LoginRefusal(
                .administrator, "\(name) must be for another user, or the administrator would lose its own password.")
        }
    }
}
