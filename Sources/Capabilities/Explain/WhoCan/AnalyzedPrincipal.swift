internal import API
internal import Access
internal import IAM
internal import Identities
internal import Policies
internal import SignIn
internal import State

/// A principal whose access is being analyzed. It also knows which condition keys of its calls are undetermined.
struct AnalyzedPrincipal: RequestOrigin {
    struct Name: Hashable {
        private static let order: [SecretAccess.Kind] = [
            .root, .user, .role, .session, .account, .external, .public, .service, .provider, .team, .person,
        ]

        let kind: SecretAccess.Kind
        /// An ARN, `*`, or the name of a service, an identity provider, a team or a person.
        let text: String
        /// The unique ID of a user or role in another account.
        var id: String?
        /// For a team or a person, the IDs of their grants that may concern the secret.
        var grantIDs: [String] = []

        /// Orders the principals in an answer. Also serves as the page token.
        var sortKey: String { "\(String(Self.order.firstIndex(of: kind) ?? 0, radix: 16)) \(text)" }
    }

    struct Role {
        let name: ResourceName
        let trustPolicy: Policy
        let attributes: IAMResourceAttributes
    }

    let name: Name
    let principal: Principal
    let permissions: CallerPermissions
    let now: Timestamp
    let region: String
    /// Set for a principal of the analyzed account. Nil for a placeholder principal, such as one in another account,
    /// whose policies are not read.
    var localCaller: QueriedCaller?
    /// Set if the principal is a role in the analyzed account.
    var role: Role?
    /// Whether sessions can have tags, which override those of the role.
    var allowsSessionTags = false
    /// Set if people can sign in. Any session may then be a person's, and have their claims.
    var signInSettings: SignInSettings?
    /// Whether to evaluate the policies of the principal and of the resource without their Deny statements.
    var ignoresDenies = false

    var sourceAddress: String? { nil }
    var userAgent: String? { nil }
    var referer: String? { nil }

    /// Whether the key's value is unknown here, or varies between this principal's calls regardless of their input.
    func isUndetermined(_ key: ConditionKey) -> Bool {
        let isWildcardPrincipal = [.account, .public].contains(name.kind)
        let hasSessions = [.role, .session, .team, .person].contains(name.kind) || localCaller == nil
        switch key {
        case .known(.currentTime), .known(.epochTime), .known(.sourceIP), .known(.userAgent), .known(.referer):
            return true
        // Users, too, can call with temporary credentials.
        case .known(.tokenIssueTime), .known(.multiFactorAuthPresent): return true
        case .known(.userID), .known(.sourceIdentity), .known(.federatedProvider): return hasSessions
        case .known(.principalARN), .known(.principalType), .known(.userName): return isWildcardPrincipal
        case .known(.principalAccount), .other("kms:calleraccount"): return name.kind == .public
        case .principalTag: return localCaller == nil || allowsSessionTags
        case ConditionKey(PersonGrants.approvalKey): return true
        case .known(.signIn): return hasSessions && signInSettings != nil
        case .other, .known(.multiFactorAuthAge):
            return hasSessions
                && (key.isWebIdentitySessionClaim || key.dependsOnSignIn && key.canBePresent(under: signInSettings))
        case .known, .requestTag, .resourceTag: return false
        }
    }

    /// - Parameter resourcePolicy: The resource policy's display name in explanations.
    func reasons(_ evaluation: ConditionalAccess, resourcePolicy: String) -> AccessReasons {
        AccessReasons(evaluation, locator(resourcePolicy: resourcePolicy))
    }

    func locator(resourcePolicy: String) -> StatementLocator {
        StatementLocator(
            callerName: localCaller?.displayName ?? name.text, sources: localCaller?.policySources ?? [],
            resourcePolicyLabel: resourcePolicy)
    }

    /// The condition on all access from another account: that account must allow it too.
    var crossAccountCondition: AccessReasons {
        AccessReasons(requiredConditions: localCaller == nil ? ["the caller's own account allows it"] : [])
    }
}
