internal import Crypto
internal import JSON
internal import RotationClient
internal import ValueScanning

/// Rotates a Valkey or Redis user, which has two passwords at a time. This type handles the secrets; ``DatabaseHelper``
/// talks to the servers.
struct ValkeyStrategy: LoginStrategy {
    /// How many recent versions to read. Editing the secret or abandoning a rotation leaves a password on the server
    /// whose version has no label.
    private static let versionCounts = 10...100
    /// Edits of other members repeat the password, so more versions are read until they have this many different ones.
    private static let passwordCountMin = 3

    let helper: DatabaseHelper

    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        let value = try await secret.currentBytes()
        // Validate first: a pending value cannot be changed later, so it must not inherit a missing field.
        try secret.login(in: value).require("engine", "host", "username", "password")
        return try secret.writing(user: nil, password: try await secret.newDatabasePassword(), into: value)
    }

    func pendingUser(for current: DatabaseLogin, _ invocation: ClaimedInvocation) -> String? { current.user }

    func testCurrent(_ secret: RotatingSecret) async throws { _ = try await dryRun(secret) }
    func set(_ secret: RotatingSecret) async throws -> StepResult { try await runHelper("set", secret) }
    func test(_ secret: RotatingSecret) async throws -> StepResult { try await runHelper("test", secret) }
    func dryRun(_ secret: RotatingSecret) async throws -> StepResult { try await runHelper("check", secret) }

    private func runHelper(_ action: String, _ secret: RotatingSecret) async throws -> StepResult {
        let value = try await secret.currentBytes()
        let current = try secret.login(in: value)
        var request = try secret.helperRequest(action, engine: "valkey", users: "single", current: current)
        // A check is about the current value. It may precede the revision of a pending one that the binding refuses.
        if action != "check",
            let pending = try secret.pendingLogin(in: try await secret.pendingValue(), beside: current)
        {
            request.set("pending", pending.object.json)
        }
        request.set(
            "versions",
            .array(
                try await recentPasswords(of: secret).map {
                    .object([JSONMember(name: "password", value: .secret($0))])
                }))
        if let administrator = try await secret.administrator(of: current) { request.setAdministrator(administrator) }
        return try await secret.send(request, about: current, to: helper)
            .adding(note: action == "test" ? nil : secret.placesNote(for: value, alternates: false))
    }

    private func recentPasswords(of secret: RotatingSecret) async throws -> [SecretBytes] {
        let shape = try secret.shape
        var passwords: [SecretBytes] = []
        func collect(_ values: some Sequence<SecretBytes>) {
            for case let password? in values.map({ shape.credentials(in: $0)?.password })
            where !passwords.contains(where: password.hasSameBytes) {
                passwords.append(password)
            }
        }
        var seenCount = 0
        let values = try await secret.newestValues { values in
            collect(values.dropFirst(seenCount))
            seenCount = values.count
            return seenCount > Self.versionCounts.upperBound
                || seenCount > Self.versionCounts.lowerBound && passwords.count >= Self.passwordCountMin
        }
        collect(values.dropFirst(seenCount) + (await secret.abandonedValues()))
        return passwords
    }
}
