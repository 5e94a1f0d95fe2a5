internal import Crypto
internal import JSON

/// Rotates a database user's password. This type handles the secrets; ``DatabaseHelper`` talks to the database.
struct DatabaseStrategy: LoginStrategy {
    enum Engine: String { case postgresql, mysql }
    enum UserMode: String { case single, alternating }

    private static let cloneSuffix = "_clone"

    let engine: Engine
    let userMode: UserMode
    let helper: DatabaseHelper

    var alternatesUsers: Bool { userMode == .alternating }

    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        var value = try await secret.currentValue()
        // Validate first: a pending value cannot be changed later, so it must not inherit a missing field.
        for name in ["host", "username", "password"] + (userMode == .alternating ? ["masterarn"] : [])
        where value.secret(name) == nil {
            throw Self.missingField(name)
        }
        if userMode == .alternating {
            value.set("username", .string(try alternateUser(than: value, secret.invocation)))
        }
        value.set(
            "password",
            .secret(
                Self.isRedshift(value) ? try await Self.redshiftPassword(for: secret) : try await secret.newPassword()))
        return value.text
    }

    func pendingUser(for current: SecretObject, _ invocation: ClaimedInvocation) throws -> String? {
        alternatesUsers ? try alternateUser(than: current, invocation) : current.string("username")
    }

    func testCurrent(_ secret: RotatingSecret) async throws {
        let current = try await secret.currentValue()
        _ = try await helper.send(
            request("login", .single, current: current, pending: current).text, for: secret.invocation)
    }

    private func request(_ action: String, _ users: UserMode, current: SecretObject, pending: SecretObject)
        -> SecretObject
    {
        var request = SecretObject()
        request.set("engine", .string(engine.rawValue))
        request.set("users", .string(users.rawValue))
        request.set("action", .string(action))
        request.set("current", current.json)
        request.set("pending", pending.json)
        return request
    }

    private static func isRedshift(_ value: SecretObject) -> Bool { value.string("engine") == "redshift" }

    /// Generates a password that meets Redshift's rules. Redshift receives only a hash, so it cannot enforce them
    /// itself.
    private static func redshiftPassword(for secret: RotatingSecret) async throws -> SecretBytes {
        let password = try await secret.newPassword(without: #"'"\/@"#)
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

    private static func missingField(_ name: String) -> FunctionFailure {
        .configuration("The secret's JSON has no string '\(name)'.")
    }

    private func alternateUser(than value: SecretObject, _ invocation: ClaimedInvocation) throws(FunctionFailure)
        -> String
    {
        guard let user = value.string("username") else { throw Self.missingField("username") }
        if user.hasSuffix(Self.cloneSuffix) { return String(user.dropLast(Self.cloneSuffix.count)) }
        let clone = user + Self.cloneSuffix
        let tooLongMessage = "With '\(Self.cloneSuffix)' the user's name is longer than"
        switch engine {
        case .postgresql:
            // PostgreSQL would silently truncate a longer name, possibly to the original user's name.
            let limit = Self.isRedshift(value) ? 127 : 63
            guard clone.utf8.count <= limit else { throw .configuration("\(tooLongMessage) \(limit) bytes.") }
        case .mysql:
            let limit =
                try invocation.intVariable("USERNAME_CHARACTER_LIMIT", in: 1...128)
                ?? (value.string("engine") == "mariadb" ? 80 : 32)
            guard clone.unicodeScalars.count <= limit else {
                throw .configuration("\(tooLongMessage) \(limit) characters (USERNAME_CHARACTER_LIMIT).")
            }
        }
        return clone
    }

    func set(_ secret: RotatingSecret) async throws -> String { try await runHelper("set", secret) }
    func test(_ secret: RotatingSecret) async throws -> String { try await runHelper("test", secret) }
    func dryRun(_ secret: RotatingSecret) async throws -> String { try await runHelper("check", secret) }

    private func runHelper(_ action: String, _ secret: RotatingSecret) async throws -> String {
        let current = try await secret.currentValue()
        let isDryRun = secret.invocation.isDryRun
        let pendingBytes = isDryRun ? try await secret.pendingValueOfAnyVersion() : try await secret.pendingValue()
        guard let pending = pendingBytes.flatMap(SecretObject.init) ?? (isDryRun ? current : nil) else {
            throw FunctionFailure.configuration("The secret's pending version does not hold a JSON object.")
        }
        if action != "check", secret.invocation.revisionPrefix != nil, alternatesUsers,
            pending.string("username") == current.string("username")
        {
            // The users are swapped and AWSCURRENT is refused, so only a password that is set already can help.
            return try await helper.send(
                request("test", .single, current: current, pending: pending).text, for: secret.invocation)
        }
        var request = request(action, userMode, current: current, pending: pending)
        if action == "set" { request.set("abandoned", .array(await secret.abandonedValues().map(\.json))) }
        if action == "check" { request.set("isFirstRotation", .bool(try await !secret.hasRotationFunction())) }
        if let previous = try await secret.previousValue().flatMap(SecretObject.init) {
            request.set("previous", previous.json)
        }
        if userMode == .alternating {
            guard let arn = current.string("masterarn") else { throw Self.missingField("masterarn") }
            request.set(
                "administrator",
                try await secret.secrets.currentObject(of: arn, called: "The secret that masterarn names").json)
        }
        return try await helper.send(request.text, for: secret.invocation)
    }
}
