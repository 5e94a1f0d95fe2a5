package import API
internal import AWSClient

/// The errors that only Secrets Manager has (botocore `secretsmanager/2017-10-17`).
extension APIError.Code {
    static let decryptionFailure = secretsManager("DecryptionFailure")
    static let encryptionFailure = secretsManager("EncryptionFailure")
    static let preconditionNotMet = secretsManager("PreconditionNotMetException")
    package static let publicPolicy = secretsManager("PublicPolicyException")
    static let resourceExists = secretsManager("ResourceExistsException")
    /// Conclave's own, and only for a call with the member `Login`.
    package static let loginChange = secretsManager(LoginRule.refusalCode)

    private static func secretsManager(_ name: String) -> Self { .service(ServiceErrorCode(service: "secretsmanager", name: name)) }
}

/// Secrets Manager's sentences, each written once. Their sources: `secretsmanager-behaviour.md`, by section.
extension APIError {
    /// 2.3: a name that only AWS's services give.
    package static let nameNotForCallers = APIError(.invalidParameter, "You provided an invalid name for the secret.")

    /// 2.2.
    package static let secretNotFound = APIError(.resourceNotFound, "Secrets Manager can't find the specified secret.")

    /// 2.2.
    static let defaultKeyOfOtherAccount = APIError(
        .invalidRequest,
        "You can't access a secret from a different AWS account if you encrypt the secret with the default KMS service key.")

    /// 3.2, no full stop in the original.
    static func valueNotFound(versionID: String) -> APIError {
        APIError(.resourceNotFound, "Secrets Manager can't find the specified secret value for VersionId: \(versionID)")
    }

    /// 3.2, no full stop in the original.
    static func valueNotFound(stage: String) -> APIError {
        APIError(.resourceNotFound, "Secrets Manager can't find the specified secret value for staging label: \(stage)")
    }

    /// 3.2.
    static let stageNotOnVersion = APIError(
        .invalidRequest, "You provided a VersionStage that is not associated to the provided VersionId.")

    /// 3.2, 3.12: every operation that a secret scheduled for deletion refuses.
    static let markedForDeletion = APIError(
        .invalidRequest, "You can't perform this operation on the secret because it was marked for deletion.")

    /// A second DeleteSecret without force, as only the first level's rules refuse it (3.10).
    static let alreadyScheduledForDeletion = APIError(
        .invalidRequest, "You can't perform this operation on the secret because it was already scheduled for deletion.")

    /// 3.1.
    static func secretExists(name: String) -> APIError {
        APIError(.resourceExists, "The operation failed because the secret \(name) already exists.")
    }

    /// 3.1; Terraform waits on "scheduled for deletion".
    static let nameScheduledForDeletion = APIError(
        .invalidRequest, "You can't create this secret because a secret with this name is already scheduled for deletion.")

    /// 2.6.
    static func tokenInUse(token: String, arn: String) -> APIError {
        APIError(
            .resourceExists,
            "You can't use ClientRequestToken \(token) because that value is already in use for a version of secret \(arn).")
    }

    /// 2.6: InvalidRequestException for CreateSecret, PutSecretValue and UpdateSecret, InvalidParameterException for RotateSecret.
    static func missingToken(_ code: Code = .invalidRequest) -> APIError {
        APIError(code, "You must provide a ClientRequestToken value. We recommend a UUID-type value.")
    }

    /// 3.1, with the straight apostrophe of today's service.
    static let bothValues = APIError(
        .invalidParameter, "You can't specify both a binary secret value and a string secret value in the same secret.")

    /// 3.7.
    package static let noValue = APIError(.invalidRequest, "You must provide either SecretString or SecretBinary.")

    /// 3.15.
    package static let invalidReplicaRegion = APIError(.invalidParameter, "Invalid replica region.")

    /// 3.16: a refusal of PutResourcePolicy, a finding of ValidateResourcePolicy.
    package static let publicPolicyMessage = "You can not attach a resource policy that grants Public access to your secret."
}
