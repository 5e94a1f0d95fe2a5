package import Crypto

/// An access key, as the verifier's lookup returns it.
package struct AccessKey: Sendable {
    /// The 40 characters (not the 30 bytes they encode) that clients append to `AWS4` to derive signing keys.
    package let secret: SecretBytes
    /// The principal that signs with this key.
    package let principal: Principal
    /// An inactive key gets the same response as an unknown one. So does the key of a session whose role or user was
    /// deleted.
    package let isActive: Bool
    /// Changes whenever the key's record changes; for example, the log index of its last change. Signing keys derived
    /// under another generation are dropped.
    package let generation: UInt64

    package init(secret: SecretBytes, of principal: Principal, isActive: Bool = true, generation: UInt64) {
        self.secret = secret
        self.principal = principal
        self.isActive = isActive
        self.generation = generation
    }

    /// The access key ID, such as `AKIA` plus 16 characters.
    package var id: String { principal.accessKeyID }
}
