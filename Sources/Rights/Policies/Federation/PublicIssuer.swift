/// An issuer from which anyone can get a token. Trusting it does not identify the caller, so a trust policy must also
/// restrict the token's owner.
struct PublicIssuer: Sendable {
    /// The part of a claim that identifies the owner, and that a pattern must therefore not cover with wildcards.
    enum OwnerLocation: Sendable {
        /// The whole claim.
        case whole
        /// The part before the first slash: `acme/app`.
        case firstSegment
        /// The part after a label: `repo:acme/app:ref:main`, `organization:acme:project:web`.
        case afterLabel
        /// The domain of an e-mail address.
        case domain
        /// The whole claim, if it is numeric. A numeric Google audience is a service account; any other is an
        /// application that anyone can sign in to.
        case number
    }

    /// The claims that identify an owner. Error messages recommend the first two.
    let ownerClaims: KeyValuePairs<String, OwnerLocation>

    private static let issuersByName: [String: PublicIssuer] = [
        "token.actions.githubusercontent.com": PublicIssuer(ownerClaims: [
            "sub": .afterLabel, "job_workflow_ref": .firstSegment, "workflow_ref": .firstSegment,
            "repository": .firstSegment,
            "repository_id": .whole, "repository_owner": .whole, "repository_owner_id": .whole, "enterprise": .whole,
            "enterprise_id": .whole,
        ]),
        "gitlab.com": PublicIssuer(ownerClaims: [
            "sub": .afterLabel, "namespace_id": .whole, "namespace_path": .firstSegment, "project_id": .whole,
            "project_path": .firstSegment,
        ]),
        "codeberg.org/api/actions": PublicIssuer(ownerClaims: [
            "sub": .afterLabel, "repository": .firstSegment, "workflow_ref": .firstSegment, "repository_id": .whole,
            "repository_owner": .whole, "repository_owner_id": .whole,
        ]),
        Issuer.google: PublicIssuer(ownerClaims: [
            "sub": .whole, "hd": .whole, "email": .domain, "google/organization_number": .whole, "aud": .number,
        ]),
        "agent.buildkite.com": PublicIssuer(ownerClaims: [
            "sub": .afterLabel, "organization_id": .whole, "organization_slug": .whole,
        ]),
        "app.terraform.io": PublicIssuer(ownerClaims: [
            "sub": .afterLabel, "terraform_organization_id": .whole, "terraform_organization_name": .whole,
        ]),
    ]

    /// The claims that sign-in has verified. In an ordinary token, claims with these names are not trustworthy.
    fileprivate static let signInClaims: KeyValuePairs<String, OwnerLocation> = [
        "email": .domain, "domain": .whole, "groups": .firstSegment,
    ]

    static func named(_ issuer: Issuer) -> PublicIssuer? { issuersByName[issuer.name.lowercased()] }
}

extension Statement {
    /// The ways in which the statement allows tokens that anyone can get. A Deny elsewhere does not count, since
    /// nothing proves that it excludes every outsider.
    var publicExposures: [TrustExposure] {
        guard isAllow, covers(PolicyReader.assumeRoleWithWebIdentity) else { return [] }
        return (principals?.entries ?? []).compactMap { principal in
            if principal == .everyone { return conditions.contains(where: \.excludesPublicTokens) ? nil : .allIssuers }
            guard case .federated(let provider) = principal, let issuer = Issuer(provider: provider),
                PublicIssuer.named(issuer) != nil, !restrictsOwner(at: issuer)
            else { return nil }
            return .publicIssuer(issuer.name)
        }
    }

    /// Whether the conditions admit only tokens, or signed-in people, of specific owners. Always false for a non-public
    /// issuer.
    func restrictsOwner(at issuer: Issuer) -> Bool {
        conditions.contains {
            $0.restrictsOwner(at: issuer) || isForSignIn && $0.restrictsOwner(at: issuer, by: PublicIssuer.signInClaims)
        }
    }
}

extension Condition {
    /// Whether the condition fails for a request without the key.
    var requiresKey: Bool { !isMet({ _ in nil }, StepBudget()) }

    /// Whether the condition admits only tokens of specific owners. Always false for a non-public issuer.
    func restrictsOwner(at issuer: Issuer, by claims: KeyValuePairs<String, PublicIssuer.OwnerLocation>? = nil) -> Bool
    {
        guard requiresKey, !conditionOperator.isNegated, let claim = issuer.claim(referencedBy: key),
            let publicIssuer = PublicIssuer.named(issuer),
            let ownerLocation = (claims ?? publicIssuer.ownerClaims).first(where: { $0.key == claim })?.value
        else { return false }
        switch values {
        case .texts(let patterns), .textsIgnoringCase(let patterns):
            return patterns.allSatisfy { $0.restrictsOwner(ownerLocation) }
        case .numbers(_, .equal): return true
        case .numbers, .arns, .dates, .bools, .binaries, .networks, .mustBeAbsent, .unparsable: return false
        }
    }
}

extension Pattern {
    /// Whether all matching texts have the same owner. False for `repo:acme*`, since anyone can register `acme-fans`.
    fileprivate func restrictsOwner(_ ownerLocation: PublicIssuer.OwnerLocation) -> Bool {
        let isLiteral = !hasWildcards && !hasVariables
        let literal = bytes[..<literalPrefixLength]
        switch ownerLocation {
        case .whole: return isLiteral
        case .number: return isLiteral && bytes.allSatisfy(PolicyASCII.isDigit)
        case .firstSegment: return isLiteral || literal.dropFirst().contains(UInt8(ascii: "/"))
        case .afterLabel:
            let name = literal.drop { $0 != UInt8(ascii: ":") }.dropFirst()
            // GitHub may append the owner's ID to its name: `repo:acme@42/app`.
            return isLiteral || name.dropFirst().contains { "/:@".utf8.contains($0) }
        case .domain:
            guard !hasVariables, let atIndex = bytes.lastIndex(of: UInt8(ascii: "@")) else { return isLiteral }
            let domain = String(decoding: bytes[atIndex...], as: UTF8.self).lowercased()
            let isSharedDomain = [
                "@gmail.com", "@googlemail.com", "@developer.gserviceaccount.com", "@appspot.gserviceaccount.com",
            ].contains(domain)
            return isLiteral || !isSharedDomain && bytes[atIndex...].allSatisfy { $0 < Wildcard.anyCharacter }
        }
    }
}
