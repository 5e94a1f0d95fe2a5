internal import API
internal import AWSClient
internal import Policies
internal import RotationClient
internal import State

extension LambdaFunction {
    /// Reads the variables for the server's own use. Nil if their KMS key is unusable.
    func variables(in store: StateStore) throws -> [String: String]? {
        guard let key = content.environmentKey else { return content.environment }
        return try key.variables(of: arn, in: store)
    }

    /// Reads the shape for the server's own use, even from encrypted variables. Nil if the function names none, or if
    /// its KMS key is unusable.
    func loginShape(in store: StateStore) throws -> LoginShape? {
        guard BuiltInFunction(handler: content.handler)?.takesLoginShape == true else { return nil }
        let variables = try variables(in: store) ?? [:]
        return hasLoginShape(in: variables) ? try? LoginShape(variables: variables) : nil
    }

    private func hasLoginShape(in variables: [String: String]) -> Bool {
        BuiltInFunction(handler: content.handler)?.takesLoginShape == true && variables[LoginShape.formVariable] != nil
    }

    /// Leaves out what a set-up has copied from secrets' values, unless the caller may set the function's variables.
    /// Such a caller writes back what it has read, and already commands the role that reads those secrets.
    func loginVariables(_ variables: [String: String], visibleTo call: Call) -> [String: String] {
        guard hasLoginShape(in: variables), let shape = try? LoginShape(variables: variables) else { return variables }
        let check = try? call.services.authorizer.check(.function(arn), call)
        let maySet = ["lambda:UpdateFunctionConfiguration", "lambda:CreateFunction"].contains {
            (try? check?.isAllowed(Action($0))) == true
        }
        return maySet ? variables : variables.filter { !shape.variablesFromValues.contains($0.key) }
    }

    /// Refuses a shape that is malformed.
    func checkLoginShape(in variables: [String: String]) throws(APIError) {
        guard hasLoginShape(in: variables) else { return }
        do throws(LoginRefusal) { _ = try LoginShape(variables: variables) } catch {
            throw .invalidValue(error.message)
        }
    }
}
