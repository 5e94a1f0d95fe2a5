internal import Crypto
internal import JSON
internal import RotationClient

/// Replaces the secret's value, or one JSON member of it, with a random password. Updates no external system.
struct GeneratedValueStrategy: RotationStrategy {
    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        guard let key = member(of: secret) else { return try await secret.newPassword() }
        var value = try await secret.currentValue()
        // Otherwise a typo in JSON_KEY would leave the real password unchanged while every rotation succeeds.
        guard value.json[key] != nil else {
            throw FunctionFailure.configuration("The secret has no member '\(key)', which JSON_KEY names.")
        }
        value.set(key, .secret(try await secret.newPassword()))
        return value.text
    }

    func checkSetup(of secret: RotatingSecret) async throws {
        guard let value = try await secret.secrets.value(of: secret.secretID, stage: "AWSCURRENT"),
            let refusal = GeneratedValue.refusal(toReplace: value, member: member(of: secret))
        else { return }
        throw FunctionFailure.configuration(refusal)
    }

    private func member(of secret: RotatingSecret) -> String? {
        secret.invocation.environmentVariables[GeneratedValue.memberVariable]
    }

    func set(_ secret: RotatingSecret) -> StepResult { "There is nothing to set." }
    func test(_ secret: RotatingSecret) -> StepResult { "There is nothing to test." }
    func dryRun(_ secret: RotatingSecret) -> StepResult { "A password can be made by the function's rules." }
}
