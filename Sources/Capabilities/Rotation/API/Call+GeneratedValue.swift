internal import API
internal import AWSClient
internal import Crypto
internal import RotationClient
internal import Secrets
internal import State

extension Call {
    /// Refuses to give a secret a function of the kind `generated` that the runner would refuse at every attempt. Lets
    /// the call pass if the function cannot read the value, which its first step then reports.
    func requireReplaceableValue(of secret: SecretRecord, by function: LambdaFunction) throws(APIError) {
        guard function.content.handler == BuiltInFunction.generated.handler, secret.version(labelled: .current) != nil,
            let variables = try store.runQuery({ try function.variables(in: $0) }),
            let value = try? FunctionRole(of: function, self)
                .values(of: SecretAddress(key: secret.key, suffix: secret.suffix), self).first,
            let refusal = GeneratedValue.refusal(toReplace: value, member: variables[GeneratedValue.memberVariable])
        else { return }
        throw APIError(.invalidRequest, refusal)
    }
}
