internal import Policies

/// How a change to an account affects access.
package enum ChangeEffect: Comparable, Sendable {
    /// The change creates or enables something, or adds policies that only allow.
    case grants
    /// The change removes or modifies something, or adds a Deny.
    case mayRevoke
    /// The change deactivates or deletes an active access key, or disables the account.
    case revokesCredential
}

extension AccountIdentities {
    /// Classifies the changes that ``takeChanges()`` would return. Uses the lowest effect of any row, so that a
    /// revocation cannot mask a grant.
    ///
    /// - Parameter old: The account before the changes.
    package func effect(since old: AccountIdentities) -> ChangeEffect {
        dirtyKeys.filter { $0.kind != .lastUse && $0.kind != .grantRevocation }
            .map { effect(on: $0.kind.recordType, at: $0.sortKey, since: old) }.min() ?? .grants
    }

    private func effect<Record: IdentityRecord>(on type: Record.Type, at sortKey: SortKey, since old: AccountIdentities)
        -> ChangeEffect
    {
        if Record.kind == .account { return isDisabled && !old.isDisabled ? .revokesCredential : .grants }
        guard let after = self[keyPath: Record.table][sortKey] else { return .mayRevoke }
        guard let before = old[keyPath: Record.table][sortKey] else {
            // A new policy with a Deny counts as a revocation, since it is typically attached next.
            return (after as? PolicyRecord).map { containsDeny(policy: $0.id) } == true ? .mayRevoke : .grants
        }
        if let before = before as? UserRecord, let after = after as? UserRecord, before.accessKeys != after.accessKeys {
            let activeBefore = before.accessKeys.count { $0.isActive }
            let activeAfter = after.accessKeys.count { $0.isActive }
            return activeAfter > activeBefore ? .grants : activeAfter < activeBefore ? .revokesCredential : .mayRevoke
        }
        if let before = before as? any PolicyHolding, let after = after as? any PolicyHolding,
            onlyAddsAllows(from: before, to: after)
        {
            return .grants
        }
        return .mayRevoke
    }

    private func onlyAddsAllows(from before: any PolicyHolding, to after: any PolicyHolding) -> Bool {
        let addedInlinePolicies = after.inlinePolicies.filter { new in
            !before.inlinePolicies.contains { $0.name == new.name }
        }
        let addedAttachments = after.attachedPolicies.filter { !before.attachedPolicies.contains($0) }
        guard !addedInlinePolicies.isEmpty || !addedAttachments.isEmpty else { return false }
        return !addedInlinePolicies.contains { (try? $0.document.policy(for: .identity))?.hasDeny ?? true }
            && !addedAttachments.contains { containsDeny(policy: $0) }
    }

    private func containsDeny(policy id: String) -> Bool { (try? parsedPolicy(withID: id))?.hasDeny ?? true }
}
