internal import AWSClient
internal import Crypto
internal import Encodings
internal import JSON
internal import RotationClient

/// Rotates a personal login: an administrator ends the user's sessions and sets its password. The function's variables
/// name the administrator's secret and the role, so a writer of the secret chooses neither them nor the server.
struct PersonalUserStrategy: RotationStrategy {
    let engine: DatabaseStrategy.Engine
    let helper: DatabaseHelper

    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        var value = try await nextSettings(for: secret)
        value.set("password", .secret(try await secret.newDatabasePassword()))
        return value.text
    }

    /// A revision always gets a new password, since the administrator needs no earlier one.
    func revision(for secret: RotatingSecret) async throws -> SecretBytes? {
        // A writer of the secret may have staged a password that they know.
        if secret.invocation.isVersionForeign { return try await newValue(for: secret) }
        guard let pending = try await secret.pendingValue() else { return nil }
        var expected = try await nextSettings(for: secret)
        if let password = SecretObject(pending)?.secret("password") { expected.set("password", .secret(password)) }
        return Self.areEqual(expected.text, pending) ? nil : try await newValue(for: secret)
    }

    /// Ends the access anyway, since the person may have damaged or filled the secret.
    func handleFailedCreation(of secret: RotatingSecret) async -> String? {
        (try? await runHelper("revoke", secret, pending: nil))?.message ?? "The user could not be locked either."
    }

    func set(_ secret: RotatingSecret) async throws -> StepResult {
        try await runHelper("set", secret, pending: try await secret.pendingValue().flatMap(SecretObject.init))
    }

    func test(_ secret: RotatingSecret) async throws -> StepResult {
        try await runHelper("test", secret, pending: try await secret.pendingValue().flatMap(SecretObject.init))
    }

    func dryRun(_ secret: RotatingSecret) async throws -> StepResult {
        let pending = SecretObject(try await newValue(for: secret))
        // The helper compares the server that the secret names, if any, with the function's.
        var current = pending ?? SecretObject()
        let stored = try await secret.currentValue()
        for name in ["host", "port"] { if let member = stored.json[name] { current.set(name, member) } }
        return try await runHelper("check", secret, current: current, pending: pending)
    }

    private static func areEqual(_ a: SecretBytes, _ b: SecretBytes) -> Bool { isEqualInConstantTime(a.bytes, b.bytes) }

    /// Returns the current value with the administrator's server.
    private func nextSettings(for secret: RotatingSecret) async throws -> SecretObject {
        guard var value = SecretObject(try await secret.currentBytes().withoutByteOrderMark),
            value.secret("username") != nil
        else {
            throw FunctionFailure.configuration(#"The secret must be a JSON object like {"username": "alice"}."#)
        }
        let administrator = try await administrator(for: secret).login.object.json
        let defaultPort = JSONValue.string(engine == .postgresql ? "5432" : "3306")
        for name in ["engine", "host", "port", "ssl"] {
            if let member = administrator[name] ?? (name == "port" ? defaultPort : nil) { value.set(name, member) }
        }
        if value.json["dbname"] == nil, let database = administrator["dbname"] { value.set("dbname", database) }
        return value
    }

    private func administrator(for secret: RotatingSecret) async throws -> AdministratorLogin {
        let name = try Self.variable(BuiltInFunction.administratorVariable, of: secret.invocation)
        return try await secret.administrator(name, called: "The administrator's secret '\(name)'")
    }

    private static func variable(_ name: String, of invocation: ClaimedInvocation) throws(FunctionFailure) -> String {
        guard let value = invocation.environmentVariables[name], !value.isEmpty else {
            throw .configuration("The function needs the variable \(name).")
        }
        return value
    }

    /// The secret's account and name. A replica shares both, and so does a secret that was deleted and created again.
    private static func owner(of invocation: ClaimedInvocation) throws(FunctionFailure) -> String {
        guard let arn = ARN(invocation.rotatedSecretARN ?? ""), let resource = arn.resource(after: "secret:"),
            let suffixStart = resource.lastIndex(of: "-")
        else { throw FunctionFailure("Function.InvalidEvent", "The event does not come from a rotation.") }
        return "\(arn.account):\(resource[..<suffixStart])"
    }

    private func runHelper(
        _ action: String, _ secret: RotatingSecret, current: SecretObject = SecretObject(), pending: SecretObject?
    ) async throws -> StepResult {
        var request = SecretObject()
        request.set("engine", .string(engine.rawValue))
        request.set("users", .string("personal"))
        request.set("action", .string(action))
        request.set("owner", .string(try Self.owner(of: secret.invocation)))
        request.set("role", .string(try Self.variable(BuiltInFunction.roleVariable, of: secret.invocation)))
        request.setAdministrator(try await administrator(for: secret))
        request.set("current", current.json)
        if let pending { request.set("pending", pending.json) }
        return try await helper.send(request.text, for: secret.invocation)
    }
}
