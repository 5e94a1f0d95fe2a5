package import State

extension StateLimits {
    // MARK: Enforced in `apply`

    /// Versions of one secret ("about 100", Secrets Manager quotas).
    package static let versionsPerSecretMax = 100
    /// No version younger than this is dropped to make room (Secrets Manager: none created less than 24 hours ago).
    package static let versionAgeBeforeRemovalMilliseconds: Int64 = 24 * 60 * 60 * 1000
    /// Custom staging labels across all versions of a secret (Secrets Manager quotas).
    package static let labelsPerSecretMax = 20
    /// The label limit including AWS's own labels, which do not count against the quota.
    package static let totalLabelsPerSecretMax = labelsPerSecretMax + StagingLabel.builtIn.count
    /// Tags of one secret (AWS tagging rules).
    package static let tagsPerSecretMax = 50

    // MARK: List pages

    /// Records that one page of `ListSecrets` may open while it looks for matches.
    package static let recordsExaminedPerPageMax = 2_500
    /// Index entries that one page may skip, without decrypting them, because they are scheduled for deletion.
    package static let entriesSkippedPerPageMax = 50_000
    /// Secrets of one page (Secrets Manager, `MaxResults`).
    package static let secretsPerPageMax = 100

    // MARK: Checked by the codecs, in UTF-8 bytes unless stated otherwise

    /// Secret name: 512 characters, all ASCII (Secrets Manager API, CreateSecret `Name`).
    package static let nameBytesMax = 512
    /// `Description`: 2,048 characters.
    package static let descriptionBytesMax = 2_048 * bytesPerCharacter
    /// `KmsKeyId`: 2,048 characters.
    package static let kmsKeyIDBytesMax = 2_048 * bytesPerCharacter
    /// `Type`: 256 characters.
    package static let typeBytesMax = 256 * bytesPerCharacter
    /// Keys in one `UntagResource`. Sending more keys than a secret can have tags is pointless, but AWS accepts it.
    static let tagKeysPerRequestMax = 1_000
    /// `ClientRequestToken`, `VersionId`: 64 characters.
    static let versionIDBytesMax = 64 * bytesPerCharacter
    /// `VersionStage`: 256 characters.
    static let labelBytesMax = 256 * bytesPerCharacter
    /// `ResourcePolicy`: 20,480 characters.
    package static let policyBytesMax = 20_480 * bytesPerCharacter
    /// A value of 65,536 characters.
    package static let valueBytesMax = 65_536 * bytesPerCharacter
    /// The largest value after padding and encryption.
    static let ciphertextBytesMax = valueBytesMax + 4_096
    /// Reference of a key-encryption key: a KMS key ARN and a version number.
    static let keyReferenceBytesMax = 2_048
    /// ``AccessMark``s in one `recordAccess` command.
    package static let accessMarksPerCommandMax = 500
}
