internal import Encodings
internal import HTTPServer

/// A well-formed call from an AWS client to an operation or service that Conclave does not implement.
///
/// The service is taken from the signature's credential scope. The signature is not verified, since every caller gets
/// the same answer.
struct UnsupportedCall: Sendable {
    /// The format in which the client expects an error.
    enum ErrorFormat: Sendable {
        case json
        case restJSON
        /// Query services, and REST XML.
        case xml
        case ec2
        case s3
        case cbor
    }

    private static let restXMLServices: Set = ["route53", "cloudfront"]

    let format: ErrorFormat
    let message: String

    /// - Parameter routingFailure: Why the router found no operation.
    /// - Returns: Nil for a request that no AWS client would send. Such a request gets the same error as from AWS's
    ///   front end.
    init?(_ request: borrowing HTTPRequest, _ routingFailure: Refusal.RoutingFailure, among offeredServices: [Service])
    {
        guard let service = request.withHeader("authorization", { Self.service(inAuthorization: $0) }) ?? nil else {
            return nil
        }
        let offeredService = offeredServices.first { $0.name == service }
        var operation: String? = nil
        var awsMessage: String = ""
        switch routingFailure {
        case .unknownAction(let action?, let version?):
            format = service == "ec2" ? .ec2 : .xml
            operation = action
            awsMessage = "Could not find operation \(action.prefix(64)) for version \(version.prefix(64)). "
        case .unknownTarget, .otherProtocol:
            // For a service that Conclave offers, another protocol is a client error. Many other services use AWS JSON
            // 1.0.
            if case .otherProtocol = routingFailure, offeredService != nil { return nil }
            guard let target = request.header("x-amz-target") else { return nil }
            format = .json
            operation = target.redactingTokens.split(separator: ".").last.map(String.init)
        case .noOperation:
            // Among Conclave's services, only those that use REST select an operation by its path.
            guard case .rest = offeredService?.format ?? .rest else { return nil }
            let isCBOR = request.headerEquals("smithy-protocol", "rpc-v2-cbor")
            format = isCBOR ? .cbor : service == "s3" ? .s3 : Self.restXMLServices.contains(service) ? .xml : .restJSON
        case .unknownAction, .plainJSON, .notJSONObject, .unsupported: return nil
        }
        message =
            awsMessage
            + (offeredService == nil ? Self.sentence(forService: service) : Self.sentence(for: operation, of: service))
    }

    private static func sentence(for operation: String?, of service: String) -> String {
        "Conclave does not offer \(operation.flatMap { isSafeName($0.utf8) ? "the operation \($0)" : nil } ?? "this operation") of the service '\(service)'."
    }

    private static func sentence(forService service: String) -> String {
        "Conclave does not offer the service '\(service)'. If this call was meant for AWS, set Conclave's endpoint for single services, "
            + "as in AWS_ENDPOINT_URL_SECRETS_MANAGER, instead of AWS_ENDPOINT_URL. Under 'conclave with', run the program without it."
    }

    /// Extracts the service from `AWS4-HMAC-SHA256 Credential=KEY/DAY/REGION/SERVICE/aws4_request, ...`.
    private static func service(inAuthorization header: RawSpan) -> String? {
        header.withUnsafeBytes { bytes in
            let parts = bytes.split(separator: UInt8(ascii: "/"), maxSplits: 4)
            guard parts.count == 5, parts[4].starts(with: "aws4_request".utf8), isSafeName(parts[3]) else { return nil }
            return String(decoding: parts[3], as: UTF8.self)
        }
    }

    private static let nameCharacters = ASCIICharacterSet(ASCIICharacterSet.alphanumerics + "-")

    /// Whether the bytes are a plain name that is safe to echo in a response.
    private static func isSafeName(_ bytes: some Collection<UInt8>) -> Bool {
        (1...64).contains(bytes.count) && bytes.allSatisfy(nameCharacters.contains)
    }
}
