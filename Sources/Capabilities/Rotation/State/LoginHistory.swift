internal import AWSClient
internal import LMDB
package import RotationClient
package import Secrets
internal import State

/// What a secret's rotation adds to its versions, for telling which of their passwords a database still accepts.
package struct LoginHistory: Sendable {
    /// Nil if the function names no shape.
    package var shape: LoginShape?
    /// Whether the login is Valkey's, whatever its value says.
    package var isValkey = false
    /// Whether a function that is gone has rotated the secret, so that its kind is unknown.
    package var hasLostFunction = false
    /// The tokens of recent rotations whose versions may never have reached the database.
    package var abandonedTokens: [String] = []

    package init() {}

    package func isAbandoned(version: String) -> Bool {
        abandonedTokens.contains { PendingRevision.isVersion(version, of: $0) }
    }
}

extension RotationQueries {
    /// Also covers a rotation that is cancelled or dormant, since the passwords that it has set remain.
    package func loginHistory(of secret: SecretKey) throws -> LoginHistory {
        let found = try store.environment.read { txn -> (SecretRotation, LambdaFunction?)? in
            guard let record = try store.secrets.record(secret, in: txn),
                let rotation = try rotation(of: record.number, in: txn)
            else { return nil }
            guard let source = rotation.functionSource else { return (rotation, nil) }
            return (rotation, try function(of: source, in: txn))
        }
        var history = LoginHistory()
        guard let (rotation, function) = found else { return history }
        history.shape = try function?.loginShape(in: store)
        history.isValkey = function?.content.handler == BuiltInFunction.valkey.handler
        history.hasLostFunction = function == nil && rotation.lastRotatedAt != nil
        history.abandonedTokens = rotation.events.filter { $0.kind == .abandoned }.map(\.token.rawValue)
        return history
    }
}
