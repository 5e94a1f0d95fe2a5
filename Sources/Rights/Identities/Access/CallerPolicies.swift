package import Policies
internal import Synchronization

/// The policies that authorize callers. Each result is compiled once per state of the account.
extension AccountIdentities {
    /// Returns all policies of a user: its own, its groups', and its permissions boundary.
    ///
    /// - Parameter id: The user's unique ID.
    /// - Returns: Nil if the user does not exist or a document is corrupt; all access must then be denied.
    package func policies(ofUser id: String) -> CallerPolicies? {
        policyCache.policies(of: id) {
            guard let user = users[id: id] else { return nil }
            let memberGroups = user.groups.compactMap { groups[id: $0] }
            // A missing group might have denied something.
            return memberGroups.count == user.groups.count
                ? combinePolicies([user] + memberGroups, boundary: user.boundary) : nil
        }
    }

    /// Returns all policies of a role: its own and its permissions boundary.
    ///
    /// - Parameter id: The role's unique ID.
    /// - Returns: Nil if the role does not exist or a document is corrupt.
    package func policies(ofRole id: String) -> CallerPolicies? {
        policyCache.policies(of: id) { roles[id: id].flatMap { combinePolicies([$0], boundary: $0.boundary) } }
    }

    /// Returns a role and its parsed trust policy, or nil if the role does not exist or the policy is corrupt.
    ///
    /// The policy text keeps its stored unique IDs: resolving them requires a scan of all accounts, and any caller can
    /// trigger this lookup.
    package func roleAndTrustPolicy(ofRole name: String) -> (role: Role, policy: Policy)? {
        guard let record = roles[SortKey(ignoringCase: name)], let policy = try? record.trustPolicy.policy(for: .trust)
        else { return nil }
        return (role(record, trustPolicy: record.trustPolicy.text), policy)
    }

    /// Returns the tags for `aws:PrincipalTag`.
    ///
    /// - Parameter id: The unique ID of a user or role.
    package func tags(ofPrincipal id: String) -> [IAMTag] { users[id: id]?.tags ?? roles[id: id]?.tags ?? [] }

    /// The tag conditions of all the account's policies; nil if a document is corrupt. Unattached policies count, since
    /// a session may use them.
    package var tagRestrictions: TagRestrictions? {
        tagRestrictionCache.policies(of: account) {
            let holders: [any PolicyHolding] = Array(roles.all) + Array(users.all) + Array(groups.all)
            let documents = holders.flatMap { $0.inlinePolicies.map(\.document) }
            return try? TagRestrictions(
                in: documents.map { try $0.policy(for: .identity) }
                    + Array(policies.all).map { try parsedPolicy(withID: $0.id) })
        }
    }

    private func combinePolicies(_ holders: [any PolicyHolding], boundary: String?) -> CallerPolicies? {
        // An unparsable document might have contained a Deny.
        guard let identityPolicies = try? holders.flatMap({ try parsedPolicies(of: $0) }) else { return nil }
        guard let boundary else { return CallerPolicies(identity: PolicySet(identityPolicies)) }
        guard let boundaryPolicy = try? parsedPolicy(withID: boundary) else { return nil }
        return CallerPolicies(identity: PolicySet(identityPolicies), permissionsBoundary: PolicySet([boundaryPolicy]))
    }

    private func parsedPolicies(of holder: any PolicyHolding) throws(PolicyError) -> [Policy] {
        try holder.inlinePolicies.map { policy throws(PolicyError) in
            try effectiveDocument(policy.document, named: policy.name).policy(for: .identity)
        }
            + holder.attachedPolicies.map { id throws(PolicyError) in try parsedPolicy(withID: id) }
    }

    /// Parses the default version of a managed policy.
    func parsedPolicy(withID id: String) throws(PolicyError) -> Policy {
        guard let record = policyRecord(policyID: id),
            let version = record.versions.first(where: { $0.number == record.defaultVersion })
        else {
            throw PolicyError(.missing(.statement), in: .identity)
        }
        return try effectiveDocument(version.document, named: record.name).policy(for: .identity, arn: arn(of: record))
    }

    /// Returns the stored document, plus what a ``SecretGrant/storedDocument`` omits.
    func effectiveDocument(_ document: PolicyDocument, named name: String) -> PolicyDocument {
        document.effectiveGrant.withLock { cached in
            cached = cached ?? parseGrant(name, document.text).map { PolicyDocument($0.effectiveDocument) }
            return cached ?? document
        }
    }
}

/// Caches callers' compiled policies for one state of an account.
final class CompiledPolicyCache<Compiled: Sendable>: Sendable {
    /// Maximum number of cached callers. When it is exceeded, the whole cache is cleared.
    private static var callerCountMax: Int { 1_024 }

    private let policies = Mutex<[String: Compiled]>([:])

    /// - Parameter compile: Called without the lock, so that callers do not wait for one another; two may do the same
    ///   work.
    func policies(of id: String, _ compile: () -> Compiled?) -> Compiled? {
        if let cached = policies.withLock({ $0[id] }) { return cached }
        let compiledPolicies = compile()
        policies.withLock { policies in
            if policies.count >= Self.callerCountMax { policies.removeAll() }
            policies[id] = compiledPolicies
        }
        return compiledPolicies
    }
}
