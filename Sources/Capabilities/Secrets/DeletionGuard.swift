package import API
package import State

/// Lets a capability refuse DeleteSecret while it still needs the secret.
package protocol DeletionGuard: Component {
    /// Whether the secret is of a kind whose deletion this guard may refuse.
    func applies(to record: SecretRecord, in store: StateStore) throws -> Bool

    /// Returns why the secret may not be deleted now, and what to do; nil if it may.
    func refusal(toDelete record: SecretRecord, in store: StateStore) throws -> String?
}
