package import API
package import HTTPServer
internal import State

/// The operations of AWS Key Management Service, for symmetric, signing and HMAC keys (kms-api.md).
package enum KMS {
    /// The suffix that AWS appends to a KMS error when another service quotes it.
    package static func messageSuffix(forError code: String, in requestID: RequestID) -> String {
        "(Service: AWSKMS; Status Code: 400; Error Code: \(code); Request ID: \(requestID); Proxy: null)"
    }
}

extension Service {
    package static let kms = Service(
        name: "kms", format: .json(targetPrefix: "TrentService."),
        operations: [
            KMS.CreateKey.self, KMS.DescribeKey.self, KMS.ListKeys.self, KMS.UpdateKeyDescription.self,
            KMS.EnableKey.self, KMS.DisableKey.self, KMS.ScheduleKeyDeletion.self, KMS.CancelKeyDeletion.self,
            KMS.Encrypt.self, KMS.Decrypt.self, KMS.ReEncrypt.self,
            KMS.GenerateDataKey.self, KMS.GenerateDataKeyWithoutPlaintext.self, KMS.GenerateRandom.self,
            KMS.Sign.self, KMS.Verify.self, KMS.GetPublicKey.self, KMS.GenerateMac.self, KMS.VerifyMac.self,
            KMS.CreateAlias.self, KMS.UpdateAlias.self, KMS.DeleteAlias.self, KMS.ListAliases.self,
            KMS.EnableKeyRotation.self, KMS.DisableKeyRotation.self, KMS.RotateKeyOnDemand.self,
            KMS.GetKeyRotationStatus.self, KMS.ListKeyRotations.self,
            KMS.GetKeyPolicy.self, KMS.PutKeyPolicy.self, KMS.ListKeyPolicies.self,
            KMS.CreateGrant.self, KMS.RevokeGrant.self, KMS.RetireGrant.self, KMS.ListGrants.self,
            KMS.ListRetirableGrants.self,
            KMS.TagResource.self, KMS.UntagResource.self, KMS.ListResourceTags.self,
        ], writeMode: .serialized, answersWritesEarly: true,
        recordedParameters: RecordedParameters(
            """
            AliasName BypassPolicyLockoutSafetyCheck Constraints Description DestinationEncryptionContext DestinationKeyId DryRun EncryptionAlgorithm
            EncryptionContext EncryptionContextEquals EncryptionContextSubset GrantId GranteePrincipal KeyId KeySpec KeyUsage Limit Name NumberOfBytes
            Operations PendingWindowInDays Policy PolicyName RetiringPrincipal RotationPeriodInDays SourceArn SourceEncryptionContext SourceKeyId
            TagKey TagKeys Tags TagValue TargetKeyId DryRunModifiers GranteeServicePrincipal ResourceOwners
            CustomerMasterKeySpec MacAlgorithm MessageType SigningAlgorithm
            """, policies: ["Policy"],
            // As in AWS, encryption contexts are not secret, so they are audited.
            maps: [
                "DestinationEncryptionContext", "EncryptionContext", "EncryptionContextEquals",
                "EncryptionContextSubset", "SourceEncryptionContext",
            ]),
        secretMembers: ["Plaintext", "CiphertextBlob", "Message", "Signature", "Mac"],
        requiredComponents: [KMSKeyCache.self], quotesWholeValues: true)
}

/// Error codes specific to KMS.
package enum KMSCode: String, Sendable {
    case alreadyExists = "AlreadyExistsException"
    case disabled = "DisabledException"
    case dryRun = "DryRunOperationException"
    case incorrectKey = "IncorrectKeyException"
    case invalidAliasName = "InvalidAliasNameException"
    case invalidARN = "InvalidArnException"
    case invalidCiphertext = "InvalidCiphertextException"
    case invalidGrantToken = "InvalidGrantTokenException"
    case invalidKeyUsage = "InvalidKeyUsageException"
    case invalidMAC = "KMSInvalidMacException"
    case invalidMarker = "InvalidMarkerException"
    case invalidSignature = "KMSInvalidSignatureException"
    case invalidState = "KMSInvalidStateException"
    case notAuthorized = "NotAuthorizedException"
    case notFound = "NotFoundException"
    case tag = "TagException"
    case unsupported = "UnsupportedOperationException"
}

extension APIError.Code {
    package static func kms(_ code: KMSCode) -> Self {
        .service(ServiceErrorCode(service: "kms", name: code.rawValue, status: 400))
    }
}

extension APIError {
    static let dryRun = APIError(.kms(.dryRun), "The request would have succeeded, but the DryRun option is set.")
    package static let invalidCiphertext = APIError(.kms(.invalidCiphertext), nil)

    package init(key failure: KeyFailure) {
        switch failure {
        case .notFound: self.init(.kms(.notFound), failure.description)
        case .disabled: self.init(.kms(.disabled), failure.description)
        case .pendingDeletion: self.init(.kms(.invalidState), failure.description)
        case .wrongUsage: self.init(.kms(.invalidKeyUsage), failure.description)
        }
    }

    static func unsupportedByKMS(_ feature: String) -> APIError {
        APIError(.kms(.unsupported), "This server does not offer \(feature).")
    }
}
