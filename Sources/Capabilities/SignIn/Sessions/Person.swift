package import API
internal import Access
internal import CommandLine
internal import Encodings
internal import JSON
internal import Policies
internal import State

/// Somebody whom the provider has vouched for, in one attempt to sign in.
package struct Person: Equatable, Sendable {
    static let attemptByteCount = 16
    /// How long the person has for the choice of a role.
    package static let validMilliseconds: Int64 = 600_000
    static let groupCountMax = 500
    /// Of all that is kept.
    package static let byteCountMax = 32_768
    /// The claims by which providers name a person. `apply` goes by this list, so it follows the rules of ``FeatureLevel``.
    static let nameClaims = [InternalClaim.sentName, InternalClaim.unverifiedAddresses, "preferred_username", "upn", "unique_name", "name"]

    /// Entries of ``Person/claims`` that are the cluster's own. Claims and condition keys are in lower case, so none can name these.
    enum InternalClaim {
        /// The value of the claim that the settings name, if the session's name differs from it.
        static let sentName = "SentName"
        static let unverifiedAddresses = "UnverifiedAddresses"
        /// The names of the claims that were unreadable, or too large to keep.
        static let omittedClaims = "OmittedClaims"
    }

    /// Random. One attempt gives one session at most.
    let attempt: [UInt8]
    let verifiedAt: Timestamp
    let issuer: String
    let audience: String
    package let subject: String
    /// Names the session, and the person in the audit trail: 2 to 64 of the characters that AWS allows there.
    package let name: String
    package let hasSecondFactor: Bool
    /// See `WebIdentity.roles`.
    let listedRoles: [String]?
    /// The condition keys `ISSUER:CLAIM`. `groups`, `email` and `domain` are as this type has found them, whatever the token calls so.
    var claims: [String: Claims.Value]

    /// Verified, and in lower case.
    package var email: String? { claims["email"]?.texts.first }
    package var groups: [String] { claims["groups"]?.texts ?? [] }

    /// The names that the provider vouches for.
    var verifiedNames: [String] { [name, subject] + (email.map { [$0] } ?? []) }
    /// The provider's other names for the person, who may have chosen them. They serve to find the person, and prove nothing.
    var otherNames: [String] { Self.nameClaims.flatMap { claims[$0]?.texts.prefix(2) ?? [] }.filter { (1...255).contains($0.utf8.count) } }
    var sessionPrefix: [UInt8] { Self.sessionPrefix(ofSubject: subject) }

    static func sessionPrefix(ofSubject subject: String) -> [UInt8] { SignInKey.digest(Array(subject.utf8)) }

    /// Whether that is any of the person's names.
    package func isCalled(_ text: String) -> Bool { hasVerifiedName(text) || otherNames.contains { $0.isSameName(as: text) } }

    package func hasVerifiedName(_ text: String) -> Bool {
        subject.hasSameBytes(as: text) || [name, email].contains { $0?.isSameName(as: text) == true }
    }

    /// What policies and the audit trail get to know.
    package var facts: SignedInPerson {
        var values = claims.mapValues { claim -> ContextValue in
            switch claim {
            case .one(let text): .text(text)
            case .list(let texts): .texts(texts)
            }
        }
        for claim in claims[InternalClaim.omittedClaims]?.texts ?? [] { values[claim] = .unknown }
        if let address = email ?? claims[InternalClaim.unverifiedAddresses]?.texts.first?.lowercased() {
            values["email"] = .address(address, isVerified: email != nil)
            values["domain"] = address.split(separator: "@").last.map { .address(String($0), isVerified: claims["domain"] != nil) }
        }
        // The provider may have checked the factor long before this sign-in.
        let milliseconds = claims["auth_time"]?.texts.first.flatMap(Double.init).flatMap { Int64(exactly: ($0 * 1_000).rounded()) }
        let checkedAt = min(verifiedAt, milliseconds.map { Timestamp(millisecondsSince1970: max(0, $0)) } ?? verifiedAt)
        return SignedInPerson(
            names: (email.map { [$0] } ?? []) + otherNames + [subject], issuer: issuer, claims: values,
            secondFactorAt: hasSecondFactor ? checkedAt : nil)
    }

    func isOf(_ settings: SignInSettings) -> Bool { issuer == settings.issuer && audience == settings.clientId }
}

extension String {
    fileprivate func isSameName(as other: String) -> Bool { utf8.count == other.utf8.count && foldedBytes == other.foldedBytes }

    /// With ASCII letters in lower case. `apply` must not depend on a library's version of Unicode.
    var foldedBytes: [UInt8] { utf8.map { (UInt8(ascii: "A")...UInt8(ascii: "Z")).contains($0) ? $0 | 0x20 : $0 } }
}

extension Claims.Value {
    var texts: [String] {
        switch self {
        case .one(let text): [text]
        case .list(let texts): texts
        }
    }
}
