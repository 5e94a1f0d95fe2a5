package import ByteCodec
package import State

/// Why a command or a query about a secret is refused: one case per AWS error, with the data that its message needs.
package enum SecretFailure: Hashable, Sendable {
    // MARK: Existence

    /// No secret of that name or ARN.
    case secretNotFound
    /// The secret has no version with this label.
    case labelNotFound(StagingLabel)
    /// The secret has no version of this id.
    case versionNotFound(VersionID)

    // MARK: State

    /// The secret is scheduled for deletion, which the operation does not allow.
    case secretMarkedForDeletion
    /// A second `DeleteSecret` with a recovery window. Only release 0.1 refuses that.
    case secretAlreadyScheduledForDeletion
    /// `CreateSecret` with the name of a secret that is scheduled for deletion.
    case nameScheduledForDeletion
    /// `CreateSecret` with a name that is taken.
    case secretAlreadyExists(SecretName)

    // MARK: Semantic checks

    /// The token names an existing version of this secret that has a different value.
    case tokenAlreadyUsed(VersionID, SecretARN)
    /// A query named both a version and a label, and the version does not have that label.
    case labelNotOnVersion
    /// `UpdateSecretVersionStage` would take AWSCURRENT away without giving it to another version.
    case currentLabelNotRemovable
    /// `UpdateSecretVersionStage` moves a label that is on `holder` without naming it in `RemoveFromVersionId`.
    case removeFromVersionRequired(StagingLabel, holder: VersionID)
    /// `RemoveFromVersionId` does not have the label, because no version has it. Release 0.1 also uses this case if
    /// another version has it.
    case removeFromVersionMismatch(StagingLabel)
    /// `RemoveFromVersionId` does not have the label, because `holder` has it.
    case labelOnOtherVersion(StagingLabel, holder: VersionID)
    /// `UpdateSecretVersionStage` names neither version.
    case labelMoveWithoutVersion

    // MARK: Limits

    /// The secret has ``StateLimits/versionsPerSecretMax`` versions, and none may be dropped yet.
    case tooManyVersions
    /// More than ``StateLimits/labelsPerSecretMax`` custom labels.
    case tooManyLabels
    /// More than ``StateLimits/tagsPerSecretMax`` tags.
    case tooManyTags
}

extension StoreFailure {
    package static var secretNotFound: StoreFailure { .refusal(SecretFailure.secretNotFound) }
    static var secretMarkedForDeletion: StoreFailure { .refusal(SecretFailure.secretMarkedForDeletion) }
    static var secretAlreadyScheduledForDeletion: StoreFailure {
        .refusal(SecretFailure.secretAlreadyScheduledForDeletion)
    }
    package static var nameScheduledForDeletion: StoreFailure { .refusal(SecretFailure.nameScheduledForDeletion) }
    static var labelNotOnVersion: StoreFailure { .refusal(SecretFailure.labelNotOnVersion) }
    static var currentLabelNotRemovable: StoreFailure { .refusal(SecretFailure.currentLabelNotRemovable) }
    static var labelMoveWithoutVersion: StoreFailure { .refusal(SecretFailure.labelMoveWithoutVersion) }
    static var tooManyVersions: StoreFailure { .refusal(SecretFailure.tooManyVersions) }
    static var tooManyLabels: StoreFailure { .refusal(SecretFailure.tooManyLabels) }
    package static var tooManyTags: StoreFailure { .refusal(SecretFailure.tooManyTags) }
    package static func labelNotFound(_ label: StagingLabel) -> StoreFailure {
        .refusal(SecretFailure.labelNotFound(label))
    }
    static func versionNotFound(_ id: VersionID) -> StoreFailure { .refusal(SecretFailure.versionNotFound(id)) }
    package static func secretAlreadyExists(_ name: SecretName) -> StoreFailure {
        .refusal(SecretFailure.secretAlreadyExists(name))
    }
    static func tokenAlreadyUsed(_ id: VersionID, _ arn: SecretARN) -> StoreFailure {
        .refusal(SecretFailure.tokenAlreadyUsed(id, arn))
    }

    static func removeFromVersionRequired(_ label: StagingLabel, holder: VersionID) -> StoreFailure {
        .refusal(SecretFailure.removeFromVersionRequired(label, holder: holder))
    }

    static func removeFromVersionMismatch(_ label: StagingLabel) -> StoreFailure {
        .refusal(SecretFailure.removeFromVersionMismatch(label))
    }

    static func labelOnOtherVersion(_ label: StagingLabel, holder: VersionID) -> StoreFailure {
        .refusal(SecretFailure.labelOnOtherVersion(label, holder: holder))
    }
}

/// The first byte of an encoded failure. Numbers are never reused.
private enum FailureTag: UInt8, CaseIterable {
    case secretNotFound = 1
    case labelNotFound = 2
    case versionNotFound = 3
    case secretMarkedForDeletion = 4
    case secretAlreadyScheduledForDeletion = 5
    case nameScheduledForDeletion = 6
    case secretAlreadyExists = 7
    case tokenAlreadyUsed = 8
    case labelNotOnVersion = 9
    case currentLabelNotRemovable = 10
    case removeFromVersionRequired = 11
    case removeFromVersionMismatch = 12
    case labelMoveWithoutVersion = 13
    case tooManyVersions = 14
    case tooManyLabels = 15
    case tooManyTags = 16
    /// From release 0.2 on.
    case labelOnOtherVersion = 22
}

extension SecretFailure: StateRefusal {
    package static let tags = FailureTag.allCases.map { Int($0.rawValue) }

    package init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        guard let tag = FailureTag(rawValue: UInt8(tag)) else { throw .unknownValue }
        self = try reader.secretFailure(tag)
    }

    package func write(to bytes: inout [UInt8]) {
        bytes.write(tag.rawValue)
        switch self {
        case .labelNotFound(let label), .removeFromVersionMismatch(let label): bytes.write(label)
        case .versionNotFound(let id): bytes.write(id)
        case .secretAlreadyExists(let name): bytes.write(name)
        case .tokenAlreadyUsed(let id, let arn):
            bytes.write(id)
            bytes.write(arn)
        case .removeFromVersionRequired(let label, let holder), .labelOnOtherVersion(let label, let holder):
            bytes.write(label)
            bytes.write(holder)
        case .secretNotFound, .secretMarkedForDeletion, .secretAlreadyScheduledForDeletion, .nameScheduledForDeletion,
            .labelNotOnVersion,
            .currentLabelNotRemovable, .labelMoveWithoutVersion, .tooManyVersions, .tooManyLabels, .tooManyTags:
            break
        }
    }

    private var tag: FailureTag {
        switch self {
        case .secretNotFound: .secretNotFound
        case .labelNotFound: .labelNotFound
        case .versionNotFound: .versionNotFound
        case .secretMarkedForDeletion: .secretMarkedForDeletion
        case .secretAlreadyScheduledForDeletion: .secretAlreadyScheduledForDeletion
        case .nameScheduledForDeletion: .nameScheduledForDeletion
        case .secretAlreadyExists: .secretAlreadyExists
        case .tokenAlreadyUsed: .tokenAlreadyUsed
        case .labelNotOnVersion: .labelNotOnVersion
        case .currentLabelNotRemovable: .currentLabelNotRemovable
        case .removeFromVersionRequired: .removeFromVersionRequired
        case .removeFromVersionMismatch: .removeFromVersionMismatch
        case .labelOnOtherVersion: .labelOnOtherVersion
        case .labelMoveWithoutVersion: .labelMoveWithoutVersion
        case .tooManyVersions: .tooManyVersions
        case .tooManyLabels: .tooManyLabels
        case .tooManyTags: .tooManyTags
        }
    }
}

extension ByteReader {
    fileprivate mutating func secretFailure(_ tag: FailureTag) throws(DecodingFailure) -> SecretFailure {
        switch tag {
        case .secretNotFound: .secretNotFound
        case .labelNotFound: .labelNotFound(try label())
        case .versionNotFound: .versionNotFound(try versionID())
        case .secretMarkedForDeletion: .secretMarkedForDeletion
        case .secretAlreadyScheduledForDeletion: .secretAlreadyScheduledForDeletion
        case .nameScheduledForDeletion: .nameScheduledForDeletion
        case .secretAlreadyExists: .secretAlreadyExists(try name())
        case .tokenAlreadyUsed: .tokenAlreadyUsed(try versionID(), try arn())
        case .labelNotOnVersion: .labelNotOnVersion
        case .currentLabelNotRemovable: .currentLabelNotRemovable
        case .removeFromVersionRequired: .removeFromVersionRequired(try label(), holder: try versionID())
        case .removeFromVersionMismatch: .removeFromVersionMismatch(try label())
        case .labelOnOtherVersion: .labelOnOtherVersion(try label(), holder: try versionID())
        case .labelMoveWithoutVersion: .labelMoveWithoutVersion
        case .tooManyVersions: .tooManyVersions
        case .tooManyLabels: .tooManyLabels
        case .tooManyTags: .tooManyTags
        }
    }
}
