package import API
package import State

/// Lets a capability refuse DeleteSecret while it still needs the secret.
package protocol DeletionGuard: Component {
    /// Returns why the secret may not be deleted now, and what to do; nil if it may.
    func refusal(toDelete record: SecretRecord, in store: StateStore) throws -> String?
}
