package import Access
package import AuditRecords
internal import HTTPServer
internal import NIOCore
package import Policies
package import State

/// The caller and network origin of a request: either a real call, or a hypothetical one that is only evaluated.
package protocol RequestOrigin {
    var principal: Principal { get }
    var now: Timestamp { get }
    /// The cluster's region.
    var region: String { get }
    var sourceAddress: String? { get }
    var userAgent: String? { get }
    var referer: String? { get }
    /// Nil for a hypothetical request, and while calls are not recorded.
    var auditRecord: AuditRecordBuilder? { get }
    /// Nil for a local request.
    var failover: FailoverContext? { get }
}

extension RequestOrigin {
    package var auditRecord: AuditRecordBuilder? { nil }
    package var failover: FailoverContext? { nil }
}

extension Call: RequestOrigin {
    package var auditRecord: AuditRecordBuilder? { state.audit }
    package var region: String { services.scope.region }
    package var sourceAddress: String? { remoteAddress?.addressText }
}

/// Supplies a request's condition key values to policy evaluation (iam.md section 6). Each value is computed on demand.
package struct RequestAttributes<Origin: RequestOrigin> {
    package let call: Origin
    package let permissions: CallerPermissions
    /// The attributes of the call's resource, if its capability provides any.
    let resource: (any ResourceAttributes)?
    /// The condition keys that the operation derives from its input.
    let inputConditions: ConditionValues
    /// Replaces the region of the request and of its resource.
    private var regionOverride: String?

    package init(
        call: Origin, permissions: CallerPermissions, resource: (any ResourceAttributes)?,
        inputConditions: @escaping ConditionValues
    ) {
        self.call = call
        self.permissions = permissions
        self.resource = resource
        self.inputConditions = inputConditions
    }

    /// Returns the attributes that the same request would have in another region.
    package func inRegion(_ region: String?) -> Self {
        var attributes = self
        attributes.regionOverride = region
        return attributes
    }

    /// Returns a condition value for a variant of a failover call.
    package func value(_ key: ConditionKey, in variant: FailoverContext.Variant) -> ContextValue? {
        switch key {
        case .known(.requestedRegion): .text(variant.requestedRegion)
        // A Deny that names the former primary's region outlasts the promotion.
        case .known(.secretPrimaryRegion)
        where call.failover?.region.isPromoted == true && value(key) == .text(call.region):
            .text(variant.resourceRegion)
        default: inRegion(variant.resourceRegion).value(key)
        }
    }

    package func value(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .known(.requestedSourceIdentity):
            if let person = permissions.person, case .text(let name)? = inputConditions(key) {
                person.conditionValue(ofName: name)
            } else {
                inputConditions(key)
            }
        case .known(let knownKey): value(knownKey) ?? inputConditions(key)
        case .principalTag(let name): permissions.tags[name].map { .text($0) }
        case .resourceTag: if let resource { resource.value(key) } else { inputConditions(key) }
        case .requestTag: inputConditions(key)
        case .other:
            call.principal.session?.webIdentity?.value(key) ?? permissions.person?.value(key, at: call.now)
                ?? inputConditions(key)
        }
    }

    private func value(_ key: KnownKey) -> ContextValue? {
        let principal = call.principal
        switch key {
        case .currentTime, .epochTime: return .time(millisecondsSince1970: call.now.millisecondsSince1970)
        case .sourceIP: return call.sourceAddress.map { .text($0) }
        case .secureTransport: return .text("true")
        case .userAgent: return call.userAgent.map { .text($0) }
        case .referer: return call.referer.map { .text($0) }
        case .requestedRegion: return .text(regionOverride ?? call.region)
        case .secretID:
            let value = resource?.value(.known(key))
            guard let regionOverride, case .text(let arn)? = value else { return value }
            return ResourceName(arn: arn).map { .text($0.inRegion(regionOverride).text) }
        case .principalARN: return principal.kind == .anonymous ? nil : .text(permissions.arn)
        case .principalAccount: return principal.kind == .anonymous ? nil : .text(principal.account)
        case .principalType: return .text(principal.typeName)
        case .userID: return principal.kind == .anonymous ? nil : .text(principal.userID)
        case .userName:
            return principal.isUser ? permissions.arn.split(separator: "/").last.map { .text(String($0)) } : nil
        case .tokenIssueTime: return principal.session.map { .time(millisecondsSince1970: $0.issuedAt * 1_000) }
        case .multiFactorAuthPresent: return principal.session.map { .flag($0.signIn?.hasSecondFactor ?? false) }
        case .signIn, .multiFactorAuthAge: return permissions.person?.value(.known(key), at: call.now)
        case .sourceIdentity:
            return principal.session?.sourceIdentity.map { permissions.person?.conditionValue(ofName: $0) ?? .text($0) }
        case .federatedProvider: return principal.session?.webIdentity.map { .text($0.provider) }
        case .principalIsAWSService, .viaAWSService: return .text("false")
        case .resourceAccount: return resource?.value(.known(key)) ?? .text(principal.account)
        default: return resource?.value(.known(key))
        }
    }
}

extension ConditionKey {
    /// Whether this key refers to `sub` or `aud`, the two claims that a session keeps from its web identity token.
    package var isWebIdentitySessionClaim: Bool {
        if case .other(let name) = self { name.hasSuffix(":sub") || name.hasSuffix(":aud") } else { false }
    }
}

extension Session.WebIdentity {
    /// Returns the value of `<issuer>:sub` or `<issuer>:aud`, which policies can use from the moment that the role is
    /// assumed.
    func value(_ key: ConditionKey) -> ContextValue? {
        // Most keys are service-specific, so rule those out before parsing the provider's ARN.
        guard key.isWebIdentitySessionClaim, let claim = claim(referencedBy: key) else { return nil }
        return claim == "sub" ? .text(subject) : claim == "aud" ? .text(audience) : nil
    }

    /// Returns the name of the token claim that a condition key refers to, or nil if it refers to none of this
    /// provider's.
    package func claim(referencedBy key: ConditionKey) -> String? {
        Issuer(provider: provider)?.claim(referencedBy: key)
    }
}

extension ContextValue {
    package static func flag(_ value: Bool) -> ContextValue { .text(value ? "true" : "false") }
}

extension Principal {
    /// `aws:PrincipalType`.
    fileprivate var typeName: String {
        switch kind {
        case .root: "Account"
        case .user: "User"
        case .anonymous: "Anonymous"
        case .session(let session):
            switch session.source {
            case .role: "AssumedRole"
            case .root: "Account"
            case .user: "User"
            case .federatedUser: "FederatedUser"
            }
        }
    }

    /// Only IAM users and their own sessions have `aws:username`.
    fileprivate var isUser: Bool {
        switch kind {
        case .root, .anonymous: return false
        case .user: return true
        case .session(let session):
            guard case .user = session.source else { return false }
            return true
        }
    }
}
