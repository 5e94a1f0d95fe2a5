package import API

/// Maps every seal failure to an internal error, since no API call changes a seal.
extension SealFailure: APIRefusal {
    package var apiError: APIError { .internalFailure }
}
