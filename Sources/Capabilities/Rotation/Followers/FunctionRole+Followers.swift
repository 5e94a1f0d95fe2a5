internal import API
internal import RotationClient
internal import Secrets
internal import State

extension FunctionRole {
    /// - Throws: The error that the function would get if it wrote one of its followers now.
    func requireFollowers(of function: LambdaFunction, _ call: Call) throws(APIError) {
        for secret in try call.store.runQuery({ try function.loginShape(in: $0)?.followers?.secrets }) ?? [] {
            guard let address = secret.address(in: function.arn.key.account),
                let record = try call.store.runQuery({ try $0.secrets.record(at: address) }), record.deletion == nil
            else { continue }
            try require(Self.requiredOperations, on: address, call)
            try requireKey(of: record, call)
        }
    }
}
