package import State

extension StateStore {
    package var secrets: SecretQueries { SecretQueries(store: self) }
}

/// Reads secrets, their versions and their policies.
package struct SecretQueries: Sendable {
    package let store: StateStore
}
