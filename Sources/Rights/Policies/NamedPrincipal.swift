/// A principal that a policy names under `Principal` or `NotPrincipal`.
package enum NamedPrincipal: Hashable, Sendable {
    case everyone
    case account(String)
    /// A user, a role or a session.
    case arn(String)
    /// The unique id of a user or role.
    case id(String)
    case service(String)
    /// An identity provider, by its ARN or by its issuer's name.
    case provider(String)
}

extension Policy {
    /// All principals that the policy treats specially. A `NotPrincipal` also adds `everyone`.
    package var namedPrincipals: Set<NamedPrincipal> {
        var named: Set<NamedPrincipal> = []
        for principals in statements.compactMap(\.principals) {
            if principals.isInverted { named.insert(.everyone) }
            for entry in principals.entries {
                switch entry {
                case .everyone: named.insert(.everyone)
                case .account(let account): named.insert(.account(account))
                case .identity(let identity): named.insert(.arn(identity.text))
                case .id(let id): named.insert(.id(id))
                case .service(let name): named.insert(.service(name))
                case .federated(let name): named.insert(.provider(name))
                case .nobody: break
                }
            }
        }
        return named
    }

    /// Whether any statement allows the action, regardless of principal and conditions.
    package func mayAllow(_ action: Action) -> Bool { statements.contains { $0.isAllow && $0.covers(action) } }
}
