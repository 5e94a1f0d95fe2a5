package import API
package import AWSClient
package import Crypto
package import State

/// Lets a capability refuse or correct a value that a write with the member `Login` would make current.
package protocol ValueGuard: Component {
    /// Whether the secret is of a kind whose values this guard may refuse.
    func applies(to record: SecretRecord, in store: StateStore) throws -> Bool

    /// Returns what to store in place of `value`; nil to store it as it is.
    ///
    /// - Parameter value: Returns the new value. It may decrypt, so it is called only if needed.
    /// - Throws: ``APIError/Code/loginChange``, with a message that quotes no part of a value.
    func check(_ value: () throws(APIError) -> SecretBytes, by rule: LoginRule, for record: SecretRecord, _ call: Call)
        throws(APIError) -> SecretBytes?
}
