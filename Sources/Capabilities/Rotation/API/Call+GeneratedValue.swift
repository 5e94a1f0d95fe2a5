internal import API
internal import AWSClient
internal import Crypto
internal import LMDB
internal import RotationClient
internal import Secrets
internal import State

extension Call {
    /// Refuses a function of the kind `generated` if it would destroy the value, or end a lockout without a login. The
    /// node asks at the set-up and before each step, since a runner of release 0.13.0 does not. Lets the call pass if
    /// the function cannot read the value, which the runner then reports.
    func requireReplaceableValue(of secret: SecretRecord, by function: LambdaFunction) throws(APIError) {
        guard function.content.handler == BuiltInFunction.generated.handler, secret.version(labelled: .current) != nil
        else { return }
        let lockout = try store.runQuery { store in
            let rotation = try store.rotations.report(of: secret).rotation
            return try store.environment.read { txn in try store.rotations.lockoutCause(of: rotation, at: now, in: txn)
            }
        }
        guard lockout == nil else {
            throw APIError(
                .invalidRequest,
                "The database refuses the secret's login, which a function of the kind 'generated' cannot repair. "
                    + "Repair it with a database function first, or keep the generated value in a new secret.")
        }
        guard let variables = try store.runQuery({ try function.variables(in: $0) }),
            let value = try? FunctionRole(of: function, self)
                .values(of: SecretAddress(key: secret.key, suffix: secret.suffix), self).first,
            let refusal = GeneratedValue.refusal(toReplace: value, member: variables[GeneratedValue.memberVariable])
        else { return }
        throw APIError(.invalidRequest, refusal)
    }
}
