internal import Crypto
internal import JSON
internal import RotationClient

/// Rotates a database user's password. This type handles the secrets; ``DatabaseHelper`` talks to the database.
struct DatabaseStrategy: LoginStrategy {
    enum Engine: String { case postgresql, mysql }
    enum UserMode: String { case single, alternating }

    let engine: Engine
    let userMode: UserMode
    let helper: DatabaseHelper

    var alternatesUsers: Bool { userMode == .alternating }

    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        let value = try await secret.currentBytes()
        let login = try secret.login(in: value)
        // Validate first: a pending value cannot be changed later, so it must not inherit a missing field.
        try login.require("host", "username", "password")
        if alternatesUsers, try secret.shape.administrator == nil { try login.require("masterarn") }
        let user = try pendingUser(for: login, secret.invocation)
        let password =
            login.isRedshift ? try await Self.redshiftPassword(for: secret) : try await secret.newDatabasePassword()
        return try secret.writing(user: user, password: password, into: value)
    }

    func pendingUser(for current: DatabaseLogin, _ invocation: ClaimedInvocation) throws -> String? {
        alternatesUsers ? try alternateUser(than: current, invocation) : current.user
    }

    func testCurrent(_ secret: RotatingSecret) async throws {
        let current = try await secret.currentLogin()
        _ = try await secret.send(
            request("login", .single, secret, current: current, pending: current), about: current, to: helper)
    }

    private func request(
        _ action: String, _ users: UserMode, _ secret: RotatingSecret, current: DatabaseLogin, pending: DatabaseLogin
    )
        throws -> SecretObject
    {
        var request = try secret.helperRequest(action, engine: engine.rawValue, users: users.rawValue, current: current)
        request.set("pending", pending.object.json)
        return request
    }

    /// Generates a password that meets Redshift's rules. Redshift receives only a hash, so it cannot enforce them
    /// itself.
    private static func redshiftPassword(for secret: RotatingSecret) async throws -> SecretBytes {
        let password = try await secret.newDatabasePassword(without: #"'"\/@"#)
        let hasEachClass = ["AZ", "az", "09"].map { Array($0.utf8) }.allSatisfy { bounds in
            password.withUnsafeBytes { bytes in bytes.contains { bounds[0] <= $0 && $0 <= bounds[1] } }
        }
        guard (8...64).contains(password.count), hasEachClass else {
            throw FunctionFailure.configuration(
                "Redshift needs 8 to 64 characters with upper case, lower case and a digit: change PASSWORD_LENGTH or the EXCLUDE_ variables."
            )
        }
        return password
    }

    private func alternateUser(than login: DatabaseLogin, _ invocation: ClaimedInvocation) throws(FunctionFailure)
        -> String
    {
        try login.require("username")
        let user = login.user ?? ""
        let clone = DatabaseLogin.otherUser(than: user)
        guard clone.count > user.count else { return clone }
        let tooLongMessage = "With '_clone' the user's name is longer than"
        switch engine {
        case .postgresql:
            // PostgreSQL would silently truncate a longer name, possibly to the original user's name.
            let limit = login.isRedshift ? 127 : 63
            guard clone.utf8.count <= limit else { throw .configuration("\(tooLongMessage) \(limit) bytes.") }
        case .mysql:
            let limit =
                try invocation.intVariable("USERNAME_CHARACTER_LIMIT", in: 1...128)
                ?? (login.engine == .mariadb ? 80 : 32)
            guard clone.unicodeScalars.count <= limit else {
                throw .configuration("\(tooLongMessage) \(limit) characters (USERNAME_CHARACTER_LIMIT).")
            }
        }
        return clone
    }

    func set(_ secret: RotatingSecret) async throws -> StepResult { try await runHelper("set", secret) }
    func test(_ secret: RotatingSecret) async throws -> StepResult { try await runHelper("test", secret) }
    func dryRun(_ secret: RotatingSecret) async throws -> StepResult { try await runHelper("check", secret) }

    private func runHelper(_ action: String, _ secret: RotatingSecret) async throws -> StepResult {
        let value = try await secret.currentBytes()
        let current = try secret.login(in: value)
        let isDryRun = secret.invocation.isDryRun
        let pendingBytes = isDryRun ? try await secret.pendingValueOfAnyVersion() : try await secret.pendingValue()
        // A check is about the current value, and only falls back to a pending one that it may use.
        let pendingLogin =
            action == "check"
            ? try? secret.pendingLogin(in: pendingBytes, beside: current)
            : try secret.pendingLogin(in: pendingBytes, beside: current)
        guard let pending = pendingLogin ?? (isDryRun ? current : nil) else {
            let form = try secret.shape.form == .json ? "a JSON object" : "a login like that of the current one"
            throw FunctionFailure.configuration("The secret's pending version does not hold \(form).")
        }
        if action != "check", secret.invocation.revisionPrefix != nil, alternatesUsers, pending.user == current.user {
            // The users are swapped and AWSCURRENT is refused, so only a password that is set already can help.
            return try await secret.send(
                request("test", .single, secret, current: current, pending: pending), about: current, to: helper)
        }
        var request = try request(action, userMode, secret, current: current, pending: pending)
        if action == "set" { request.set("abandoned", try secret.credentials(in: await secret.abandonedValues())) }
        if action == "check" { request.set("isFirstRotation", .bool(try await !secret.hasRotationFunction())) }
        if action != "test", let defaults = try await secret.clientDefaults(in: value) {
            request.set("clientDefaults", defaults)
        }
        // The helper takes only its password, and only if it names the current server and user.
        if let previous = try await secret.previousValue().flatMap({ try? secret.shape.read($0) }) {
            request.set("previous", previous.object.json)
        }
        if alternatesUsers {
            if try secret.shape.administrator == nil { try current.require("masterarn") }
            if let administrator = try await secret.administrator(of: current) {
                request.setAdministrator(administrator)
            }
        }
        let result = try await secret.send(request, about: current, to: helper)
        if action == "check", result.report.workingLogins.contains(.current) {
            try await secret.checkUnconfirmedAddresses(in: value) { login in
                let request = try self.request("login", .single, secret, current: login, pending: login)
                _ = try await helper.send(request.text, for: secret.invocation)
            }
        }
        return result.adding(note: action == "test" ? nil : secret.placesNote(for: value, alternates: alternatesUsers))
    }
}
