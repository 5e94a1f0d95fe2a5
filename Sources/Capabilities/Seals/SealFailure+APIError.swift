package import API

/// No API call changes a seal, so a seal failure there is an internal error.
extension SealFailure: APIRefusal {
    package var apiError: APIError { .internalFailure }
}
