package import Crypto
package import Keyring
package import State

/// A value to be stored as a version, encrypted for the ARN of its secret, its version id, its kind, and a creation time that is
/// the mutation's `at`.
package struct NewVersion: Equatable, Sendable {
    /// The `ClientRequestToken`.
    package var id: VersionID
    package var kind: ValueKind
    package var value: EncryptedValue
    /// Keyed hash of account, name, id, kind and value: tells a repeated request from a token used again.
    package var fingerprint: Digest
    /// From ``FeatureLevel/v0_9`` on.
    package var expiry: Expiry?
    /// See ``SecretVersion/author``. From ``FeatureLevel/v0_9`` on.
    package var author: String?

    package init(id: VersionID, kind: ValueKind, value: EncryptedValue, fingerprint: Digest, expiry: Expiry? = nil, author: String? = nil) {
        self.id = id
        self.kind = kind
        self.value = value
        self.fingerprint = fingerprint
        self.expiry = expiry
        self.author = author
    }
}

package struct CreateSecret: Equatable, Sendable {
    /// Name, and the suffix for a new ARN; without effect when the secret turns out to exist.
    package var secret: SecretReference
    /// "" equals none.
    package var description: String?
    /// "" equals none: the default key.
    package var kmsKeyID: String?
    package var tags: [Tag]
    /// Partner of an external secret (`Type`).
    package var type: String?
    /// nil: a secret without any version.
    package var version: NewVersion?

    package init(
        secret: SecretReference, description: String? = nil, kmsKeyID: String? = nil, tags: [Tag] = [], type: String? = nil,
        version: NewVersion? = nil
    ) {
        self.secret = secret
        self.description = description
        self.kmsKeyID = kmsKeyID
        self.tags = tags
        self.type = type
        self.version = version
    }
}

package struct PutSecretValue: Equatable, Sendable {
    package var secret: SecretReference
    package var version: NewVersion
    /// `VersionStages`; nil or empty: the new version becomes AWSCURRENT.
    package var stages: [StagingLabel]?

    package init(secret: SecretReference, version: NewVersion, stages: [StagingLabel]? = nil) {
        self.secret = secret
        self.version = version
        self.stages = stages
    }
}

package struct UpdateSecret: Equatable, Sendable {
    package var secret: SecretReference
    /// "" removes it.
    package var description: String?
    /// "" goes back to the default key.
    package var kmsKeyID: String?
    package var type: String?
    package var version: NewVersion?

    package init(
        secret: SecretReference, description: String? = nil, kmsKeyID: String? = nil, type: String? = nil, version: NewVersion? = nil
    ) {
        self.secret = secret
        self.description = description
        self.kmsKeyID = kmsKeyID
        self.type = type
        self.version = version
    }
}

package struct UpdateSecretVersionStage: Equatable, Sendable {
    package var secret: SecretReference
    package var stage: StagingLabel
    package var moveTo: VersionID?
    package var removeFrom: VersionID?

    package init(secret: SecretReference, stage: StagingLabel, moveTo: VersionID? = nil, removeFrom: VersionID? = nil) {
        self.secret = secret
        self.stage = stage
        self.moveTo = moveTo
        self.removeFrom = removeFrom
    }
}

/// How a secret goes away.
package enum DeletionMode: Equatable, Sendable {
    /// After a window of days in which it can be restored (7 to 30 with AWS; the proposer checks).
    case afterWindow(days: UInt8)
    /// At once, also when it is scheduled already or not there (`ForceDeleteWithoutRecovery`).
    case immediately
}

/// One read of a secret's value.
package struct AccessMark: Hashable, Sendable {
    package var secret: SecretReference
    package var version: VersionID

    package init(secret: SecretReference, version: VersionID) {
        self.secret = secret
        self.version = version
    }
}
