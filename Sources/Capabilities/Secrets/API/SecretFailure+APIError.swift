package import API
internal import Keyring

extension SecretFailure: APIRefusal {
    /// This switch has no `default`, so that every new failure must be given a message.
    package var apiError: APIError {
        switch self {
        case .secretNotFound: .secretNotFound
        case .labelNotFound(let label): .valueNotFound(stage: label.rawValue)
        case .versionNotFound(let id): .valueNotFound(versionID: id.rawValue)
        case .secretMarkedForDeletion: .markedForDeletion
        case .secretAlreadyScheduledForDeletion: .alreadyScheduledForDeletion
        case .nameScheduledForDeletion: .nameScheduledForDeletion
        case .secretAlreadyExists(let name): .secretExists(name: name.rawValue)
        case .tokenAlreadyUsed(let token, let arn): .tokenInUse(token: token.rawValue, arn: arn.description)
        case .labelNotOnVersion: .stageNotOnVersion
        case .currentLabelNotRemovable:
            APIError(
                .invalidParameter,
                "You can only move staging label AWSCURRENT to a different secret version. It can't be completely removed."
            )
        case .removeFromVersionRequired(let label, let labelledVersion):
            APIError(
                .invalidParameter,
                "The parameter RemoveFromVersionId can't be empty. Staging label \(label) is currently attached to version \(labelledVersion), so you "
                    + "must explicitly reference that version in RemoveFromVersionId.")
        case .removeFromVersionMismatch(let label): .wrongRemoveFromVersion(of: label, "\(label)")
        // AWS's message ends with the version ID where the label would belong (behaviour 3.9).
        case .labelOnOtherVersion(let label, let labelledVersion):
            .wrongRemoveFromVersion(of: label, "\(labelledVersion)")
        // Neither id given: AWS's text is not known (behaviour 3.9).
        case .labelMoveWithoutVersion:
            APIError(.invalidParameter, "You must provide at least one of MoveToVersionId and RemoveFromVersionId.")
        // AWS's text is not known (behaviour 2.5).
        case .tooManyVersions:
            APIError(.limitExceeded, "You've exceeded the number of versions that a secret can have.")
        case .tooManyLabels:
            APIError(.limitExceeded, "You exceeded the maximum number of staging labels allowed on a secret.")
        case .tooManyTags: APIError(.invalidRequest, "The request included too many tags.")
        }
    }
}

extension APIError {
    fileprivate static func wrongRemoveFromVersion(of label: StagingLabel, _ messageEnding: String) -> APIError {
        APIError(
            .invalidParameter,
            "When you move staging label \(label), if you specify RemoveFromVersionId, it must be set to the version that currently has the "
                + "staging label \(messageEnding).")
    }
}
