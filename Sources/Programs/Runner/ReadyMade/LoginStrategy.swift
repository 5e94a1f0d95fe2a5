internal import Crypto
internal import JSON
internal import RotationClient

/// A strategy for a database login. Its rotation continues when the secret is edited, with a revised pending value.
protocol LoginStrategy: RotationStrategy {
    /// Returns the user whose password a rotation of `current` sets.
    func pendingUser(for current: DatabaseLogin, _ invocation: ClaimedInvocation) throws -> String?
    /// Logs in with the current value.
    func testCurrent(_ secret: RotatingSecret) async throws
}

extension LoginStrategy {
    /// Members are checked only before a password is made, since a later failure would prolong a lockout.
    func checkSetup(of secret: RotatingSecret) async throws {
        // Another login comes first, since it explains whatever else is wrong with the value.
        if secret.invocation.boundLogin != nil { _ = try await secret.currentLogin() }
        guard case let shape = try secret.shape, !shape.variables.isEmpty else { return }
        if shape.form != .password, !secret.invocation.isDryRun, try await secret.pendingValue() != nil { return }
        try await secret.checkShape()
        if secret.invocation.isDryRun { try await secret.checkPlaces(alternates: alternatesUsers) }
    }

    /// The pending password is carried over only if the server refuses the current one. Otherwise the edit may have
    /// revoked it, or may name another account, which must not share it.
    func revision(for secret: RotatingSecret) async throws -> SecretBytes? {
        guard let pending = try await secret.pendingValue(),
            let (pendingUser, password) = try secret.shape.credentials(in: pending)
        else { return nil }
        let value = try await secret.currentBytes()
        let current = try secret.login(in: value)
        try current.require("username", "password")
        // After a rollback across a rotation, the user whose turn it was is the current one.
        let areUsersSwapped = alternatesUsers && pendingUser == current.user
        let user = areUsersSwapped ? nil : try self.pendingUser(for: current, secret.invocation)
        let carried = try secret.writing(user: user, password: password, into: value)
        let isUpToDate = Self.areEqual(Self.normalized(carried), Self.normalized(pending))
        if current.password.map({ Self.areEqual($0, password) }) != true {
            guard !isUpToDate || areUsersSwapped || secret.invocation.isSecretEdited else { return nil }
            do { try await testCurrent(secret) } catch let failure as FunctionFailure where failure.isWrongPassword {
                return isUpToDate ? nil : carried
            }
            guard !areUsersSwapped else {
                throw FunctionFailure.configuration(
                    "The secret now names the other user, and applications may still log in as the former one. Once "
                        + "they have the current value, run 'conclave rotation abandon', and rotate again.")
            }
        }
        return secret.invocation.isDryRun ? try await secret.currentBytes() : try await newValue(for: secret)
    }

    /// An earlier release, or a person, may have laid the same JSON out differently.
    private static func normalized(_ value: SecretBytes) -> SecretBytes {
        SecretObject(value.withoutByteOrderMark)?.text ?? value
    }

    private static func areEqual(_ a: SecretBytes, _ b: SecretBytes) -> Bool { isEqualInConstantTime(a.bytes, b.bytes) }
}
