package import API
import KMS
import Secrets

extension Service {
    /// The subset of AWS Lambda needed to register and invoke a rotation function (lambda-api.md 2.2).
    package static let lambda = Service(
        name: "lambda", format: .rest,
        operations: [
            CreateFunction.self, UpdateFunctionCode.self, UpdateFunctionConfiguration.self, DeleteFunction.self,
            GetFunction.self, GetFunctionConfiguration.self, ListFunctions.self, ListVersionsByFunction.self,
            GetFunctionCodeSigningConfig.self, GetFunctionConcurrency.self,
            AddPermission.self, RemovePermission.self, GetFunctionPolicy.self,
            ListFunctionTags.self, TagFunction.self, UntagFunction.self,
            Invoke.self,
        ],
        writeMode: .afterBarrier,
        recordedParameters: RecordedParameters(
            """
            Action Architectures Description DryRun FunctionName Handler InvocationType KMSKeyArn MaxItems MemorySize Principal Role Runtime
            SourceAccount SourceArn StatementId Tags Timeout
            """),
        secretMembers: Shapes.secretMembers, requiredComponents: [KMSKeyCache.self])
}

/// Error codes that only Lambda has, or that have a different HTTP status in Lambda.
enum LambdaErrorCode: String, Sendable {
    case invalidParameterValue = "InvalidParameterValueException"
    case invalidRequestContent = "InvalidRequestContentException"
    case codeStorageExceeded = "CodeStorageExceededException"
    case policyLengthExceeded = "PolicyLengthExceededException"
    case notFound = "ResourceNotFoundException"
    case conflict = "ResourceConflictException"
    case preconditionFailed = "PreconditionFailedException"

    var status: UInt16 {
        switch self {
        case .invalidParameterValue, .invalidRequestContent, .codeStorageExceeded, .policyLengthExceeded: 400
        case .notFound: 404
        case .conflict: 409
        case .preconditionFailed: 412
        }
    }
}

extension APIError.Code {
    static func lambda(_ code: LambdaErrorCode) -> Self {
        .service(ServiceErrorCode(service: "lambda", name: code.rawValue, status: code.status))
    }
}

extension APIError {
    static func invalidValue(_ message: String) -> APIError { APIError(.lambda(.invalidParameterValue), message) }

    static func functionNotFound(_ arn: String) -> APIError {
        APIError(.lambda(.notFound), "Function not found: \(arn)")
    }

    static let functionChanged = APIError(
        .lambda(.conflict), "The operation cannot be performed at this time. An update is in progress.")
    static let roleNotForLambda = invalidValue("The role defined for the function cannot be assumed by Lambda.")
}
