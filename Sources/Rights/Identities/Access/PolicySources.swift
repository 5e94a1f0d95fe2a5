/// Identifies a policy and the user, group or role that it belongs to, so that people can find it.
package struct PolicySource: Hashable, Sendable {
    /// `user`, `group` or `role`.
    package let holderKind: String
    package let holderName: String
    package let policyName: String
    /// The ARN of a managed policy; nil for an inline policy.
    package let arn: String?
    /// Set for a grant to people, whose ``AccessGrant/label`` replaces the other members in sentences.
    package var grantLabel: String?

    /// Names the policy of a user, group or role in sentences.
    package var policyLabel: String { "the policy \(policyName) of the \(holderKind) \(holderName)" }

    /// Nil for a grant to people.
    package var holder: PolicyHolder? { PolicyHolder(kind: holderKind, name: holderName) }
}

extension AccountIdentities {
    /// The ARNs of all users and roles.
    package var principalARNs: [String] {
        Array(users.all.map { self.arn(of: $0) }) + Array(roles.all.map { self.arn(of: $0) })
    }

    /// Lists the policies of a user or role, in the same order as ``policies(ofUser:)`` and ``policies(ofRole:)``.
    ///
    /// - Parameter id: The principal's unique ID.
    package func policySources(ofPrincipal id: String) -> [PolicySource] {
        var holders: [any PolicyHolding] = []
        if let user = users[id: id] { holders = [user] + user.groups.compactMap { groups[id: $0] } }
        if let role = roles[id: id] { holders = [role] }
        return holders.flatMap { sources(of: $0) }
    }

    func sources<Holder: PolicyHolding>(of holder: Holder) -> [PolicySource] {
        holder.inlinePolicies.map {
            PolicySource(holderKind: Holder.kindName, holderName: holder.name, policyName: $0.name, arn: nil)
        }
            + holder.attachedPolicies.map { id in
                PolicySource(
                    holderKind: Holder.kindName, holderName: holder.name,
                    policyName: policyRecord(policyID: id)?.name ?? id,
                    arn: arn(ofPolicy: id))
            }
    }
}
