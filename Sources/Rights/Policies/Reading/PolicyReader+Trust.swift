/// Checks that a trust policy does not allow more web identities than its author can have intended.
extension PolicyReader {
    static let assumeRoleWithWebIdentity = Action("sts:AssumeRoleWithWebIdentity")
    static let assumeRole = Action("sts:AssumeRole")
    /// The number of leading colons in a key to try as the end of the issuer's name, since a port or a path may contain
    /// colons too.
    private static let colonCountMax = 8

    /// Validates the statements of a newly submitted trust policy, and returns them without their ineffective host name
    /// principals.
    mutating func readTrustStatements(_ statements: [Statement]) -> [Statement] {
        if !isStored {
            for statement in statements { checkIsRestricted(statement) }
            checkIssuersOfKeys(statements)
        }
        return statements.map(\.withoutHostNameGrants)
    }

    private mutating func checkIsRestricted(_ statement: Statement) {
        let exposures = statement.publicExposures
        if exposures.contains(.allIssuers) { return recordViolation(.openToAllIssuers) }
        guard case .publicIssuer(let name)? = exposures.first else { return }
        for case .federated(let provider) in statement.principals?.entries ?? [] {
            guard let issuer = Issuer(provider: provider), issuer.name == name,
                let publicIssuer = PublicIssuer.named(issuer)
            else { continue }
            return recordViolation(
                .openToPublic(
                    provider: Self.excerpt(provider[...]),
                    keys: publicIssuer.ownerClaims.prefix(2).map { "\(name):\($0.key)" }))
        }
    }

    /// A key with a misspelled issuer is absent from every request. Rejects such a key where its absence would allow
    /// callers.
    private mutating func checkIssuersOfKeys(_ statements: [Statement]) {
        guard !statements.contains(where: { $0.isAllow && $0.principals?.entries.contains(.everyone) == true }) else {
            return
        }
        var issuers: [String: Issuer] = [:]
        for case .federated(let provider) in statements.flatMap({ $0.principals?.entries ?? [] }) {
            if let issuer = Issuer(provider: provider) { issuers[issuer.name.lowercased()] = issuer }
        }
        guard !issuers.isEmpty else { return }
        // Skip statements that cover AssumeRole: a session that assumes a role carries the keys of its original issuer,
        // which can be any issuer.
        for statement in statements
        where statement.covers(Self.assumeRoleWithWebIdentity) && !statement.covers(Self.assumeRole) {
            for condition in statement.conditions where statement.isAllow != condition.requiresKey {
                guard case .other(let key) = condition.key, !condition.key.hasServicePrefix else { continue }
                let issuerNameCandidates = key.indices.lazy.filter { key[$0] == ":" }.prefix(Self.colonCountMax).map {
                    String(key[..<$0])
                }
                let referencedIssuers = Array(issuerNameCandidates).compactMap { Issuer(provider: $0) }.compactMap {
                    issuers[$0.name]
                }
                guard !referencedIssuers.contains(where: { $0.claim(referencedBy: condition.key) != nil }) else {
                    continue
                }
                return recordViolation(.unknownProviderKey(Self.excerpt(key[...])))
            }
        }
    }
}

extension ConditionKey {
    /// Whether the key has the form `service:name`, as opposed to `host.example.org:claim`, a URL, or a bare claim.
    package var hasServicePrefix: Bool {
        guard case .other(let key) = self else { return true }
        guard let colon = key.firstIndex(of: ":") else { return false }
        return !key[..<colon].contains { $0 == "." || $0 == "/" } && !key[colon...].hasPrefix("://")
    }
}

extension Statement {
    func covers(_ action: Action) -> Bool {
        actions.selects { $0.matches(action.lowercasedName.span, { _ in nil }, StepBudget()) }
    }

    /// The statement without its ineffective host name principals. A host name in place of a provider's ARN always
    /// applies in a Deny. In an Allow it applies only to Google, as in AWS, and only if the statement is restricted:
    /// release 0.8.0 stored such statements without applying them, and an upgrade must not open the role to everyone.
    fileprivate var withoutHostNameGrants: Statement {
        guard isAllow, let principals, !principals.isInverted else { return self }
        let isRestricted =
            Issuer(provider: Issuer.google).map { google in conditions.contains { $0.restrictsOwner(at: google) } }
            ?? false
        let trustsGoogle = isRestricted || !covers(PolicyReader.assumeRoleWithWebIdentity)
        let entries = principals.entries.filter { principal in
            guard case .federated(let provider) = principal, !provider.hasPrefix("arn:") else { return true }
            return trustsGoogle && Issuer(provider: provider)?.name == Issuer.google
        }
        return Statement(
            sid: sid, isAllow: true, principals: InvertibleList(entries: entries, isInverted: false), actions: actions,
            resources: resources,
            conditions: conditions)
    }
}

extension Condition {
    /// Keys that only callers with an access key have.
    static let signedRequestKeys: Set<KnownKey> = [
        .principalARN, .principalAccount, .principalOrganization, .principalOrganizationPaths, .userID, .userName,
        .externalID,
    ]

    /// Whether the condition fails for an outsider's token, whichever public issuer it comes from.
    var excludesPublicTokens: Bool {
        guard requiresKey else { return false }
        switch key {
        case .known(let key): return key == .hasGrant || Self.signedRequestKeys.contains(key)
        case .principalTag: return true
        case .requestTag, .resourceTag: return false
        case .other(let name):
            // Tokens from any other issuer do not have the key.
            guard let issuer = Issuer(provider: String(name.prefix { $0 != ":" })) else { return false }
            return PublicIssuer.named(issuer) == nil || restrictsOwner(at: issuer)
        }
    }
}
