internal import HTTPServer
internal import Identities

/// Error messages that all services share. Section numbers refer to `secretsmanager-behaviour.md`.
extension APIError {
    /// Section 1.5: a name or ID, in any operation, has invalid characters or an invalid length.
    package static let invalidName = APIError(
        .validation,
        "Invalid name. Must be a valid name containing alphanumeric characters, or any of the following: -/_+=.@!")

    /// Section 4.
    package static let invalidNextToken = APIError(.invalidNextToken, "The pagination token is no longer valid.")

    /// A read cannot see the last acknowledged change, which is in the log but could not be committed to the state.
    static let storageFull = APIError(
        .serviceUnavailable, "The storage is full. What was written last can be read again when there is space.")

    /// Section 1.4.
    package static let throttled = APIError(.throttling, "Rate exceeded")

    /// Reaches the caller only if permissions changed during each of ``Authorizer/attemptsMax`` attempts.
    package static let accessChanged = APIError(
        .accessChanged, "Permissions kept changing while this request was being authorized. Try again.")

    /// The same error as for an access key that does not exist (sigv4.md section 4).
    package static let unrecognizedClient = APIError(
        .unrecognizedClient, "The security token included in the request is invalid.")

    static let bodyTooLarge = APIError(
        .tooLarge,
        "The request body is too large. It may have \(HTTPLimits.bodyBytesMax) bytes, or \(HTTPLimits.uploadBytesMax) with a function's ZipFile."
    )

    /// AWS has no equivalent error, because its IAM has one endpoint for all regions.
    package static func accountIsReadOnly(homeRegion: String) -> APIError {
        APIError(
            .identity(.invalidInput),
            "The identities of this account are read-only here. Call must be made in its home region, \(homeRegion). "
                + "If that region is lost, have the operator stop its nodes and run "
                + "'conclave region promote --from \(homeRegion)' here, and then repeat the call.")
    }

    /// The state is damaged. Clients retry, and reach another node, or this one after its repair.
    package static let stateDamaged = APIError(
        .serviceUnavailable, "The server cannot read its data at the moment. Try again.")

    /// Any internal server error. The message does not reveal the cause.
    package static let internalFailure = APIError(.internalServiceError, "An error occurred on the server side.")
    static let outcomeUnknown = APIError(
        .internalServiceError, "The cluster could not confirm the change, so it may or may not take effect.")
}
