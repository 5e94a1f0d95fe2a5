internal import API
internal import Access
internal import Identities
internal import NIOCore
internal import Policies
internal import Providers
internal import State

/// AssumeRoleWithWebIdentity: a role for somebody whom an identity provider vouches for, such as a pod of Kubernetes or a CI job (iam-api.md 10.4).
/// They have no key, so nobody signs the call: the provider has signed the token in it.
enum AssumeRoleWithWebIdentity: Operation {
    static let name = "AssumeRoleWithWebIdentity"
    static let cost = CostClass.light
    static let isUnsigned = true
    static let decidesItself = true

    struct Input: InputStructure {
        let role: String
        let token: String
        let session: SessionRequest

        init(reading members: inout Members) {
            role = members.required("RoleArn", SessionShapes.roleARN)
            session = SessionRequest(
                name: members.required("RoleSessionName", SessionShapes.roleSessionName),
                seconds: members.optional("DurationSeconds", SessionShapes.seconds(900...43_200)), reading: &members)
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
            session.writeSize(to: &xml)
            xml.element("Provider", session.principal.session?.webIdentity?.provider)
            xml.element("SourceIdentity", identity.sourceIdentity)
            xml.element("SubjectFromWebIdentityToken", identity.subject)
        }
    }

    /// The role's trust policy decides, in ``run(_:_:)``. The role goes on record only once the token has proved to be good.
    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let account = try TrustingRole.account(of: input.role) ?? .nobody
        let token = try webIdentity { () throws(WebIdentityFailure) in try WebIdentityToken(input.token, now: call.second) }
        return try basis(of: token, in: account, call).map { identities, fetched throws(APIError) in
            let (identity, provider) = try verify(token, in: account, identities, fetched: fetched, call)
            call.record(identity, of: provider.arn, in: account)
            call.record(role: input.role)
            try webIdentity { () throws(WebIdentityFailure) in
                try identity.checkIsAllowed(role: input.role)
                try checkLimits(of: identity)
            }

            // Whatever else the session shall have is the provider's to say.
            var request = input.session
            request.tags = identity.tags
            request.transitiveTagKeys = identity.transitiveTagKeys
            request.sourceIdentity = identity.sourceIdentity
            request.webIdentity = Session.WebIdentity(provider: provider.arn, subject: identity.subject, audience: identity.audience)
            request.claims = identity.claims
            request.isRoleListed = identity.roles?.contains(input.role) ?? false
            try request.check()

            let applicant = RoleApplicant(action: "sts:\(name)", rights: CallerRights(of: provider, in: account)) {
                APIError(.accessDenied, "Not authorized to perform \($0)")
            }
            // Whom a role does not trust hears the same as if there were none, so that nobody learns which roles there are.
            guard let identities, let role = TrustingRole(input.role, in: identities) else { throw applicant.denial(applicant.action) }
            let session = try role.admit(request, of: applicant, call)
            let seconds = try role.duration(session, call)
            try session.checkPolicies(in: identities, call)
            let opened = try session.open(role.source, for: seconds, in: identities.account, call)
            // Those who are known now have the share of their role, like every call of its sessions.
            guard call.services.quota.admits(opened.principal, at: call.now) else { throw .throttled }
            return Output(identity: identity, session: opened)
        }
    }

    private typealias FetchedKeys = Result<JSONWebKeySet, ProviderFailure>

    /// The account, and the issuer's fetched keys unless the account has registered ones.
    ///
    /// The call waits for a fetch whether or not the account has the provider, so that the time of the answer does not tell.
    private static func basis(
        of token: WebIdentityToken, in account: AccountID, _ call: Call
    ) throws(APIError) -> Reply<(AccountIdentities?, FetchedKeys?)> {
        try call.identities(of: account).flatMap { identities throws(APIError) in
            if identities?.openIDProvider(ofIssuer: token.issuer)?.keySet != nil { return .now((identities, nil)) }
            let providers = call.services.state.component(IdentityProviders.self)
            do throws(ProviderFailure) {
                if let keys = try providers.storedKeys(for: token) { return .now((identities, .success(keys))) }
            } catch { return .now((identities, .failure(error))) }
            let fetch = call.eventLoop.makeFutureWithTask { () -> FetchedKeys in
                do throws(ProviderFailure) { return .success(try await providers.keys(for: token)) } catch { return .failure(error) }
            }
            return try Reply.later(fetch).flatMap { keys throws(APIError) in
                if case .failure(let failure) = keys, let error = APIError(passing: failure) { throw error }
                // The account may have changed during the wait.
                return try call.identities(of: account).map { ($0, keys) }
            }
        }
    }

    /// Finds out whom a provider of the account vouches for. Until that is certain, the answer does not tell which providers there are.
    private static func verify(
        _ token: WebIdentityToken, in account: AccountID, _ identities: AccountIdentities?, fetched: FetchedKeys?, _ call: Call
    ) throws(APIError) -> (WebIdentity, OpenIDProvider) {
        func refusal(_ cause: String) -> APIError {
            var refusal = APIError(WebIdentityFailure.invalid)
            refusal.hiddenCause = cause
            return refusal
        }
        guard let identities, !identities.isDisabled, let provider = identities.openIDProvider(ofIssuer: token.issuer) else {
            throw refusal("the account \(account) has no OpenID Connect provider for the issuer of the token")
        }
        let keySet: JSONWebKeySet
        switch provider.keySet == nil ? fetched : provider.keySet.flatMap(call.services.identities.keySet).map(FetchedKeys.success) {
        case .success(let keys)?: keySet = keys
        case .failure(let failure)?: throw refusal("\(provider.arn) has no keys of 'conclave access provider-keys', and a fetch fails: \(failure)")
        case nil: throw refusal("\(provider.arn) has no keys; register them with 'conclave access provider-keys'")
        }
        do throws(WebIdentityFailure) {
            return (try token.verify(by: keySet, audiences: provider.clientIDs), provider)
        } catch {
            switch error {
            case .unknownKey where provider.keySet == nil: throw refusal("the issuer of \(provider.arn) publishes no key of that name")
            case .unknownKey: throw refusal("\(provider.arn) has no key of that name; register its new ones with 'conclave access provider-keys'")
            case .invalid: throw refusal("the signature is of no key of \(provider.arn), or a claim has another form")
            default: throw APIError(error)
            }
        }
    }

    /// What a provider says of its users has the limits of what callers ask for themselves.
    private static func checkLimits(of identity: WebIdentity) throws(WebIdentityFailure) {
        let areTags = identity.tags.allSatisfy { SessionShapes.tagKey.isSatisfied(by: $0.key) && SessionShapes.tagValue.isSatisfied(by: $0.value) }
        guard areTags, identity.tags.count <= SessionShapes.tagCountMax else { throw .malformedTags }
        guard identity.sourceIdentity.map(SessionShapes.sourceIdentity.isSatisfied) ?? true else { throw .malformedSourceIdentity }
    }

    private static func webIdentity<Value>(_ body: () throws(WebIdentityFailure) -> Value) throws(APIError) -> Value {
        do { return try body() } catch { throw APIError(error) }
    }
}

extension APIError {
    /// For a failure that says nothing about the token: SDKs retry these errors. Nil for one that lasts until the operator acts.
    fileprivate init?(passing failure: ProviderFailure) {
        switch failure.kind {
        case .notAllowed: return nil
        case .busy, .unavailable: self.init(.serviceUnavailable, "The key of the token cannot be fetched at the moment. Try again.")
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

extension CallerRights {
    /// Somebody whom a provider vouches for, and who has nothing but that.
    fileprivate convenience init(of provider: OpenIDProvider, in account: AccountID) {
        self.init(
            caller: .webIdentity(provider: provider.arn), policies: .none, tags: [:], arn: provider.arn,
            basis: AccessBasis(account: account, revision: 0))
    }
}
