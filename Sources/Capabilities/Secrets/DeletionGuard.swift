package import API
package import State

/// Lets a capability refuse DeleteSecret while it still needs the secret.
///
/// Conclave's commands and console add the member `KeepIfNeeded`, which asks every guard.
package protocol DeletionGuard: Component {
    /// Whether the secret is of a kind whose deletion this guard may refuse even in AWS's form of the call.
    func applies(to record: SecretRecord, in store: StateStore) throws -> Bool

    /// Returns nil if the secret may be deleted now.
    func refusal(toDelete record: SecretRecord, in store: StateStore) throws -> DeletionRefusal?
}

/// Why a secret may not be deleted now, and what to do.
package struct DeletionRefusal: Sendable {
    /// The other secrets that the message is about.
    package let secrets: [SecretARN]
    /// Builds the message from those of ``secrets`` that the caller may know of.
    package let message: @Sendable ([SecretARN]) -> String

    package init(about secrets: [SecretARN] = [], message: @escaping @Sendable ([SecretARN]) -> String) {
        self.secrets = secrets
        self.message = message
    }
}
