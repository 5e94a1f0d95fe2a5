import NIOCore
import Testing

@testable import API

@testable import HTTPServer

@testable import Secrets
@testable import SecretsManager

@testable import State

@Suite("Errors on the wire")
struct ErrorFormTests {
    /// AWS says `Message` for the first twelve and `message` for the others. Clients want one or the other.
    static let rows: [(APIError.Code, UInt16, String)] = [
        (.decryptionFailure, 400, "DecryptionFailure"), (.encryptionFailure, 400, "EncryptionFailure"), (.internalServiceError, 500, "InternalServiceError"),
        (.invalidNextToken, 400, "InvalidNextTokenException"), (.invalidParameter, 400, "InvalidParameterException"),
        (.invalidRequest, 400, "InvalidRequestException"), (.limitExceeded, 400, "LimitExceededException"),
        (.malformedPolicyDocument, 400, "MalformedPolicyDocumentException"), (.publicPolicy, 400, "PublicPolicyException"),
        (.resourceExists, 400, "ResourceExistsException"), (.resourceNotFound, 400, "ResourceNotFoundException"), (.accessDenied, 400, "AccessDeniedException"),
        (.serialization, 400, "SerializationException"), (.serviceUnavailable, 503, "ServiceUnavailableException"),
        (.throttling, 400, "ThrottlingException"), (.unknownOperation, 400, "UnknownOperationException"), (.validation, 400, "ValidationException"),
    ]

    @Test(arguments: rows.indices)
    func `errors have a bare name and their text in both spellings, or none`(_ row: Int) {
        let (code, status, type) = Self.rows[row]
        let response = ErrorResponses.response(to: APIError(code, "Why \"so\"."), in: Service.secretsManager.format, id: .random())
        #expect(response.status == status)
        #expect(response.contentType == "application/x-amz-json-1.1")
        #expect(String(buffer: response.body) == #"{"__type":"\#(type)","Message":"Why \"so\".","message":"Why \"so\"."}"#)
        #expect(String(buffer: ErrorResponses.response(to: APIError(code, nil), in: Service.secretsManager.format, id: .random()).body) == #"{"__type":"\#(type)"}"#)
    }

    /// A cluster answers so for as long as one of its nodes is of the first release.
    @Test func `refusals of release 0.1 keep their sentences`() {
        #expect(
            APIError(.secretAlreadyScheduledForDeletion)
                == APIError(.invalidRequest, "You can't perform this operation on the secret because it was already scheduled for deletion."))
        #expect(
            APIError(.removeFromVersionMismatch(StagingLabel("X")))
                == APIError(
                    .invalidParameter,
                    "When you move staging label X, if you specify RemoveFromVersionId, it must be set to the version that currently has the "
                        + "staging label X."))
    }

    @Test func `operator failures of the state and lost proposals are the server's own`() {
        for failure in [StoreFailure.accountNotFound, .accountAlreadyExists, .accessKeyInOtherAccount] {
            #expect(APIError(failure) == .internalFailure)
        }
        #expect(APIError(StoreFailure.expired) == .outcomeUnknown && APIError.outcomeUnknown.code == .internalServiceError)
    }
}
