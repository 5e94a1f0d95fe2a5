package import Policies
package import State

/// What the identity provider said about a person when they signed in. Policies of every kind can ask for it, also in derived sessions.
package struct SignedInPerson: Sendable {
    /// Every name that the provider sent, verified or not. They serve to find the person, and prove nothing.
    package let names: [String]
    private let issuer: Issuer?
    private let claims: [String: ContextValue]
    private let secondFactorAt: Timestamp?

    /// - Parameters:
    ///   - claims: By name, in lower case.
    ///   - secondFactorAt: Nil without a second factor.
    package init(names: [String], issuer: String, claims: [String: ContextValue], secondFactorAt: Timestamp?) {
        (self.names, self.issuer, self.claims, self.secondFactorAt) = (names, Issuer(url: issuer), claims, secondFactorAt)
    }

    package func value(_ key: ConditionKey, at now: Timestamp) -> ContextValue? {
        switch key {
        case .known(.signIn): .flag(true)
        case .known(.multiFactorAuthAge): secondFactorAt.map { .text(String(max(0, now.millisecondsSince1970 - $0.millisecondsSince1970) / 1_000)) }
        case .other: issuer?.claim(askedBy: key).flatMap { claims[$0] }
        default: nil
        }
    }
}
