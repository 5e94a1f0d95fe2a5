package import Identities

/// The error that a call fails with. Any layer can throw one, but only ``ErrorResponses`` serializes it.
package struct APIError: Error, Equatable, Sendable {
    /// The AWS error codes that several services share, and those of AWS's front end. A new case needs an entry in
    /// ``jsonForm``.
    package enum Code: Equatable, Sendable {
        case internalServiceError
        case invalidNextToken
        case invalidParameter
        case invalidRequest
        case limitExceeded
        case malformedPolicyDocument
        case resourceNotFound
        case accessDenied
        /// Permissions changed during the call. The call is authorized again, and the caller sees this error only if
        /// all retries fail.
        case accessChanged
        /// The caller's access key or session is no longer valid.
        case unrecognizedClient
        /// A violation of the IAM rules for users, roles and policies.
        case identity(IdentityFailure.Code)
        /// An error specific to one service, which declares it.
        indirect case service(ServiceErrorCode)
        // Errors of AWS's front end.
        case serialization
        case serviceUnavailable
        case throttling
        case tooLarge
        case unknownOperation
        case validation
    }

    package let code: Code
    /// The message for the caller; `nil` where AWS sends none. Never contains a secret value.
    package let message: String?
    /// A cause that is logged for the operator, but withheld from the caller. It must be text that this server
    /// generated.
    package var hiddenCause: String?

    package init(_ code: Code, _ message: String?) {
        self.code = code
        self.message = message
    }
}

/// A service-specific error code. Its name is the same in JSON and in XML.
package struct ServiceErrorCode: Equatable, Sendable {
    /// The name of the service that declares the error. Two services may use the same name for different errors.
    let service: String
    let name: String
    let status: UInt16

    package init(service: String, name: String, status: UInt16 = 400) {
        self.service = service
        self.name = name
        self.status = status
    }
}

/// An error's HTTP status and type name, as sent to the client.
package struct ErrorWireForm: Equatable, Sendable {
    package let status: UInt16
    package let type: String
}

extension APIError.Code {
    /// Returns the error's name if it is specific to `service`; otherwise nil.
    package func name(in service: String) -> String? {
        guard case .service(let code) = self, code.service == service else { return nil }
        return code.name
    }

    /// AWS's HTTP status and error name. Nearly every client error is a 400, including a missing resource (behaviour
    /// 1.3).
    package var jsonForm: ErrorWireForm {
        func form(_ type: String, status: UInt16 = 400) -> ErrorWireForm { ErrorWireForm(status: status, type: type) }
        return switch self {
        case .internalServiceError: form("InternalServiceError", status: 500)
        case .invalidNextToken: form("InvalidNextTokenException")
        case .invalidParameter: form("InvalidParameterException")
        case .invalidRequest: form("InvalidRequestException")
        case .limitExceeded: form("LimitExceededException")
        case .malformedPolicyDocument: form("MalformedPolicyDocumentException")
        case .resourceNotFound: form("ResourceNotFoundException")
        case .accessDenied: form("AccessDeniedException")
        case .accessChanged: form("ServiceUnavailableException", status: 503)
        case .unrecognizedClient: form("UnrecognizedClientException")
        case .identity(let code): form(code.rawValue, status: code.status)
        case .service(let code): form(code.name, status: code.status)
        case .serialization: form("SerializationException")
        // This error is not in AWS's model. SDKs retry based on the status.
        case .serviceUnavailable: form("ServiceUnavailableException", status: 503)
        case .throttling: form("ThrottlingException")
        case .tooLarge: form("RequestEntityTooLargeException", status: 413)
        case .unknownOperation: form("UnknownOperationException")
        case .validation: form("ValidationException")
        }
    }
}
