internal import Crypto
internal import JSON

/// Rotates a Valkey or Redis user, which has two passwords at a time. This type handles the secrets; ``DatabaseHelper``
/// talks to the servers.
struct ValkeyStrategy: RotationStrategy {
    /// How many recent versions to read. Editing the secret or abandoning a rotation leaves a password on the server
    /// whose version has no label.
    private static let versionsMax = 10

    let helper: DatabaseHelper

    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        try await revisedValue(of: SecretObject(), for: secret).text
    }

    func revisedValue(of pending: SecretObject, for secret: RotatingSecret) async throws -> SecretObject {
        var value = try await secret.currentValue()
        for name in ["engine", "host", "username", "password"] where value.secret(name) == nil {
            throw Self.missingField(name)
        }
        let password =
            if let kept = pending.password(differingFrom: value) { kept } else { try await secret.newPassword() }
        value.set("password", .secret(password))
        return value
    }

    private static func missingField(_ name: String) -> FunctionFailure {
        .configuration("The secret's JSON has no string '\(name)'.")
    }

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
        request.set("versions", .array(try await secret.newestValues(Self.versionsMax).compactMap(Self.passwordOnly)))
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
        SecretObject(value)?.secret("password").map { .object([JSONMember(name: "password", value: .secret($0))]) }
    }
}
