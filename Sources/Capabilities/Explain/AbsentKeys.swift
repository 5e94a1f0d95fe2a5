internal import API
internal import Policies
internal import SignIn

extension Explanation.Statement {
    /// Returns the statement's condition keys, as written, that no signed request to this cluster can have. Like AWS,
    /// Conclave accepts any key in a policy, but such a condition gives the same result for every call.
    func absentKeys(_ signIn: SignInSettings?) -> [String] {
        applicability == .actionMismatch ? [] : conditionKeys.filter { !ConditionKey($0).canBePresent(under: signIn) }
    }
}

extension ConditionKey {
    /// Keys that exist only on AWS, since Conclave has no VPCs or organizations.
    private static let awsOnlyKeys: Set<KnownKey> = [
        .sourceVPC, .sourceVPCEndpoint, .vpcSourceIP, .principalOrganization, .principalOrganizationPaths,
        .resourceOrganization,
    ]
    /// The prefixes of services whose every key is a ``Policies/KnownKey`` or a tag, so no request has any other key
    /// with one of them.
    private static let fullyKnownPrefixes = ["aws:", "conclave:", "secretsmanager:", "sts:"]

    /// Whether any signed request can have this key.
    func canBePresent(under signIn: SignInSettings?) -> Bool {
        guard dependsOnSignIn else {
            switch self {
            case .known(let key): return !Self.awsOnlyKeys.contains(key)
            case .principalTag, .requestTag, .resourceTag: return true
            case .other(let name): return !Self.fullyKnownPrefixes.contains { name.hasPrefix($0) }
            }
        }
        guard let signIn else { return false }
        if self == .known(.multiFactorAuthAge) { return !signIn.mfaAmr.isEmpty || !signIn.mfaAcr.isEmpty }
        return Issuer(url: signIn.issuer)?.claim(referencedBy: self) != nil
    }

    /// Whether only users who sign in can have this key. Sessions of other web identities keep only `sub` and `aud`.
    var dependsOnSignIn: Bool { self == .known(.multiFactorAuthAge) || !hasServicePrefix && !isWebIdentitySessionClaim }
}
