/// The reason why an identity provider's token is rejected, with AWS's error for it. All are client errors (status
/// 400).
///
/// The messages are AWS's as of autumn 2026 (iam-api.md 10.4). Until the signature is verified, all provider-dependent
/// failures share one message, so that unauthenticated callers cannot learn an account's providers or their keys.
package enum WebIdentityFailure: Error, Hashable, Sendable {
    /// The token is not three base64url parts of which the first two are JSON objects, or its header lists critical
    /// extensions.
    case malformedToken
    case unsigned
    case missingClaim(String)
    /// The issuer does not start with `https://`.
    case insecureIssuer
    /// A time claim cannot be read as a number of seconds.
    case malformedTime
    case expired(now: Int64, expiresAt: Int64)
    case notYetValid(now: Int64, validFrom: Int64)
    case issuedInFuture(Int64)
    case emptyAudience
    /// The token has several audiences and no `azp` that names its holder.
    case ambiguousAudience
    /// The audience is not a registered client ID of the provider.
    case unknownAudience
    /// The provider has no key with that ID.
    case unknownKey
    /// The algorithm is unsupported, the signature is wrong, or a claim is malformed.
    case invalid
    /// Two claims whose names differ only in case.
    case ambiguousClaims
    case malformedTags
    case malformedSourceIdentity
    /// The token's roles claim does not list the requested role.
    case roleNotListed

    /// AWS's error code.
    package var code: String {
        if case .expired = self { "ExpiredTokenException" } else { "InvalidIdentityToken" }
    }

    package var message: String {
        switch self {
        case .malformedToken:
            "The ID Token provided is not a valid JWT. (You may see this error if you sent an Access Token)"
        case .unsigned: "We don't accept unsigned JWTs"
        case .missingClaim(let name): "Missing a required claim: \(name)"
        case .insecureIssuer: "Issuer must start with https://"
        case .malformedTime: "Invalid timestamp in token claims."
        case .expired(let now, let expiresAt):
            "Token expired: current date/time \(now) must be before the expiration date/time \(expiresAt)"
        case .notYetValid(let now, let validFrom):
            "Token not yet valid: current date/time \(now) must be after or equal to the not-before date/time \(validFrom)"
        case .issuedInFuture(let time): "Token issued in the future: \(time)"
        case .emptyAudience: "Claim is not allowed to be empty: aud"
        case .ambiguousAudience: "Token audience contains more than one audience while authorized party is not present"
        case .unknownAudience: "Incorrect token audience"
        case .unknownKey, .invalid:
            "The web identity token provided could not be validated. See the AssumeRoleWithWebIdentity documentation for requirements."
        case .ambiguousClaims:
            "The token has two claims whose names differ only in case. Have the provider leave one of them out."
        case .malformedTags: "principal_tags passed in claim is not in correct format."
        case .malformedSourceIdentity: "source_identity passed in claim is not in correct format."
        case .roleNotListed: "The target role ARN is not present in the roles claim of the identity token"
        }
    }
}
