internal import API

/// Error codes specific to AWS Security Token Service (iam-api.md 3.3). All have HTTP status 400.
enum SecurityTokenCode: String, Sendable {
    case expiredToken = "ExpiredTokenException"
    case idpCommunicationError = "IDPCommunicationError"
    case invalidIdentityToken = "InvalidIdentityToken"
    case invalidParameterValue = "InvalidParameterValue"
    case packedPolicyTooLarge = "PackedPolicyTooLarge"
}

extension APIError.Code {
    static func securityToken(_ code: SecurityTokenCode) -> Self {
        .service(ServiceErrorCode(service: "sts", name: code.rawValue, status: 400))
    }
}

extension APIError {
    /// AWS's AccessDenied message for STS, which gives no reason (iam-api.md 10.2).
    static func stsAccessDenied(_ caller: String, _ action: String, on resource: String) -> APIError {
        APIError(.accessDenied, "User: \(caller) is not authorized to perform: \(action) on resource: \(resource)")
    }

    /// MFA is not supported, so every MFA code is rejected.
    static let invalidMFA = APIError(
        .accessDenied,
        "MultiFactorAuthentication failed, unable to validate MFA code.  Please verify your MFA serial number is valid and associated with this user."
    )
}

extension Members {
    /// Reads the MFA members and returns whether the request has any.
    mutating func readMFAMembers() -> Bool {
        let mfaValues = [
            optional("SerialNumber", SessionShapes.serialNumber), optional("TokenCode", SessionShapes.tokenCode),
        ]
        return mfaValues.contains { $0 != nil }
    }
}
