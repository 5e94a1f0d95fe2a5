/// An IAM error, with AWS's code and message.
package struct IdentityFailure: Error, Equatable, Sendable {
    /// AWS's error codes (iam-api.md 3.3).
    package enum Code: String, Sendable {
        case deleteConflict = "DeleteConflict"
        case entityAlreadyExists = "EntityAlreadyExists"
        case invalidInput = "InvalidInput"
        case limitExceeded = "LimitExceeded"
        case malformedPolicyDocument = "MalformedPolicyDocument"
        case noSuchEntity = "NoSuchEntity"
        /// Conclave's own, for a call with a ``PolicyHash``.
        case policyChanged = "PolicyChanged"
        /// Clients retry after this error.
        case serviceFailure = "ServiceFailure"
        case validationError = "ValidationError"

        package var status: UInt16 {
            switch self {
            case .invalidInput, .malformedPolicyDocument, .validationError: 400
            case .noSuchEntity: 404
            case .deleteConflict, .entityAlreadyExists, .limitExceeded, .policyChanged: 409
            case .serviceFailure: 500
            }
        }
    }

    package let code: Code
    /// The message for the caller; nil where AWS sends none.
    package let message: String?

    package init(_ code: Code, _ message: String?) {
        self.code = code
        self.message = message
    }

    static func notFound(_ message: String) -> IdentityFailure { IdentityFailure(.noSuchEntity, message) }
    static func alreadyExists(_ message: String) -> IdentityFailure { IdentityFailure(.entityAlreadyExists, message) }

    /// Builds a DeleteConflict error. `requiredStep` says what must precede the deletion.
    static func deletionBlocked(_ requiredStep: String) -> IdentityFailure {
        IdentityFailure(.deleteConflict, "Cannot delete entity, must \(requiredStep) first.")
    }

    static let documentsTooLong = IdentityFailure(
        .limitExceeded,
        "The policy documents of this entity have more than \(Quota.documentBytesMax) bytes together. Remove white space from them."
    )
    package static let policyChanged = IdentityFailure(
        .policyChanged,
        "The policy has changed since it was read, so nothing was saved. Read it again, and repeat the edit.")
    static let invalidMarker = IdentityFailure(.validationError, "Invalid Marker.")
    /// The double space matches AWS's message.
    static let unreadableARN = IdentityFailure(.validationError, "Invalid ARN:  Could not be parsed!")
}
