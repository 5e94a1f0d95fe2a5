internal import API
internal import AWSClient
internal import RotationClient
internal import State

extension LambdaFunction {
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

    /// Refuses a shape that is malformed.
    func checkLoginShape(in variables: [String: String]) throws(APIError) {
        guard hasLoginShape(in: variables) else { return }
        do throws(LoginRefusal) { _ = try LoginShape(variables: variables) } catch {
            throw .invalidValue(error.message)
        }
    }
}
