extension Policy {
    /// The trust policy as it applies to people who sign in; nil if it allows none.
    ///
    /// Every Deny applies, but an Allow applies only if it requires `conclave:SignIn`. Enabling sign-in therefore opens
    /// no role that was meant for the provider's machine identities. Statements keep their positions.
    package var signInPolicy: Policy? {
        guard statements.contains(where: { $0.isAllow && $0.isForSignIn }) else { return nil }
        return Policy(statements.map { $0.isAllow && !$0.isForSignIn ? $0.withoutPrincipals : $0 }, for: use)
    }

    /// Whether this trust policy admits people because they have a grant.
    package var admitsByGrant: Bool {
        statements.contains { statement in
            statement.isAllow && statement.isForSignIn
                && statement.conditions.contains { $0.key == .known(.hasGrant) && $0.requiresKey }
        }
    }
}

extension Statement {
    /// Whether the statement applies only to requests that have the key `conclave:SignIn`.
    var isForSignIn: Bool { conditions.contains { $0.key == .known(.signIn) && $0.requiresKey } }
}
