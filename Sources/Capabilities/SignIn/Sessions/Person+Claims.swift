internal import API
package import Access
internal import CommandLine
internal import Crypto
internal import Encodings
package import JSON
internal import Policies
package import State

/// Builds a ``Person`` from the provider's claims.
extension Person {
    /// Claims that only protect the token exchange and say nothing about the person.
    private static let discardedClaims = ["nonce", "at_hash", "c_hash", "s_hash"]
    private static let essentialClaims = Set(
        ["sub", "aud", "groups", "email", "domain", "auth_time", InternalClaim.omittedClaims] + nameClaims)

    /// - Parameters:
    ///   - identity: The identity from an ID token whose signature and nonce are verified.
    ///   - userinfo: The response of the userinfo endpoint, if the settings enable it.
    ///   - isUsed: Whether a trust policy refers to a claim. Called only if not all claims can be kept.
    package init(
        _ identity: WebIdentity, userinfo: JSONValue?, settings: SignInSettings, at now: Timestamp,
        isUsed: (String) -> Bool = { _ in false }
    ) throws(SignInFailure) {
        guard identity.issuer == settings.issuer, identity.audience == settings.clientId else { throw .settingsChanged }
        var sources = [identity.claims]
        if let userinfo {
            guard let claims = try? Claims(userinfo, audience: identity.audience),
                claims["sub"] == .single(identity.subject)
            else {
                throw .unusableClaims("The provider's userinfo is not about the person in its ID token.")
            }
            sources.append(claims)
        }
        let values = sources.map { source in
            source.topLevelValues.merging(source.nestedValues.filter { !source.unreadablePaths.contains($0.key) }) {
                top, _ in top
            }
        }
        // Treating unreadable groups as no groups would bypass a Deny.
        let groupsClaim = settings.groupsClaim.lowercased()
        let isUnreadable = sources.map {
            $0.unreadablePaths.contains { groupsClaim == $0 || groupsClaim.hasPrefix($0 + ".") }
        }
        // Userinfo may supply groups that did not fit into the token.
        guard !isUnreadable.contains(true) || values.last?[groupsClaim] != nil else {
            throw .unusableClaims(
                "The provider did not send the claim \(settings.groupsClaim) as a list of names; there may be too many groups."
            )
        }
        try self.init(
            token: values[0], userinfo: values.dropFirst().first ?? [:], listedRoles: identity.allowedRoleARNs,
            unreadable: Set(sources.flatMap(\.unreadablePaths)).filter {
                values.last?[$0] == nil && $0.utf8.count <= 255
            }
            .sorted(), settings: settings,
            at: now, isUsed: isUsed)
    }

    /// - Parameters:
    ///   - token: The ID token's claims, keyed by lowercase name.
    ///   - userinfo: The userinfo claims, keyed likewise. They fill in missing claims and extend lists and groups.
    ///   - unreadable: The names of claims that were sent in a form which policies cannot compare.
    package init(
        token: [String: Claims.Value], userinfo: [String: Claims.Value] = [:], listedRoles: [String]? = nil,
        unreadable: [String] = [],
        settings: SignInSettings, at now: Timestamp, isUsed: (String) -> Bool = { _ in false }
    ) throws(SignInFailure) {
        guard case .single(let subject)? = token["sub"], (1...255).contains(subject.utf8.count) else {
            throw .unusableClaims("The provider's claim sub must have 1 to 255 bytes.")
        }
        var claims = token.merging(userinfo) { first, second in
            if case .list = first, case .list = second { .list(Self.union(first, second)) } else { first }
        }
        claims["amr"] = token["amr"] ?? userinfo["amr"]
        let groups = Self.union(token[settings.groupsClaim.lowercased()], userinfo[settings.groupsClaim.lowercased()])
        guard groups.count <= Self.groupCountMax else {
            throw .unusableClaims(
                "The provider sent \(groups.count) groups, and \(Self.groupCountMax) are the limit. It must filter them."
            )
        }
        // Anyone who once had a company email address can keep a private Google account under it. Only the company's
        // own accounts have the `hd` claim.
        let isPrivateGoogleAccount = Issuer(url: settings.issuer)?.name == "accounts.google.com" && token["hd"] == nil
        var email = Self.verifiedEmail(token) ?? Self.verifiedEmail(userinfo)
        if isPrivateGoogleAccount, !["gmail.com", "googlemail.com"].contains(email?.split(separator: "@").last) {
            email = nil
        }

        var sentName = email ?? subject
        var isUnverified = false
        if let claim = settings.nameClaim {
            guard case .single(let text)? = claims[claim.lowercased()], !text.isEmpty else {
                throw .unusableClaims("The provider sent no claim \(claim), which names the person here.")
            }
            // Some providers never say whether an address is verified. By choosing this claim, the operator has chosen
            // to trust such addresses.
            let isMarkedUnverified =
                isPrivateGoogleAccount
                || [token, userinfo].contains { ($0["email_verified"] ?? .single("true")) != .single("true") }
            sentName = text
            isUnverified = claim.lowercased() == "email" && isMarkedUnverified && text.lowercased() != email
        }
        let name = Self.sessionName(sentName, isUnverified: isUnverified, subject: subject)
        let unverifiedEmails = Self.union(token["email"], userinfo["email"]).filter {
            $0.lowercased() != email && $0.utf8.count <= 254
        }
        claims[InternalClaim.sentName] = name == sentName || sentName.utf8.count > 255 ? nil : .single(sentName)
        claims[InternalClaim.unverifiedAddresses] =
            unverifiedEmails.isEmpty ? nil : .list(Array(unverifiedEmails.prefix(2)))
        claims["groups"] = groups.isEmpty ? nil : .list(groups)
        claims["email"] = email.map { .single($0) }
        claims["domain"] = isPrivateGoogleAccount ? nil : email?.split(separator: "@").last.map { .single(String($0)) }
        for claim in Self.discardedClaims { claims[claim] = nil }
        let omittedClaims = unreadable.filter { !Self.essentialClaims.contains($0) }
        claims[InternalClaim.omittedClaims] = omittedClaims.isEmpty ? nil : .list(omittedClaims)
        let methods = token["amr"]?.texts ?? []
        let levels = token["acr"]?.texts ?? []
        self.init(
            attemptID: SecureRandom.bytes(Self.attemptIDByteCount), verifiedAt: now, issuer: settings.issuer,
            audience: settings.clientId,
            subject: subject, name: name,
            hasSecondFactor: methods.contains(where: settings.mfaAmr.contains)
                || levels.contains(where: settings.mfaAcr.contains),
            listedRoles: listedRoles, claims: claims)
        try omitLargeClaims(unless: isUsed)
    }

    /// Drops unused claims, largest first, until the person fits ``byteCountMax``. Their names are kept, so that a Deny
    /// that refers to one still applies.
    private mutating func omitLargeClaims(unless isUsed: (String) -> Bool) throws(SignInFailure) {
        var excessByteCount = byteCount - Self.byteCountMax
        guard excessByteCount > 0 else { return }
        excessByteCount += 64
        var omittedClaims = claims[InternalClaim.omittedClaims]?.texts ?? []
        let sizes = claims.map { (name: $0.key, byteCount: $0.value.texts.reduce(0) { $0 + $1.utf8.count }) }
        for (name, byteCount) in sizes.sorted(by: { $0.byteCount > $1.byteCount }).prefix(100) where excessByteCount > 0
        {
            guard !Self.essentialClaims.contains(name), !isUsed(name) else { continue }
            claims[name] = nil
            omittedClaims.append(name)
            excessByteCount -= byteCount
        }
        claims[InternalClaim.omittedClaims] = .list(omittedClaims)
        guard byteCount <= Self.byteCountMax else {
            throw .unusableClaims(
                "The claims that are used here are longer than \(Self.byteCountMax) bytes. The provider must send fewer groups."
            )
        }
    }

    private var byteCount: Int {
        var bytes: [UInt8] = []
        write(to: &bytes)
        return bytes.count
    }

    private static func union(_ first: Claims.Value?, _ second: Claims.Value?) -> [String] {
        let firstValues = Set(first?.texts ?? [])
        return (first?.texts ?? []) + (second?.texts ?? []).filter { !firstValues.contains($0) }
    }

    /// Returns the verified email address in lower case. Only ASCII is accepted, since case folding could make other
    /// letters match someone else's address.
    private static func verifiedEmail(_ claims: [String: Claims.Value]) -> String? {
        guard claims["email_verified"] == .single("true"), case .single(let text)? = claims["email"],
            text.isVisibleASCII,
            text.utf8.count <= 254
        else {
            return nil
        }
        let parts = text.split(separator: "@", omittingEmptySubsequences: false)
        return parts.count == 2 && !parts.contains("") ? text.lowercased() : nil
    }

    /// Returns the session name. A name that must be rewritten, or that is unverified and could be a colleague's, gets
    /// a digest of the subject appended so that two people never share it.
    private static func sessionName(_ text: String, isUnverified: Bool, subject: String) -> String {
        guard
            let stem = Session.SignIn.sessionNamePrefix(forInvalidName: text)
                ?? (isUnverified ? text.prefix(51) + "-" : nil)
        else { return text }
        return stem + Base64URL.encode(Array(SignInState.digest(Array(subject.utf8)).prefix(9)))
    }
}
