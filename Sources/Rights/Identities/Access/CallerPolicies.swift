package import Policies
internal import Synchronization

/// What decides about callers. Each answer is put together once for a state of the account.
extension AccountIdentities {
    /// All policies of a user: its own, those of its groups, and the boundary.
    ///
    /// - Parameter id: The unique id.
    /// - Returns: Nil when the user is gone, or when one of the documents is damaged: then nothing may be granted.
    package func policies(ofUser id: String) -> CallerPolicies? {
        compiled.policies(of: id) {
            guard let user = users[id: id] else { return nil }
            let joined = user.groups.compactMap { groups[id: $0] }
            // A missing group might have denied something.
            return joined.count == user.groups.count ? combined([user] + joined, boundary: user.boundary) : nil
        }
    }

    /// All policies of a role: its own, and the boundary.
    ///
    /// - Parameter id: The unique id.
    /// - Returns: Nil as for a user.
    package func policies(ofRole id: String) -> CallerPolicies? {
        compiled.policies(of: id) { roles[id: id].flatMap { combined([$0], boundary: $0.boundary) } }
    }

    /// Who may take a role.
    ///
    /// - Returns: The role, and what its trust policy means; nil as for a user. The text of the policy is as it is stored, with unique
    ///   ids: whose they are takes a look through all accounts, and anybody can ask for this.
    package func trust(ofRole name: String) -> (role: Role, policy: Policy)? {
        guard let record = roles[Place(ignoringCase: name)], let policy = try? record.trustPolicy.policy(for: .trust) else { return nil }
        return (role(record, trustPolicy: record.trustPolicy.text), policy)
    }

    /// For `aws:PrincipalTag`.
    ///
    /// - Parameter id: The unique id of a user or role.
    package func tags(ofPrincipal id: String) -> [Tag] { users[id: id]?.tags ?? roles[id: id]?.tags ?? [] }

    private func combined(_ holders: [any PolicyHolding], boundary: String?) -> CallerPolicies? {
        // A document without a meaning might have denied something.
        guard let identity = try? holders.flatMap({ try meaning(of: $0) }) else { return nil }
        guard let boundary else { return CallerPolicies(identity: PolicySet(identity)) }
        guard let limits = try? meaning(ofPolicy: boundary) else { return nil }
        return CallerPolicies(identity: PolicySet(identity), permissionsBoundary: PolicySet([limits]))
    }

    private func meaning(of holder: any PolicyHolding) throws(PolicyError) -> [Policy] {
        try holder.inlinePolicies.map { policy throws(PolicyError) in try policy.document.policy(for: .identity) }
            + holder.attachedPolicies.map { id throws(PolicyError) in try meaning(ofPolicy: id) }
    }

    /// What the default version of a managed policy means.
    func meaning(ofPolicy id: String) throws(PolicyError) -> Policy {
        guard let record = record(policyID: id), let version = record.versions.first(where: { $0.number == record.defaultVersion }) else {
            throw PolicyError(.missing(.statement), in: .identity)
        }
        return try version.document.policy(for: .identity, arn: arn(of: record))
    }
}

/// What has been put together for one state of an account.
final class CompiledPolicies: Sendable {
    /// Most callers that are kept; when there are more, all are dropped and put together again.
    private static let callerCountMax = 1_024

    private let policies = Mutex<[String: CallerPolicies]>([:])

    /// - Parameter make: Called without the lock, so that callers do not wait for one another; two may do the same work.
    func policies(of id: String, _ make: () -> CallerPolicies?) -> CallerPolicies? {
        if let known = policies.withLock({ $0[id] }) { return known }
        let made = make()
        policies.withLock { policies in
            if policies.count >= Self.callerCountMax { policies.removeAll() }
            policies[id] = made
        }
        return made
    }
}
