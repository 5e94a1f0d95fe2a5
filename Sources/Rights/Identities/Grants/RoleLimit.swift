internal import Policies

/// Something on a role that may take away a part of what its grants give.
package enum RoleLimit: Hashable, Sendable {
    /// A policy that has a Deny, or that cannot be read.
    case deny(document: String)
    case boundary(policyID: String)
}

extension AccountIdentities {
    /// Returns an empty set also for a missing role.
    package func limits(ofRole name: String) -> Set<RoleLimit> {
        guard let role = roles[SortKey(ignoringCase: name)] else { return [] }
        let denies = documents(of: role).map(\.document).filter {
            (try? Policy(stored: $0, for: .identity))?.hasDeny ?? true
        }
        return Set(denies.map(RoleLimit.deny) + (role.boundary.map { [.boundary(policyID: $0)] } ?? []))
    }

    /// Returns the names of the roles that are longer than a prefix and start with it, in any letter case.
    package func roleNames(startingWith prefix: String) -> [String] {
        let start = SortKey(ignoringCase: prefix)
        return Array(roles.records(after: start).prefix { $0.sortKey.text.hasPrefix(start.text) }.map(\.name))
    }
}
