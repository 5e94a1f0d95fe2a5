internal import Crypto
internal import JSON

/// Rotates a Valkey or Redis user, which has two passwords at a time. This type handles the secrets; ``DatabaseHelper``
/// talks to the servers.
struct ValkeyStrategy: LoginStrategy {
    /// How many recent versions to read. Editing the secret or abandoning a rotation leaves a password on the server
    /// whose version has no label.
    private static let versionsMax = 10

    let helper: DatabaseHelper

    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        var value = try await secret.currentValue()
        // Validate first: a pending value cannot be changed later, so it must not inherit a missing field.
        for name in ["engine", "host", "username", "password"] where value.secret(name) == nil {
            throw Self.missingField(name)
        }
        value.set("password", .secret(try await secret.newPassword()))
        return value.text
    }

    private static func missingField(_ name: String) -> FunctionFailure {
        .configuration("The secret's JSON has no string '\(name)'.")
    }

    func pendingUser(for current: SecretObject, _ invocation: ClaimedInvocation) -> String? {
        current.string("username")
    }

    func testCurrent(_ secret: RotatingSecret) async throws { _ = try await dryRun(secret) }
    func set(_ secret: RotatingSecret) async throws -> String { try await runHelper("set", secret) }
    func test(_ secret: RotatingSecret) async throws -> String { try await runHelper("test", secret) }
    func dryRun(_ secret: RotatingSecret) async throws -> String { try await runHelper("check", secret) }

    private func runHelper(_ action: String, _ secret: RotatingSecret) async throws -> String {
        let current = try await secret.currentValue()
        var request = SecretObject()
        request.set("engine", .string("valkey"))
        request.set("users", .string("single"))
        request.set("action", .string(action))
        request.set("current", current.json)
        if !secret.invocation.isDryRun, let pending = try await secret.pendingValue().flatMap(SecretObject.init) {
            request.set("pending", pending.json)
        }
        let versions = try await secret.newestValues(Self.versionsMax) + secret.abandonedValues().map(\.text)
        request.set("versions", .array(versions.compactMap(Self.passwordOnly)))
        switch current.json["masterarn"] {
        case nil, .null?: break
        default:
            guard let arn = current.string("masterarn") else { throw Self.missingField("masterarn") }
            request.set(
                "administrator",
                try await secret.secrets.currentObject(of: arn, called: "The secret that masterarn names").json)
        }
        return try await helper.send(request.text, for: secret.invocation)
    }

    private static func passwordOnly(of value: SecretBytes) -> JSONValue? {
        SecretObject(value.withoutByteOrderMark)?.secret("password").map {
            .object([JSONMember(name: "password", value: .secret($0))])
        }
    }
}
