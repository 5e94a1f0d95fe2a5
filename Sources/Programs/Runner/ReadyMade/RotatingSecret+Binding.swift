internal import AWSClient
internal import Crypto
internal import JSON
internal import RotationClient

/// Compares the logins that a step uses with the one that the rotation is bound to.
extension RotatingSecret {
    /// Reads the login of the current value, and fails unless the binding allows it.
    func login(in value: SecretBytes) throws(FunctionFailure) -> DatabaseLogin {
        let shape = try shape
        let login: DatabaseLogin
        do { login = try shape.read(value) } catch {
            guard error == LoginShape.changedServer, invocation.boundLogin != nil else { throw failure(error, shape) }
            throw currentDifference([.server])
        }
        if let parts = differingParts(of: login, shape) { throw currentDifference(parts) }
        return login
    }

    /// Reads the login of the pending value, and fails unless the binding allows it. Returns nil if it has none.
    func pendingLogin(in value: SecretBytes?, beside current: DatabaseLogin) throws(FunctionFailure) -> DatabaseLogin? {
        guard let value else { return nil }
        let shape = try shape
        let parts: [BoundLogin.Part]
        do throws(LoginRefusal) {
            let login = try shape.read(value)
            guard let differing = differingParts(of: login, shape) else { return login }
            parts = differing
        } catch {
            guard error == LoginShape.changedServer, invocation.boundLogin != nil else { return nil }
            parts = [.server]
        }
        var failure = difference(
            parts, in: "The pending version",
            "Run 'conclave rotation abandon \(name)', and rotate again.")
        failure.report.failedStage = .pendingBinding
        failure.report.login = binding(of: current, shape)
        throw failure
    }

    /// Fails if the current or the pending value holds another login. For the steps that connect to no database.
    func checkBinding() async throws {
        guard invocation.boundLogin != nil else { return }
        let current = try await currentLogin()
        _ = try pendingLogin(in: try await pendingValue(), beside: current)
    }

    /// Sends a request about `current` to the database, and adds that login to the report.
    func send(_ request: SecretObject, about current: DatabaseLogin, to helper: DatabaseHelper) async throws
        -> StepResult
    {
        let login = binding(of: current, try shape)
        do {
            var result = try await helper.send(request.text, for: invocation)
            result.report.login = login
            return result
        } catch var failure as FunctionFailure {
            failure.report.login = login
            throw failure
        }
    }

    private func binding(of login: DatabaseLogin, _ shape: LoginShape) -> BoundLogin? {
        BuiltInFunction(handler: invocation.handler).flatMap { BoundLogin(login, shape: shape, kind: $0) }
    }

    /// Returns nil if the rotation may use the login.
    private func differingParts(of login: DatabaseLogin, _ shape: LoginShape) -> [BoundLogin.Part]? {
        guard let bound = invocation.boundLogin else { return nil }
        guard let found = binding(of: login, shape) else {
            let hasUser = (1...BoundLogin.textBytesMax).contains(login.user?.utf8.count ?? 0)
            return [login.engine == nil ? .engine : login.server == nil ? .server : hasUser ? .administrator : .user]
        }
        let parts = bound.differences(in: found)
        return parts.isEmpty ? nil : parts
    }

    private func currentDifference(_ parts: [BoundLogin.Part]) -> FunctionFailure {
        difference(
            parts, in: "The secret's login",
            "Put the former login back, or confirm a new plan with 'conclave secret rotate \(name)', as somebody who may "
                + "read the secret.")
    }

    /// Quotes no part of the value, since no database has accepted it as a login.
    private func difference(_ parts: [BoundLogin.Part], in subject: String, _ advice: String) -> FunctionFailure {
        var failure = FunctionFailure(
            "Function.LoginDiffers",
            "\(subject) has another \(parts.labels) than the rotation was set up with, so it is not used. \(advice)")
        failure.report.failedStage = .binding
        failure.report.differingParts = parts
        return failure
    }
}
