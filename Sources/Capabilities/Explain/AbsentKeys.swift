internal import API
internal import Policies
internal import SignIn

extension Explanation.Statement {
    /// The keys of its conditions that no signed request has here, as they are written. AWS accepts a policy with any key, and so do we, but
    /// such a condition gives the same result for every call.
    func absentKeys(_ signIn: SignInSettings?) -> [String] {
        applicability == .otherAction ? [] : conditionKeys.filter { !ConditionKey($0).canBePresent(under: signIn) }
    }
}

extension ConditionKey {
    /// There are no VPCs or organizations.
    private static let ofAWSAlone: Set<KnownKey> = [
        .sourceVPC, .sourceVPCEndpoint, .vpcSourceIP, .principalOrganization, .principalOrganizationPaths, .resourceOrganization,
    ]
    /// All keys that these services supply are a ``Policies/KnownKey`` or a tag.
    private static let fullyKnownPrefixes = ["aws:", "conclave:", "secretsmanager:", "sts:"]

    /// Whether any signed request can have it.
    func canBePresent(under signIn: SignInSettings?) -> Bool {
        guard dependsOnSignIn else {
            switch self {
            case .known(let key): return !Self.ofAWSAlone.contains(key)
            case .principalTag, .requestTag, .resourceTag: return true
            case .other(let name): return !Self.fullyKnownPrefixes.contains { name.hasPrefix($0) }
            }
        }
        guard let signIn else { return false }
        if self == .known(.multiFactorAuthAge) { return !signIn.mfaAmr.isEmpty || !signIn.mfaAcr.isEmpty }
        return Issuer(url: signIn.issuer)?.claim(askedBy: self) != nil
    }

    /// Whether only people who sign in can have it. Sessions of other web identities keep only `sub` and `aud`.
    var dependsOnSignIn: Bool { self == .known(.multiFactorAuthAge) || !hasServicePrefix && !isKeptInSessions }
}
