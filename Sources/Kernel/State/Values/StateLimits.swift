import Requests

/// The limits that `apply` and the codecs enforce. AWS counts most text in characters; the codecs count bytes, so they
/// allow four bytes per character, the most that UTF-8 needs. Capabilities add their own limits.
package enum StateLimits {
    package static let bytesPerCharacter = 4

    // MARK: Checked by the codecs, in bytes of UTF-8 unless said otherwise

    /// Tag key: 128 characters.
    package static let tagKeyBytesMax = 128 * bytesPerCharacter
    /// Tag value: 256 characters.
    package static let tagValueBytesMax = 256 * bytesPerCharacter
    /// A wrapped data key with its header and key reference.
    package static let wrappedDataKeyBytesMax = 1_024
    /// Partition and region names.
    package static let regionBytesMax = 128
    /// Access key id (IAM: 16 to 128 characters).
    static let accessKeyIDBytesMax = 128
    /// A wrapped access-key secret.
    static let wrappedCredentialBytesMax = 4_096
    /// Key of an identity within its account.
    package static let identityKeyBytesMax = 400
    /// Rows that one change of identities writes or deletes.
    package static let identityRowsPerChangeMax = 1_000
    /// Accounts in a write's permit: the caller's, its session's source account, the resource's, and those of
    /// encryption keys.
    static let permitAccountsMax = 5

    // MARK: Node registry

    /// Maximum number of stored join tokens.
    package static let joinTokensMax = 256
    /// How long a join token is kept after it expires: 1 day.
    package static let joinTokenRetentionMilliseconds: Int64 = 86_400_000
    /// Name of a node, in bytes.
    package static let nodeNameBytesMax = 128
    /// Version that a node reports, in bytes.
    package static let nodeVersionBytesMax = 64
    /// Certificates in PEM, in bytes. Allows for two CAs during a rotation.
    package static let certificateBytesMax = 16_384
    /// A sealed private key, in bytes.
    static let sealedPrivateKeyBytesMax = 4_096

    /// Id of a cluster, in bytes.
    package static let clusterIDBytesMax = 64

    // MARK: State machine

    /// The number of log entries for which a repeated proposal ID is recognised. It also bounds how far after its basis
    /// index a proposal is still executed.
    static let deduplicationEntryCount: UInt64 = 16_384
    static let deduplicationWindow = DeduplicationWindow(span: deduplicationEntryCount)
    /// The encoded membership of the cluster, in bytes.
    package static let membershipBytesMax = 64 << 10
    /// The attachment of a snapshot, in bytes: a membership and its framing.
    package static let snapshotAttachmentBytesMax = 2 * membershipBytesMax
}
