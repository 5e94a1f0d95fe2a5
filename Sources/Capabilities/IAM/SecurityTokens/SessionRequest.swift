package import API
package import Access
internal import Crypto
internal import Identities
package import JSON
internal import Policies
internal import State

/// The requested attributes of a session: the input that AssumeRole and GetFederationToken share.
struct SessionRequest: Sendable {
    var name: String
    /// The requested duration; nil for the operation's default.
    var durationSeconds: Int?
    var policy: String?
    var managedPolicyARNs: [String]
    var tags: [SessionTag]
    var transitiveTagKeys: [String] = []
    var sourceIdentity: String?
    var externalID: String?
    /// The requester, if an identity provider authenticated it.
    var webIdentity: Session.WebIdentity?
    /// The claims of the provider's token. Only the trust policy sees all of them; the session keeps just the subject,
    /// the audience and the CI job.
    var claims: Claims?
    /// Whether the token lists the role; nil without a token.
    var isRoleListedInToken: Bool?
    /// The approved access request with which the session ends.
    var accessRequestID: String?
    let minimumTokenSize: Int

    init(name: String, durationSeconds: Int?, reading members: inout Members) {
        self.name = name
        self.durationSeconds = durationSeconds
        policy = members.optional("Policy", SessionShapes.policy)
        managedPolicyARNs = (members.optional("PolicyArns", SessionShapes.policyARNs) ?? []).map(\.arn)
        tags = (members.optional("Tags", SessionShapes.tags) ?? []).map(\.tag)
        minimumTokenSize = members.optional("MinimumSessionTokenSize", SessionShapes.minimumTokenSize) ?? 0
    }

    /// Maximum number of policy ARNs in one request.
    static let managedPoliciesMax = 10

    /// Runs the checks that do not depend on the caller or its permissions.
    func validate() throws(APIError) {
        guard managedPolicyARNs.count <= Self.managedPoliciesMax else {
            throw APIError(
                .validation,
                "The limit of ARNs for the PolicyArns parameter was exceeded. \(Self.managedPoliciesMax) ARNs can be requested at most in an API "
                    + "request.")
        }
        let keys = Set(tags.map { $0.key.lowercased() })
        guard keys.count == tags.count else {
            throw APIError(
                .securityToken(.invalidParameterValue),
                "Duplicate tag keys found. Please note that Tag keys are case insensitive.")
        }
        guard !keys.contains(where: { $0.hasPrefix("aws:") }) else {
            throw APIError(
                .securityToken(.invalidParameterValue), "Tag keys beginning with aws: are reserved for system use.")
        }
        guard transitiveTagKeys.allSatisfy({ keys.contains($0.lowercased()) }) else {
            throw APIError(
                .securityToken(.invalidParameterValue),
                "The specified transitive tag key must be included in the requested tags.")
        }
    }

    /// Returns the value of a policy condition key for this request (iam.md section 5).
    func condition(_ key: ConditionKey) -> ContextValue? {
        switch key {
        case .requestTag(let name): tags.first { $0.key.lowercased() == name }.map { .text($0.value) }
        case .known(.tagKeys): tags.isEmpty ? nil : .texts(tags.map(\.key))
        case .known(.transitiveTagKeys): transitiveTagKeys.isEmpty ? nil : .texts(transitiveTagKeys)
        case .known(.roleSessionName): .text(name)
        case .known(.externalID): externalID.map { .text($0) }
        case .known(.requestedSourceIdentity): sourceIdentity.map { .text($0) }
        case .known(.federatedProvider): webIdentity.map { .text($0.provider) }
        case .known(.roleAuthorizedByProvider): isRoleListedInToken.map { .flag($0) }
        case .other: webIdentity?.claim(referencedBy: key).flatMap(claimValue)
        default: nil
        }
    }

    private func claimValue(_ name: String) -> ContextValue? {
        switch claims?[name] {
        case .single(let text): .text(text)
        case .list(let texts): .texts(texts)
        case nil: nil
        }
    }

    /// Rejects session policies that are malformed, missing or cannot be enforced.
    ///
    /// - Parameter identities: The identities of the account that the session belongs to.
    func checkPolicies(in identities: AccountIdentities) throws(APIError) {
        if let policy {
            do throws(PolicyError) { _ = try Policy(policy, for: .session) } catch {
                throw APIError(.identity(.malformedPolicyDocument), error.message)
            }
        }
        for arn in managedPolicyARNs where identities.policy(ofARN: arn) == nil {
            throw APIError(.identity(.malformedPolicyDocument), "Policy \(arn) does not exist or is not attachable.")
        }
    }

    /// Issues the credentials. Call this only after all checks have passed.
    func issue(_ source: Session.Source, for seconds: Int, in account: String, _ call: Call) throws(APIError)
        -> NewSession
    {
        let now = call.epochSeconds
        var session = Session(source, name: name, issuedAt: now, expiresAt: now + Int64(seconds))
        session.policy = policy
        session.managedPolicyARNs = managedPolicyARNs
        session.tags = tags
        session.transitiveTagKeys = transitiveTagKeys
        session.sourceIdentity = sourceIdentity
        session.webIdentity = webIdentity
        session.isChained = call.principal.session != nil
        session.job = claims.flatMap(CIJob.init) ?? call.principal.session?.job
        return try NewSession(
            session, in: account, accessRequestID: accessRequestID, minimumTokenSize: minimumTokenSize, call)
    }
}

/// A newly issued session with its credentials.
package struct NewSession: Sendable {
    package let principal: Principal
    private let credentials: TemporaryCredentials

    /// - Throws: PackedPolicyTooLarge.
    package init(
        _ session: Session, in account: String, accessRequestID: String? = nil, minimumTokenSize: Int = 0, _ call: Call
    ) throws(APIError) {
        let id = AccessKeyID.make(
            prefix: .temporary, account: account, random: SecureRandom.bytes(AccessKeyID.randomByteCount))
        var session = session
        // Ties the session to the caller's key, so that chaining sessions cannot extend the life of a leaked key.
        session.longTermKey = call.principal.longTermKey
        session.runnerClaim = session.runnerClaim ?? call.principal.session?.runnerClaim
        if let callerSession = call.principal.session, let signIn = callerSession.signIn {
            session.signIn = signIn
            session.signIn?.accessRequestID = signIn.accessRequestID ?? accessRequestID
            // Role chaining cannot extend the expiry after the first hop. Otherwise the sign-in's trust policy would
            // never be evaluated again.
            session.expiresAt = min(
                session.expiresAt, callerSession.isChained ? callerSession.expiresAt : signIn.expiresAt)
        }
        guard let tokens = try? call.services.sessionKeys.tokens() else { throw .internalFailure }
        func issue() throws(OversizedSessionToken) -> TemporaryCredentials {
            do throws(OversizedSessionToken) {
                return try tokens.issue(
                    session, in: account, accessKeyID: id, paddedTo: minimumTokenSize)
            } catch {
                // The job takes no room from policies and tags. This call's record still links it to the new key.
                guard session.job.take() != nil else { throw error }
                return try issue()
            }
        }
        do throws(OversizedSessionToken) { credentials = try issue() } catch {
            throw APIError(.securityToken(.packedPolicyTooLarge), error.message)
        }
        principal = Principal(.session(session), in: account, accessKeyID: id, partition: call.services.scope.partition)
        call.record(issuedKey: id, to: principal)
    }

    func write(to xml: inout XMLWriter) {
        xml.element("Credentials") {
            $0.element("AccessKeyId", credentials.accessKeyID)
            $0.element("SecretAccessKey", base64Text: credentials.secret)
            $0.element("SessionToken", credentials.sessionToken)
            $0.element("Expiration", secondsSince1970: credentials.expiresAt)
        }
    }

    package func write(to json: inout JSONWriter) {
        json.member("AccessKeyId", credentials.accessKeyID)
        json.member("SecretAccessKey", secretText: credentials.secret)
        json.member("SessionToken", credentials.sessionToken)
    }

    /// Writes `PackedPolicySize`: the token's size without padding, as a percentage of the maximum.
    func writePackedPolicySize(to xml: inout XMLWriter) {
        xml.element(
            "PackedPolicySize",
            (100 * credentials.unpaddedTokenSize + SessionTokens.characterCountMax - 1)
                / SessionTokens.characterCountMax)
    }
}
