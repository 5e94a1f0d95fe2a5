internal import Access

/// Why a request failed, classified by the step that rejected it.
enum Refusal: Error {
    /// The request matches no operation.
    case unroutable(RoutingFailure)
    /// The request's signature could not be verified.
    case unauthenticated(AuthenticationFailure)
    /// The request is malformed, not allowed, or cannot be carried out.
    case refused(APIError)

    /// Why routing found no operation. The responses match those of AWS's front end (sigv4.md section 4, rows 1 to 6).
    enum RoutingFailure {
        /// The request names no operation at all.
        case noOperation
        /// The content type belongs to another protocol.
        case otherProtocol
        /// The content type is `application/json`, which AWS's front end treats as a separate protocol.
        case plainJSON
        /// The body is not a JSON object.
        case notJSONObject
        case unknownTarget
        /// No service has the form's `Action` in that `Version`.
        case unknownAction(String?, version: String?)
        /// An AWS client calls an operation or service that AWS has and Conclave does not.
        case unsupported(UnsupportedCall)
    }

    /// Converts an error from any step.
    init(_ error: any Error) { self = error as? Refusal ?? .refused(APIError(error)) }

    /// The error's name, for counters and the log.
    var type: String {
        switch self {
        case .unroutable(.noOperation): "AccessDeniedException"
        case .unroutable(.notJSONObject): "SerializationException"
        case .unroutable: "UnknownOperationException"
        case .unauthenticated(let failure): failure.type
        case .refused(let error): error.code.jsonForm.type
        }
    }
}
