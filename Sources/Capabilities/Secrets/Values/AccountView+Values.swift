package import API
package import Crypto
package import Keyring
internal import State

/// Encrypts values for API calls, using the ``ValueCipher``.
extension AccountView {
    /// Encrypts a value as a new version of a secret, for a mutation with the current time.
    package func newVersion(
        _ id: VersionID, _ value: (kind: ValueKind, bytes: SecretBytes), of secret: SecretReference,
        under material: KeyMaterial? = nil,
        by author: String? = nil
    ) -> NewVersion {
        replicatedState.store.secrets.valueCipher.newVersion(
            id, value, of: arn(of: secret), at: now, under: material, by: author)
    }
}
