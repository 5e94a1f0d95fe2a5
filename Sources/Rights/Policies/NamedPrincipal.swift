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
    /// All principals that the policy names. A `NotPrincipal` also adds `everyone`.
    package var namedPrincipals: Set<NamedPrincipal> {
        var result: Set<NamedPrincipal> = []
        for principals in statements.compactMap(\.principals) {
            if principals.isInverted { result.insert(.everyone) }
            for entry in principals.entries {
                switch entry {
                case .everyone: result.insert(.everyone)
                case .account(let account): result.insert(.account(account))
                case .identity(let identity): result.insert(.arn(identity.text))
                case .id(let id): result.insert(.id(id))
                case .service(let name): result.insert(.service(name))
                case .federated(let name): result.insert(.provider(name))
                case .unsupported: break
                }
            }
        }
        return result
    }

    /// Whether any statement allows the action, regardless of principal and conditions.
    package func mayAllow(_ action: Action) -> Bool { statements.contains { $0.isAllow && $0.covers(action) } }
}
