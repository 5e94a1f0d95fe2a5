package import API
package import Access
import Identities
package import Policies
package import State

/// The source of a sign-in request, for policies and the audit trail.
package struct SignInOrigin: Sendable {
    package let address: String?
    package let userAgent: String?

    package init(address: String?, userAgent: String?) {
        self.address = address
        self.userAgent = userAgent.map { String($0.prefix(256)) }
    }
}

/// Evaluates one role's trust policy for a person who is signing in.
package struct RoleTrustCheck: RequestOrigin {
    package static let action = Action("sts:AssumeRoleWithWebIdentity")

    package let role: SignInRole
    /// The part of the trust policy that applies to sign-in; nil if the policy admits nobody through sign-in.
    package let trustPolicy: Policy?
    /// Why the role admits nobody, if its trust policy is suspended.
    let suspension: String?
    package let now: Timestamp
    package let region: String
    private let trustPolicyText: String
    private let account: IdentityCache.Account
    private let person: Person
    private let personAttributes: SignedInPerson
    private let origin: SignInOrigin
    private let tags: [Identities.IAMTag]
    private let resource: ResourceName
    /// The web identity, with the provider's ARN in the role's account.
    let identity: Session.WebIdentity

    package var principal: Principal { .anonymous }
    package var sourceAddress: String? { origin.address }
    package var userAgent: String? { origin.userAgent }
    package var referer: String? { nil }

    /// - Returns: Nil if the account has no such role, or is disabled.
    package init?(
        of person: Person, toRole name: String, in account: IdentityCache.Account, from origin: SignInOrigin,
        _ settings: SignInSettings,
        _ services: Services
    ) {
        guard !account.identities.isDisabled,
            let (storedRole, policy) = account.identities.roleAndTrustPolicy(ofRole: name),
            let resource = ResourceName(arn: storedRole.identity.arn)
        else { return nil }
        role = SignInRole(
            account: account.basis.account, id: storedRole.identity.id, name: storedRole.identity.name,
            arn: storedRole.identity.arn)
        let provider = settings.providerARN(account: role.account.description, partition: services.scope.partition)
        identity = Session.WebIdentity(provider: provider, subject: person.subject, audience: person.audience)
        self.account = account
        self.person = person
        self.origin = origin
        self.resource = resource
        trustPolicyText = storedRole.trustPolicy
        personAttributes = person.attributes
        trustPolicy = policy.signInPolicy
        suspension = policy.suspension?.explanation
        tags = storedRole.tags
        now = services.now()
        region = services.scope.region
    }

    /// False if the provider's token lists the person's roles and this role is not among them.
    package var isAllowedByToken: Bool { person.listedRoles?.contains(role.arn) ?? true }

    /// The issuers besides the current one for which the role has grants.
    package var otherIssuers: [String] {
        GrantedIssuers(trustPolicy: trustPolicyText, current: Issuer(provider: identity.provider)).otherIssuers.sorted()
    }

    package var request: AccessRequest {
        AccessRequest(caller: .webIdentity(provider: identity.provider), action: Self.action, resource: resource)
    }

    var isAllowed: Bool {
        trustPolicy != nil && isAllowedByToken
            && CallerPolicies.none.decide(request, resourcePolicy: trustPolicy, context: value).isAllowed
    }

    /// Returns the value of a condition key for the trust policy.
    package func value(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.signIn), .known(.multiFactorAuthAge), .other: return personAttributes.value(key, at: now)
        case .known(.hasGrant):
            return .flag(account.identities.hasGrant(for: person.identity, at: now.millisecondsSince1970 / 1_000))
        case .known(.multiFactorAuthPresent): return .flag(person.hasSecondFactor)
        case .known(.roleSessionName), .known(.requestedSourceIdentity):
            return personAttributes.conditionValue(ofName: person.name)
        case .known(.federatedProvider): return .text(identity.provider)
        case .known(.roleAuthorizedByProvider): return .flag(person.listedRoles?.contains(role.arn) ?? false)
        case .known(.resourceAccount): return .text(role.account.description)
        case .resourceTag(let name): return tags.first { $0.key.lowercased() == name }.map { .text($0.value) }
        case .known, .principalTag, .requestTag:
            let permissions = CallerPermissions(
                caller: request.caller, policies: .none, tags: [:], arn: identity.provider,
                basis: AuthorizationRevision(account: role.account, revision: 0))
            return RequestAttributes(call: self, permissions: permissions, resource: nil) { _ in nil }.value(key)
        }
    }
}
