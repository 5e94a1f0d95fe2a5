internal import HTTPServer
internal import Identities

/// The sentences that all services share, each written once. Their sources: `secretsmanager-behaviour.md`, by section.
extension APIError {
    /// 1.5: names and ids of every operation, by characters or by length.
    package static let invalidName = APIError(
        .validation, "Invalid name. Must be a valid name containing alphanumeric characters, or any of the following: -/_+=.@!")

    /// 4.
    package static let invalidNextToken = APIError(.invalidNextToken, "The pagination token is no longer valid.")

    /// For a read whose last acknowledged change cannot be shown: written down, but not yet in the state.
    static let storageFull = APIError(
        .serviceUnavailable, "The storage is full. What was written last can be read again when there is space.")

    /// 1.4.
    package static let throttled = APIError(.throttling, "Rate exceeded")

    /// Only after many attempts: see ``Authorizer``.
    package static let accessChanged = APIError(.accessChanged, "Who may do this is being changed all the time. Try again.")

    /// As for an access key that does not exist (sigv4.md section 4).
    package static let unrecognizedClient = APIError(.unrecognizedClient, "The security token included in the request is invalid.")

    static let bodyTooLarge = APIError(
        .tooLarge,
        "The request body is too large. It may have \(HTTPLimits.bodyBytesMax) bytes, or \(HTTPLimits.uploadBytesMax) with a function's ZipFile.")

    /// AWS has no such error: its IAM has one endpoint for all regions.
    package static func accountIsReadOnly(home: String) -> APIError {
        APIError(.identity(.invalidInput), "The identities of this account are read-only here. Call must be made in its home region, \(home).")
    }

    /// A damaged state. Clients retry, and reach another node or this one after its repair.
    package static let stateDamaged = APIError(.serviceUnavailable, "The server cannot read its data at the moment. Try again.")

    /// Whatever is this server's own fault. Says nothing about the reason.
    package static let internalFailure = APIError(.internalServiceError, "An error occurred on the server side.")
}
