package import API
internal import Access
internal import CommandLine
internal import Encodings
package import Identities
internal import JSON
internal import Policies
internal import State

/// A user whom the identity provider has authenticated, in one sign-in attempt.
package struct Person: Equatable, Sendable {
    static let attemptIDByteCount = 16
    /// How long the person has to choose a role.
    package static let validMilliseconds: Int64 = 600_000
    static let groupCountMax = 500
    /// The maximum encoded size of a person, including all claims.
    package static let byteCountMax = 32_768
    /// The claims that providers use to name a person. `apply` depends on this list, so changing it follows the rules
    /// of ``FeatureLevel``.
    static let nameClaims = [
        InternalClaim.sentName, InternalClaim.unverifiedAddresses, "preferred_username", "upn", "unique_name", "name",
    ]

    /// Entries that the cluster itself adds to ``Person/claims``. Provider claims and condition keys are lowercase, so
    /// they cannot collide with these.
    enum InternalClaim {
        /// The name that the provider sent, kept if the session name differs from it.
        static let sentName = "SentName"
        static let unverifiedAddresses = "UnverifiedAddresses"
        /// The names of the claims that were unreadable, or too large to keep.
        static let omittedClaims = "OmittedClaims"
    }

    /// A random ID for the sign-in attempt. One attempt yields at most one session.
    let attemptID: [UInt8]
    let verifiedAt: Timestamp
    let issuer: String
    let audience: String
    package let subject: String
    /// The session name, which also identifies the person in the audit trail: 2 to 64 of the characters that AWS allows
    /// in session names.
    package let name: String
    package let hasSecondFactor: Bool
    /// The ARNs of the roles that the provider allows the person to assume; nil if only the trust policies decide.
    let listedRoles: [String]?
    /// The values of the condition keys `ISSUER:CLAIM`. `groups`, `email` and `domain` are derived by this type and
    /// replace any token claims with those names.
    var claims: [String: Claims.Value]

    /// The verified email address, in lower case.
    package var email: String? { claims["email"]?.texts.first }
    package var groups: [String] { claims["groups"]?.texts ?? [] }

    /// The names that the provider has verified.
    var verifiedNames: [String] { [name, subject] + (email.map { [$0] } ?? []) }
    /// The provider's other names for the person, who may have chosen them. They are only used for searching and prove
    /// nothing.
    var otherNames: [String] {
        Self.nameClaims.flatMap { claims[$0]?.texts.prefix(2) ?? [] }.filter { (1...255).contains($0.utf8.count) }
    }
    /// A digest of `sub` that starts the IDs of all of this person's sessions.
    var subjectDigest: [UInt8] { Self.subjectDigest(ofSubject: subject) }

    static func subjectDigest(ofSubject subject: String) -> [UInt8] { SignInState.digest(Array(subject.utf8)) }

    /// Whether `text` is one of the person's names, verified or not.
    package func hasName(_ text: String) -> Bool {
        hasVerifiedName(text) || otherNames.contains { $0.isSameName(as: text) }
    }

    package func hasVerifiedName(_ text: String) -> Bool {
        subject.hasSameBytes(as: text) || [name, email].contains { $0?.isSameName(as: text) == true }
    }

    package var identity: PersonIdentity {
        PersonIdentity(issuer: Issuer(url: issuer)?.name ?? issuer, subject: subject, email: email, teams: groups)
    }

    /// The attributes that policies and the audit trail see.
    package var attributes: SignedInPerson {
        var values = claims.mapValues { claim -> ContextValue in
            switch claim {
            case .single(let text): .text(text)
            case .list(let texts): .texts(texts)
            }
        }
        for claim in claims[InternalClaim.omittedClaims]?.texts ?? [] { values[claim] = .unknown }
        if let address = email ?? claims[InternalClaim.unverifiedAddresses]?.texts.first?.lowercased() {
            values["email"] = .emailAddress(address, isVerified: email != nil)
            values["domain"] = address.split(separator: "@").last.map {
                .emailAddress(String($0), isVerified: claims["domain"] != nil)
            }
        }
        // The provider may have checked the second factor long before this sign-in.
        let authTimeMilliseconds = claims["auth_time"]?.texts.first.flatMap(Double.init).flatMap {
            Int64(exactly: ($0 * 1_000).rounded())
        }
        let checkedAt = min(
            verifiedAt, authTimeMilliseconds.map { Timestamp(millisecondsSince1970: max(0, $0)) } ?? verifiedAt)
        return SignedInPerson(
            names: (email.map { [$0] } ?? []) + otherNames + [subject], identity: identity, claims: values,
            secondFactorAt: hasSecondFactor ? checkedAt : nil)
    }

    /// Whether the person was authenticated by the issuer and for the client in `settings`.
    func matches(_ settings: SignInSettings) -> Bool { issuer == settings.issuer && audience == settings.clientId }
}

extension String {
    fileprivate func isSameName(as other: String) -> Bool {
        utf8.count == other.utf8.count && foldedBytes == other.foldedBytes
    }

    /// The UTF-8 bytes with ASCII letters in lower case. `apply` must not depend on a library's Unicode version.
    var foldedBytes: [UInt8] { utf8.map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 } }
}

extension Claims.Value {
    var texts: [String] {
        switch self {
        case .single(let text): [text]
        case .list(let texts): texts
        }
    }
}
