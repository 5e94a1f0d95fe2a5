internal import Crypto
internal import JSON

/// A strategy for a database login. Its rotation continues when the secret is edited, with a revised pending value.
protocol LoginStrategy: RotationStrategy {
    /// Returns the user whose password a rotation of `current` sets.
    func pendingUser(for current: SecretObject, _ invocation: ClaimedInvocation) throws -> String?
    /// Logs in with the current value.
    func testCurrent(_ secret: RotatingSecret) async throws
}

extension LoginStrategy {
    /// The pending password is carried over only if the server refuses the current one. Otherwise the edit may have
    /// revoked it, or may name another account, which must not share it.
    func revision(for secret: RotatingSecret) async throws -> SecretBytes? {
        guard let pending = try await secret.pendingValue().flatMap(SecretObject.init),
            let password = pending.secret("password")
        else { return nil }
        let current = try await secret.currentValue()
        // After a rollback across a rotation, the user whose turn it was is the current one.
        let areUsersSwapped = alternatesUsers && pending.string("username") == current.string("username")
        var carried = current
        carried.set("password", .secret(password))
        if !areUsersSwapped, let user = try pendingUser(for: current, secret.invocation) {
            carried.set("username", .string(user))
        }
        let isUpToDate = Self.areEqual(carried.text, pending.text)
        if current.secret("password").map({ Self.areEqual($0, password) }) != true {
            guard !isUpToDate || areUsersSwapped || secret.invocation.isSecretEdited else { return nil }
            do { try await testCurrent(secret) } catch let failure as FunctionFailure where failure.isWrongPassword {
                return isUpToDate ? nil : carried.text
            }
            guard !areUsersSwapped else {
                throw FunctionFailure.configuration(
                    "The secret now names the other user, and applications may still log in as the former one. Once "
                        + "they have the current value, run 'conclave rotation abandon', and rotate again.")
            }
        }
        return secret.invocation.isDryRun ? try await secret.currentBytes() : try await newValue(for: secret)
    }

    private static func areEqual(_ a: SecretBytes, _ b: SecretBytes) -> Bool { isEqualInConstantTime(a.bytes, b.bytes) }
}
