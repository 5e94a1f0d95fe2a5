internal import API
internal import Access
internal import Identities
internal import NIOCore
internal import Policies
internal import Providers
internal import State

/// AssumeRoleWithWebIdentity: issues role credentials to a caller authenticated by an identity provider, such as a
/// Kubernetes pod or a CI job (iam-api.md 10.4). The call is unsigned, since the caller has no access key; the
/// provider's signature on the token authenticates it.
enum AssumeRoleWithWebIdentity: Operation {
    static let name = "AssumeRoleWithWebIdentity"
    static let cost = CostClass.light
    static let isUnsigned = true
    static let isSelfAuthorizing = true

    struct Input: InputStructure {
        let roleARN: String
        let token: String
        let session: SessionRequest

        init(reading members: inout Members) {
            roleARN = members.required("RoleArn", SessionShapes.roleARN)
            session = SessionRequest(
                name: members.required("RoleSessionName", SessionShapes.roleSessionName),
                durationSeconds: members.optional("DurationSeconds", SessionShapes.seconds(900...43_200)),
                reading: &members)
            token = members.required("WebIdentityToken", SessionShapes.webIdentityToken)
        }
    }

    struct Output: XMLOutput {
        let identity: WebIdentity
        let session: NewSession

        func write(to xml: inout XMLWriter) {
            xml.element("AssumedRoleUser") {
                $0.element("AssumedRoleId", session.principal.userID)
                $0.element("Arn", session.principal.arn)
            }
            xml.element("Audience", identity.audience)
            session.write(to: &xml)
            session.writePackedPolicySize(to: &xml)
            xml.element("Provider", session.principal.session?.webIdentity?.provider)
            xml.element("SourceIdentity", identity.sourceIdentity)
            xml.element("SubjectFromWebIdentityToken", identity.subject)
        }
    }

    /// ``run(_:_:)`` authorizes the call against the role's trust policy. The role is added to the audit record only
    /// after the token is verified.
    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let account = try AssumableRole.account(of: input.roleARN) ?? .nobody
        let token = try mappingToAPIError { () throws(WebIdentityFailure) in
            try WebIdentityToken(input.token, now: call.epochSeconds)
        }
        return try loadAccountAndKeys(of: token, in: account, call).map { identities, fetchedKeys throws(APIError) in
            let (identity, provider) = try verify(token, in: account, identities, fetchedKeys: fetchedKeys, call)
            call.recordCaller(identity, of: provider.arn, in: account)
            call.recordRole(role: input.roleARN)
            try mappingToAPIError { () throws(WebIdentityFailure) in
                try identity.checkIsAllowed(role: input.roleARN)
                try checkLimits(of: identity)
            }

            // All other session attributes come from the provider's token.
            var request = input.session
            request.tags = identity.tags
            request.transitiveTagKeys = identity.transitiveTagKeys
            request.sourceIdentity = identity.sourceIdentity
            request.webIdentity = Session.WebIdentity(
                provider: provider.arn, subject: identity.subject, audience: identity.audience)
            request.claims = identity.claims
            request.isRoleListedInToken = identity.allowedRoleARNs?.contains(input.roleARN) ?? false
            try request.validate()

            let requester = RoleRequester(
                action: "sts:\(name)", permissions: CallerPermissions(of: provider, in: account)
            ) {
                APIError(.accessDenied, "Not authorized to perform \($0)")
            }
            // A missing role gives the same error as an untrusted caller, so that role names cannot be enumerated.
            guard let identities, let role = AssumableRole(input.roleARN, in: identities) else {
                call.record(trustRefusal: "The role does not exist.")
                throw requester.makeDenialError(requester.action)
            }
            if let trust = role.repositoryTrust(in: identities) { request.claims = trust.normalize(identity.claims) }
            let session = try role.authorize(request, of: requester, call)
            let seconds = try role.duration(session, call)
            try session.checkPolicies(in: identities)
            let newSession = try session.issue(role.sessionSource, for: seconds, in: identities.account, call)
            // The caller is now authenticated, so the call counts against the role's quota, like every call by the
            // role's sessions.
            guard call.services.quota.tryAcquire(newSession.principal, at: call.now) else { throw .throttled }
            return Output(identity: identity, session: newSession)
        }
    }

    private typealias FetchedKeys = Result<JSONWebKeySet, ProviderFailure>

    /// Loads the account, and the issuer's fetched keys unless the account has registered keys for it.
    ///
    /// The call waits for a fetch even if the account has no such provider, so that response timing does not reveal
    /// which providers exist.
    private static func loadAccountAndKeys(
        of token: WebIdentityToken, in account: AccountID, _ call: Call
    ) throws(APIError) -> Reply<(AccountIdentities?, FetchedKeys?)> {
        try call.identities(of: account).flatMap { identities throws(APIError) in
            if identities?.openIDProvider(ofIssuer: token.issuer)?.keySet != nil { return .now((identities, nil)) }
            let providers = call.services.state.component(IdentityProviders.self)
            do throws(ProviderFailure) {
                if let keys = try providers.storedKeys(for: token) { return .now((identities, .success(keys))) }
            } catch { return .now((identities, .failure(error))) }
            let fetch = call.eventLoop.makeFutureWithTask { () -> FetchedKeys in
                do throws(ProviderFailure) { return .success(try await providers.keys(for: token)) } catch {
                    return .failure(error)
                }
            }
            return try Reply.later(fetch).flatMap { keys throws(APIError) in
                if case .failure(let failure) = keys, let error = APIError(transient: failure) { throw error }
                // The account may have changed during the wait.
                return try call.identities(of: account).map { ($0, keys) }
            }
        }
    }

    /// Verifies the token against one of the account's providers. Until the signature is verified, errors do not reveal
    /// which providers exist.
    private static func verify(
        _ token: WebIdentityToken, in account: AccountID, _ identities: AccountIdentities?, fetchedKeys: FetchedKeys?,
        _ call: Call
    ) throws(APIError) -> (WebIdentity, OpenIDProvider) {
        func refusal(_ cause: String) -> APIError {
            var refusal = APIError(WebIdentityFailure.invalid)
            refusal.hiddenCause = cause
            return refusal
        }
        guard let identities, !identities.isDisabled, let provider = identities.openIDProvider(ofIssuer: token.issuer)
        else {
            throw refusal("the account \(account) has no OpenID Connect provider for the issuer of the token")
        }
        let keySet: JSONWebKeySet
        switch provider.keySet == nil
            ? fetchedKeys : provider.keySet.flatMap(call.services.identities.keySet).map(FetchedKeys.success)
        {
        case .success(let keys)?: keySet = keys
        case .failure(let failure)?:
            throw refusal(
                "\(provider.arn) has no keys of 'conclave access provider-keys', and a fetch fails: \(failure)")
        case nil: throw refusal("\(provider.arn) has no keys; register them with 'conclave access provider-keys'")
        }
        do throws(WebIdentityFailure) {
            return (try token.verify(by: keySet, audiences: provider.clientIDs), provider)
        } catch {
            switch error {
            case .unknownKey where provider.keySet == nil:
                throw refusal("the issuer of \(provider.arn) publishes no key of that name")
            case .unknownKey:
                throw refusal(
                    "\(provider.arn) has no key of that name; register its new ones with 'conclave access provider-keys'"
                )
            case .invalid: throw refusal("the signature matches no key of \(provider.arn), or a claim is malformed")
            default: throw APIError(error)
            }
        }
    }

    /// Applies the limits on caller-supplied tags and source identity to those in the provider's token.
    private static func checkLimits(of identity: WebIdentity) throws(WebIdentityFailure) {
        let areTagsValid = identity.tags.allSatisfy {
            SessionShapes.tagKey.isSatisfied(by: $0.key) && SessionShapes.tagValue.isSatisfied(by: $0.value)
        }
        guard areTagsValid, identity.tags.count <= SessionShapes.tagCountMax else { throw .malformedTags }
        guard identity.sourceIdentity.map(SessionShapes.sourceIdentity.isSatisfied) ?? true else {
            throw .malformedSourceIdentity
        }
    }

    private static func mappingToAPIError<Value>(_ body: () throws(WebIdentityFailure) -> Value) throws(APIError)
        -> Value
    {
        do { return try body() } catch { throw APIError(error) }
    }
}

extension APIError {
    /// Maps a transient fetch failure, which says nothing about the token, to an error that SDKs retry. Returns nil for
    /// a failure that lasts until the operator acts.
    fileprivate init?(transient failure: ProviderFailure) {
        switch failure.kind {
        case .notAllowed: return nil
        case .busy, .unavailable:
            self.init(.serviceUnavailable, "The key of the token cannot be fetched at the moment. Try again.")
        case .unreachable, .badAnswer:
            self.init(
                .securityToken(.idpCommunicationError),
                "Couldn't retrieve verification key from your identity provider,  please reference AssumeRoleWithWebIdentity documentation for "
                    + "requirements")
        }
        hiddenCause = failure.description
    }

    fileprivate init(_ failure: WebIdentityFailure) {
        self.init(.securityToken(SecurityTokenCode(rawValue: failure.code) ?? .invalidIdentityToken), failure.message)
    }
}

extension CallerPermissions {
    /// Creates the permissions of a web identity, which has no policies or tags of its own.
    fileprivate convenience init(of provider: OpenIDProvider, in account: AccountID) {
        self.init(
            caller: .webIdentity(provider: provider.arn), policies: .none, tags: [:], arn: provider.arn,
            basis: AuthorizationRevision(account: account, revision: 0))
    }
}
