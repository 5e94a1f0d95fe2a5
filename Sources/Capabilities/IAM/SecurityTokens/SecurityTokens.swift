package import API
package import Access
internal import Providers

extension Service {
    /// AWS Security Token Service.
    static let securityTokens = Service(
        name: "sts", format: .query(version: "2011-06-15", namespace: "https://sts.amazonaws.com/doc/2011-06-15/"),
        operations: [
            GetCallerIdentity.self, AssumeRole.self, AssumeRoleWithWebIdentity.self, GetSessionToken.self,
            GetFederationToken.self,
            GetAccessKeyInfo.self, GetConsoleSession.self,
        ], writeMode: .afterBarrier,
        recordedParameters: RecordedParameters(
            "AccessKeyId DurationSeconds Key MinimumSessionTokenSize Name Policy PolicyArns RoleArn RoleSessionName SourceIdentity Tags TransitiveTagKeys Value arn",
            policies: ["Policy"]),
        secretMembers: [], requiredComponents: [IdentityProviders.self], quotesWholeValues: true
    ).servingFailover()
}

extension Principal {
    /// Whether IAM refuses the caller because its credentials come from GetSessionToken or GetFederationToken. AWS lets
    /// the former call IAM only with MFA, which is not supported here, and the latter never, because what they create
    /// in IAM would outlive the session.
    package var isBarredFromIAM: Bool {
        guard let session, !session.isConsoleSession else { return false }
        return if case .role = session.source { false } else { true }
    }
}

extension APIError {
    /// The error for a caller that may not call IAM. As in AWS, its message is that for an unknown access key without
    /// the final period (iam-api.md 3.3).
    package static let barredFromIAM = APIError(
        .unrecognizedClient, "The security token included in the request is invalid")
}
