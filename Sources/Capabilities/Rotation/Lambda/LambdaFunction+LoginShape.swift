internal import API
internal import AWSClient
internal import RotationClient
internal import State

extension LambdaFunction {
    static let loginShapeNeedsUpgrade = "This rotation needs release 0.13.0 on every node. Finish the upgrade first."

    /// Whether the function's variables name a ``LoginShape``. False while they are encrypted.
    var hasLoginShape: Bool { hasLoginShape(in: (try? decryptedEnvironment?.get()) ?? content.environment) }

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
