package import API
package import Access
internal import Encodings
package import Identities
package import Policies
internal import State

/// A caller that wants to assume a role, and the action that it uses.
struct RoleRequester {
    /// The action as policies spell it, such as `sts:AssumeRole`.
    let action: String
    let permissions: CallerPermissions
    /// Builds the error for a denied action.
    let makeDenialError: (String) -> APIError
}

/// A role of any account with its trust policy, as the target of an attempt to assume it.
package struct AssumableRole {
    private let role: Role
    package let trustPolicy: Policy

    /// Maximum duration of a session obtained by role chaining, in seconds.
    static let chainedSecondsMax = 3_600
    private static let setSourceIdentityAction = "sts:SetSourceIdentity"

    /// Extracts the account from a role ARN.
    ///
    /// - Returns: Nil if the ARN has no valid account.
    /// - Throws: ValidationError if `arn` is not an ARN.
    static func account(of arn: String) throws(APIError) -> AccountID? {
        guard let parsed = ARN(arn), ![parsed.partition, parsed.service, parsed.resource].contains("") else {
            throw APIError(.validation, "\(arn) is invalid")
        }
        return AccountID(parsed.account)
    }

    /// - Returns: Nil if the role does not exist or its account is disabled.
    package init?(_ arn: String, in identities: AccountIdentities) {
        guard !identities.isDisabled, let name = arn.split(separator: "/").last,
            let (role, policy) = identities.roleAndTrustPolicy(ofRole: String(name)),
            role.identity.arn == arn
        else { return nil }
        self.role = role
        self.trustPolicy = policy
    }

    package var sessionSource: Session.Source { .role(id: role.identity.id, name: role.identity.name) }

    /// Returns nil unless the role is exactly what a grant to a repository creates.
    func repositoryTrust(in identities: AccountIdentities) -> RepositoryTrust? {
        RepositoryTrust(
            roleName: role.identity.name, trustPolicy: role.trustPolicy, partition: identities.partition,
            account: identities.account)
    }

    /// Whether a service may assume the role.
    ///
    /// - Parameter sourceARN: The ARN of the resource that the service acts for.
    /// - Parameter origin: Supplies the time and the region.
    package func trusts(_ service: String, for sourceARN: String, during origin: some RequestOrigin) -> Bool {
        trustPolicy.allowsService(service, "sts:AssumeRole", on: role.identity.arn, for: sourceARN) { key in
            switch key {
            case .known(.currentTime), .known(.epochTime):
                .time(millisecondsSince1970: origin.now.millisecondsSince1970)
            case .known(.requestedRegion): .text(origin.region)
            case .known(.secureTransport): .flag(true)
            case .known(.resourceAccount): ResourceName(arn: role.identity.arn).map { .text($0.account) }
            case .resourceTag(let name): tagValue(name)
            default: nil
            }
        }
    }

    /// - Parameter name: The tag key, in lower case.
    private func tagValue(_ name: String) -> ContextValue? {
        role.tags.first { $0.key.lowercased() == name }.map { .text($0.value) }
    }

    /// Authorizes the request against the trust policy, and returns it with the tags and source identity inherited from
    /// the caller's session.
    ///
    /// - Throws: AccessDenied.
    func authorize(_ request: SessionRequest, of requester: RoleRequester, _ call: Call) throws(APIError)
        -> SessionRequest
    {
        let callerSession = call.principal.session
        var session = request
        session.sourceIdentity = callerSession?.sourceIdentity ?? request.sourceIdentity
        do throws(APIError) { try requireAllowed(requester.action, session, of: requester, call) } catch {
            guard callerSession?.sourceIdentity != nil,
                expectsDifferentSourceIdentity(than: session, of: requester, call)
            else { throw error }
            throw requester.makeDenialError(Self.setSourceIdentityAction)
        }
        try Self.inheritTransitiveTags(from: callerSession, into: &session)
        if !session.tags.isEmpty { try requireAllowed("sts:TagSession", session, of: requester, call) }
        try authorizeSourceIdentity(session, requested: request.sourceIdentity, of: requester, call)
        return session
    }

    private static func inheritTransitiveTags(from callerSession: Session?, into session: inout SessionRequest)
        throws(APIError)
    {
        let inheritedKeys = callerSession?.transitiveTagKeys ?? []
        let inheritedTags = (callerSession?.tags ?? []).filter { tag in
            inheritedKeys.contains { $0.lowercased() == tag.key.lowercased() }
        }
        guard
            !inheritedTags.contains(where: { tag in
                session.tags.contains { $0.key.lowercased() == tag.key.lowercased() }
            })
        else {
            throw APIError(
                .securityToken(.invalidParameterValue),
                "One of the specified transitive tag keys can't be set because it conflicts with a transitive tag key from the calling session."
            )
        }
        session.tags = inheritedTags + session.tags
        session.transitiveTagKeys = inheritedKeys + session.transitiveTagKeys
    }

    /// - Parameter requested: The source identity in the request, which must not differ from an inherited one.
    private func authorizeSourceIdentity(
        _ session: SessionRequest, requested: String?, of requester: RoleRequester, _ call: Call
    ) throws(APIError) {
        let callerSession = call.principal.session
        guard let sourceIdentity = session.sourceIdentity else { return }
        guard requested == nil || requested == sourceIdentity else {
            throw APIError(.validation, "The source identity is already set for this assume role session")
        }
        // For an inherited source identity, AWS's error names this action only if the trust policy mentions it.
        let isActionNamed =
            callerSession?.sourceIdentity == nil || role.trustPolicy.lowercased().contains("sts:setsourceidentity")
        // A signed-in person's name is inherited by every session, and needs a permission only if the trust policy
        // mentions the action.
        guard isActionNamed || callerSession?.signIn?.personName != sourceIdentity else { return }
        try requireAllowed(
            Self.setSourceIdentityAction, reportedAs: isActionNamed ? Self.setSourceIdentityAction : requester.action,
            session, of: requester, call)
    }

    /// Whether the trust policy would let the requester set a source identity, but not this one. False for an untrusted
    /// requester, so nothing is revealed to it.
    private func expectsDifferentSourceIdentity(than session: SessionRequest, of requester: RoleRequester, _ call: Call)
        -> Bool
    {
        guard let explanation = explain(Self.setSourceIdentityAction, session, of: requester, call) else {
            return false
        }
        func isSourceIdentity(_ key: String) -> Bool { key.lowercased().hasSuffix(":sourceidentity") }
        return explanation.statements.contains { statement in
            // Conditions after the first failed one were not evaluated, and one of them may be what excludes untrusted
            // callers.
            statement.isAllow && statement.failedCondition.map(isSourceIdentity) == true
                && statement.conditionKeys.drop { !isSourceIdentity($0) }.allSatisfy(isSourceIdentity)
        }
    }

    private func explain(_ action: String, _ session: SessionRequest, of requester: RoleRequester, _ call: Call)
        -> Explanation?
    {
        guard let name = ResourceName(arn: role.identity.arn) else { return nil }
        let requestAttributes = RequestAttributes(call: call, permissions: requester.permissions, resource: nil) {
            condition($0, of: session)
        }
        let request = AccessRequest(caller: requester.permissions.caller, action: Action(action), resource: name)
        return CallerPolicies.none.explain(request, resourcePolicy: trustPolicy, steps: StepBudget()) {
            $0 == .known(.resourceAccount) ? .text(name.account) : requestAttributes.value($0)
        }
    }

    private func condition(_ key: ConditionKey, of session: SessionRequest) -> ContextValue? {
        guard case .resourceTag(let name) = key else { return session.condition(key) }
        return tagValue(name)
    }

    private func requireAllowed(
        _ action: String, reportedAs reportedAction: String? = nil, _ session: SessionRequest,
        of requester: RoleRequester, _ call: Call
    ) throws(APIError) {
        let isAllowed = call.isAllowed(
            action, on: role.identity.arn, trustPolicy: trustPolicy, as: requester.permissions
        ) {
            condition($0, of: session)
        }
        if isAllowed { return }
        if let suspension = trustPolicy.suspension {
            call.record(trustRefusal: suspension.explanation)
        } else if session.claims != nil, let explanation = explain(action, session, of: requester, call) {
            call.record(trustRefusal: TrustRefusal(explanation: explanation, action: action, session: session).text)
        }
        throw requester.makeDenialError(reportedAction ?? action)
    }

    /// Returns the session's duration in seconds, after checking it against the role's and the chaining limits.
    func duration(_ session: SessionRequest, _ call: Call) throws(APIError) -> Int {
        let seconds = session.durationSeconds ?? AccountIdentities.maxSessionDurationDefault
        guard seconds <= role.maxSessionDuration else {
            throw APIError(
                .validation, "The requested DurationSeconds exceeds the MaxSessionDuration set for this role.")
        }
        guard call.principal.session == nil || seconds <= Self.chainedSecondsMax else {
            throw APIError(
                .validation,
                "The requested DurationSeconds exceeds the 1 hour session limit for roles assumed by role chaining.")
        }
        return seconds
    }
}
