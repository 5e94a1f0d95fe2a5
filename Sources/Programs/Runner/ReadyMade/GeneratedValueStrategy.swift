internal import Crypto
internal import JSON

/// Replaces the secret's value, or one JSON member of it, with a random password. Updates no external system.
struct GeneratedValueStrategy: RotationStrategy {
    func newValue(for secret: RotatingSecret) async throws -> SecretBytes {
        guard let key = secret.invocation.environmentVariables["JSON_KEY"] else {
            return try await secret.newPassword()
        }
        var value = try await secret.currentValue()
        // Otherwise a typo in JSON_KEY would leave the real password unchanged while every rotation succeeds.
        guard value.json[key] != nil else {
            throw FunctionFailure.configuration("The secret has no member '\(key)', which JSON_KEY names.")
        }
        value.set(key, .secret(try await secret.newPassword()))
        return value.text
    }

    func set(_ secret: RotatingSecret) -> StepResult { "There is nothing to set." }
    func test(_ secret: RotatingSecret) -> StepResult { "There is nothing to test." }
    func dryRun(_ secret: RotatingSecret) -> StepResult { "A password can be made by the function's rules." }
}
