internal import API
internal import AWSClient
internal import RotationClient
internal import State

extension LambdaFunction {
    static let loginShapeNeedsUpgrade = "This rotation needs release 0.13.0 on every node. Finish the upgrade first."

    /// Whether the function's variables name a ``LoginShape``. False while they are encrypted.
    var hasLoginShape: Bool { hasLoginShape(in: (try? decryptedEnvironment?.get()) ?? content.environment) }

    /// Reads the shape for the server's own use, even from encrypted variables. Nil if the function names none, or if
    /// its KMS key is unusable.
    func loginShape(in store: StateStore) throws -> LoginShape? {
        guard BuiltInFunction(handler: content.handler)?.takesLoginShape == true else { return nil }
        let variables = try content.environmentKey?.variables(of: arn, in: store) ?? content.environment
        return hasLoginShape(in: variables) ? try? LoginShape(variables: variables) : nil
    }

    private func hasLoginShape(in variables: [String: String]) -> Bool {
        BuiltInFunction(handler: content.handler)?.takesLoginShape == true && variables[LoginShape.formVariable] != nil
    }

    /// Refuses a shape that is malformed, or that older nodes would misread when they mask errors and list exposed logins.
    func checkLoginShape(in variables: [String: String], _ call: Call) throws(APIError) {
        guard hasLoginShape(in: variables) else { return }
        guard try call.store.runQuery({ try $0.level() }) >= .v0_13 else {
            throw .invalidValue(Self.loginShapeNeedsUpgrade)
        }
        do throws(LoginRefusal) { _ = try LoginShape(variables: variables) } catch {
            throw .invalidValue(error.message)
        }
    }
}
