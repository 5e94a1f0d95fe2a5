internal import Access
internal import Encodings
internal import HTTPServer
internal import JSON
internal import NIOCore

/// The only place that turns a refusal into an HTTP response. Messages may quote the request, so their tokens are cut.
enum ErrorResponses {
    /// - Parameters:
    ///   - format: The protocol of the requested service.
    ///   - id: Included in XML responses.
    static func response(to refusal: Refusal, in format: ServiceProtocol, id: RequestID) -> HTTPResponse {
        switch refusal {
        case .unroutable(let routingFailure): return response(to: routingFailure, id: id)
        case .refused(let error): return response(to: error, in: format, id: id)
        case .unauthenticated(let failure):
            var answer =
                switch format {
                // Use AWS's error name, message and status (sigv4.md section 4, rows 7 to 19).
                case .json:
                    json(ErrorWireForm(status: UInt16(clamping: failure.status), type: failure.type), failure.message)
                case .rest: rest(ErrorWireForm(status: 403, type: failure.type), failure.message)
                case .query(_, let namespace):
                    xml(failure.queryForm, failure.queryMessage, namespace: namespace, id: id)
                }
            answer.isUnauthenticated = true
            return answer
        }
    }

    static func response(to error: APIError, in format: ServiceProtocol, id: RequestID) -> HTTPResponse {
        switch format {
        case .json: json(error.code.jsonForm, error.message)
        case .rest: rest(error.code.restForm, error.message)
        case .query(_, let namespace): xml(error.code.queryForm, error.message ?? "", namespace: namespace, id: id)
        }
    }

    // MARK: Routing failures (sigv4.md section 4, rows 1 to 6)

    private static func response(to routingFailure: Refusal.RoutingFailure, id: RequestID) -> HTTPResponse {
        switch routingFailure {
        case .noOperation:
            return fixedResponse(
                403, type: xmlType,
                "<AccessDeniedException>\n  <Message>Unable to determine service/operation name to be authorized</Message>\n</AccessDeniedException>\n"
            )
        case .otherProtocol: return fixedResponse(404, type: xmlType, "<UnknownOperationException/>\n")
        case .plainJSON:
            return fixedResponse(
                404, type: "application/json",
                #"{"Output":{"__type":"com.amazon.coral.service#UnknownOperationException"},"Version":"1.0"}"#)
        case .notJSONObject: return json(APIError.Code.serialization.jsonForm, nil)
        case .unknownTarget: return json(APIError.Code.unknownOperation.jsonForm, nil)
        case .unknownAction(let action, let version):
            guard let action else {
                return xml(
                    ErrorWireForm(status: 400, type: "MissingAction"), "The request has no parameter 'Action'.",
                    namespace: "", id: id)
            }
            let message =
                "Could not find operation \(action.prefix(64)) for version \(version.map { $0.prefix(64) } ?? "NO_VERSION_SPECIFIED")"
            return xml(APIError.Code.unknownOperation.queryForm, message, namespace: "", id: id)
        case .unsupported(let unsupportedCall): return response(to: unsupportedCall, id: id)
        }
    }

    /// Always uses status 400: clients take a 404 to mean that their resource is gone, and they retry after a 5xx.
    private static func response(to unsupported: UnsupportedCall, id: RequestID) -> HTTPResponse {
        let code = APIError.Code.unknownOperation
        let message = unsupported.message.redactingTokens
        var writer = XMLWriter()
        func writeError(_ name: String, to xml: inout XMLWriter) {
            xml.element("Error") {
                $0.element("Code", name)
                $0.element("Message", message)
            }
        }
        switch unsupported.format {
        case .json: return json(code.jsonForm, message)
        case .restJSON: return rest(code.jsonForm, message)
        case .xml: return xml(code.queryForm, message, namespace: "", id: id)
        case .cbor: return cbor(code.jsonForm, message)
        case .s3: writeError("NotImplemented", to: &writer)
        case .ec2:
            writer.element("Response") { xml in
                xml.element("Errors") { writeError(code.queryForm.type, to: &$0) }
                xml.element("RequestID", "\(id)")
            }
        }
        return HTTPResponse(status: 400, contentType: xmlType, body: writer.finish(), holdsSecrets: false)
    }

    // MARK: HTTP-level failures

    static func response(to failure: HTTPFailure) -> HTTPResponse {
        switch failure {
        case .refused(let refusal): response(to: refusal)
        case .overloaded: overloaded
        case .throttled(let refusal, let id): throttled(inPlaceOf: refusal, id: id)
        case .internalFailure: internalFailure
        }
    }

    /// The response echoes nothing from the request, and reveals nothing about this server.
    static func response(to refusal: HTTPRefusal) -> HTTPResponse {
        let (type, message) =
            switch refusal {
            case .requestLine, .headerLine, .duplicateHeader, .host, .bodyLength, .chunk:
                ("BadRequestException", "The request is not well-formed HTTP/1.1.")
            case .version: ("HTTPVersionNotSupportedException", "Only HTTP/1.1 is spoken here.")
            case .expectation: ("ExpectationFailedException", "The expectation is not supported.")
            case .headersTooLarge: ("RequestHeaderFieldsTooLargeException", "The request headers are too large.")
            case .bodyTooLarge: (APIError.bodyTooLarge.code.jsonForm.type, APIError.bodyTooLarge.message ?? "")
            }
        return closingConnection(json(ErrorWireForm(status: refusal.status, type: type), message))
    }

    /// The response when there is no memory or time to receive the rest of a request.
    static var overloaded: HTTPResponse {
        closingConnection(json(APIError.Code.serviceUnavailable.jsonForm, "The server is busy."))
    }

    /// The response to a connection that has sent too many unauthenticated requests: a throttling error that replaces
    /// `refusal`, in XML if the refusal was XML and otherwise in JSON.
    static func throttled(inPlaceOf refusal: HTTPResponse, id: RequestID) -> HTTPResponse {
        let error = APIError.throttled
        guard refusal.contentType == xmlType else { return json(error.code.jsonForm, error.message) }
        return xml(error.code.queryForm, error.message ?? "", namespace: "", id: id)
    }

    /// The response when a responder fails to produce one. The responder is responsible for logging the cause.
    static var internalFailure: HTTPResponse {
        json(APIError.internalFailure.code.jsonForm, APIError.internalFailure.message)
    }

    private static func closingConnection(_ response: HTTPResponse) -> HTTPResponse {
        var response = response
        response.closesConnection = true
        return response
    }

    // MARK: Encoding

    /// Encodes a JSON error with both `Message` and `message`. AWS uses `Message` in service errors and `message` in
    /// front-end errors, and clients differ: Go v2 reads `Message`, and ex_aws reads `message`. AWS's async Python SDK
    /// reads `Message` for modelled errors and `message` for the rest, including AccessDeniedException. None of them
    /// rejects the extra member.
    private static func json(_ form: ErrorWireForm, _ message: String?) -> HTTPResponse {
        var json = JSONWriter(capacity: 256)
        json.beginObject()
        json.member("__type", form.type)
        if let message = message?.redactingTokens {
            json.member("Message", message)
            json.member("message", message)
        }
        json.endObject()
        return HTTPResponse(status: form.status, body: json.finish(), holdsSecrets: false)
    }

    /// Encodes a REST JSON error. Clients read the error name from a header (lambda-api.md 2.2).
    private static func rest(_ form: ErrorWireForm, _ message: String?) -> HTTPResponse {
        var response = json(form, message)
        response.contentType = ServiceProtocol.rest.contentType
        response.headers = [HTTPHeader("x-amzn-ErrorType", form.type)]
        return response
    }

    /// Encodes an error in Smithy's RPC v2 CBOR, which newer SDKs use for CloudWatch: a map of three string pairs (RFC
    /// 8949, section 3.1).
    private static func cbor(_ form: ErrorWireForm, _ message: String) -> HTTPResponse {
        var body = ByteBuffer(bytes: [0xA3])
        for text in ["__type", form.type, "Message", message, "message", message] {
            body.writeInteger(UInt8(0x79))
            body.writeInteger(UInt16(text.utf8.count))
            body.writeString(text)
        }
        return HTTPResponse(
            status: form.status, contentType: "application/cbor",
            headers: [HTTPHeader("smithy-protocol", "rpc-v2-cbor")], body: body,
            holdsSecrets: false)
    }

    /// Encodes an error for AWS's Query protocol (`iam-api.md` 3.3).
    private static func xml(_ form: ErrorWireForm, _ message: String, namespace: String, id: RequestID) -> HTTPResponse
    {
        var xml = XMLWriter()
        xml.element("ErrorResponse", namespace: namespace.isEmpty ? nil : namespace) {
            $0.element("Error") {
                $0.element("Type", form.status < 500 ? "Sender" : "Receiver")
                $0.element("Code", form.type)
                if !message.isEmpty { $0.element("Message", message.redactingTokens) }
            }
            $0.element("RequestId", "\(id)")
        }
        return HTTPResponse(status: form.status, contentType: xmlType, body: xml.finish(), holdsSecrets: false)
    }

    private static let xmlType = "text/xml"

    private static func fixedResponse(_ status: UInt16, type: String, _ body: String) -> HTTPResponse {
        HTTPResponse(status: status, contentType: type, body: ByteBuffer(string: body), holdsSecrets: false)
    }
}

extension APIError.Code {
    fileprivate var restForm: ErrorWireForm {
        switch self {
        case .accessDenied, .unrecognizedClient: ErrorWireForm(status: 403, type: jsonForm.type)
        case .throttling: ErrorWireForm(status: 429, type: "TooManyRequestsException")
        case .internalServiceError: ErrorWireForm(status: 500, type: "ServiceException")
        default: jsonForm
        }
    }
}

// MARK: Error names in AWS's Query protocol (`iam-api.md` 3.3)

extension APIError.Code {
    var queryForm: ErrorWireForm {
        switch self {
        case .accessDenied: ErrorWireForm(status: 403, type: "AccessDenied")
        case .accessChanged: ErrorWireForm(status: 503, type: "ServiceUnavailable")
        case .unrecognizedClient: ErrorWireForm(status: 403, type: "InvalidClientTokenId")
        case .internalServiceError: ErrorWireForm(status: 500, type: "ServiceFailure")
        case .serialization: ErrorWireForm(status: 400, type: "MalformedQueryString")
        case .serviceUnavailable: ErrorWireForm(status: 503, type: "ServiceUnavailable")
        case .throttling: ErrorWireForm(status: 400, type: "Throttling")
        case .unknownOperation: ErrorWireForm(status: 400, type: "InvalidAction")
        case .validation: ErrorWireForm(status: 400, type: "ValidationError")
        // These errors have the same name in every protocol.
        case .invalidNextToken, .invalidParameter, .invalidRequest, .limitExceeded, .malformedPolicyDocument,
            .resourceNotFound, .tooLarge,
            .identity, .service:
            jsonForm
        }
    }
}

extension AuthenticationFailure {
    var queryForm: ErrorWireForm {
        switch type {
        case "MissingAuthenticationTokenException": ErrorWireForm(status: 403, type: "MissingAuthenticationToken")
        case "UnrecognizedClientException": ErrorWireForm(status: 403, type: "InvalidClientTokenId")
        case "ExpiredTokenException": ErrorWireForm(status: 403, type: "ExpiredToken")
        case "InvalidSignatureException": ErrorWireForm(status: 403, type: "SignatureDoesNotMatch")
        default: ErrorWireForm(status: 400, type: "IncompleteSignature")
        }
    }

    fileprivate var queryMessage: String { self == .missingToken ? "Request is missing Authentication Token" : message }
}
