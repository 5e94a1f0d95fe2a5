package import API
package import Crypto
package import Keyring
internal import State

/// Values as a call of the API writes them, by the ``ValueCipher``.
extension AccountView {
    /// Encrypts a value for a secret, for a mutation of this moment.
    package func newVersion(
        _ id: VersionID, _ value: (kind: ValueKind, bytes: SecretBytes), of secret: SecretReference, under material: KeyMaterial? = nil,
        by author: String? = nil
    ) -> NewVersion {
        cluster.store.valueCipher.newVersion(id, value, of: arn(of: secret), at: now, under: material, by: author)
    }
}
