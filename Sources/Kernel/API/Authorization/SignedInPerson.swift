package import Identities
package import Policies
package import State

/// The identity provider's claims about a person at sign-in. Every kind of policy can use them, including in derived
/// sessions.
package struct SignedInPerson: Sendable {
    /// Every name that the provider sent, verified or not. Use them only to search for the person, never as proof of
    /// identity.
    package let names: [String]
    package let identity: PersonIdentity
    private let issuer: Issuer?
    private let claims: [String: ContextValue]
    private let secondFactorAt: Timestamp?

    /// - Parameters:
    ///   - claims: Keyed by lowercase claim name.
    ///   - secondFactorAt: Nil if the person used no second factor.
    package init(
        names: [String], identity: PersonIdentity, claims: [String: ContextValue], secondFactorAt: Timestamp?
    ) {
        self.names = names
        self.identity = identity
        issuer = Issuer(provider: identity.issuer)
        self.claims = claims
        self.secondFactorAt = secondFactorAt
    }

    /// The value of a condition key that holds the session name, such as `aws:SourceIdentity`. A verified email address
    /// is stored in lower case, so it is matched case-insensitively.
    package func conditionValue(ofName name: String) -> ContextValue {
        let address = ContextValue.emailAddress(name, isVerified: true)
        return claims["email"] == address ? address : .text(name)
    }

    package func value(_ key: ConditionKey, at now: Timestamp) -> ContextValue? {
        switch key {
        case .known(.signIn): .flag(true)
        case .known(.multiFactorAuthAge):
            secondFactorAt.map { .text(String(max(0, now.millisecondsSince1970 - $0.millisecondsSince1970) / 1_000)) }
        case .other: issuer?.claim(referencedBy: key).flatMap { claims[$0] }
        default: nil
        }
    }
}
