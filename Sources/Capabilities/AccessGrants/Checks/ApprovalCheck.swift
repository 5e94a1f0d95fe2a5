internal import Explain
package import Identities

/// Finds the bypasses of approvals that a change introduces or widens. It goes only by what the grants prove, and
/// never guesses who is in which team.
package struct ApprovalCheck {
    package struct TooComplex: Error, CustomStringConvertible {
        package let description =
            "Nothing was changed, since too many long patterns overlap to check the approvals. Use fewer or shorter ones."
    }

    /// Bounds the work on patterns. Comparing two costs about the product of their lengths.
    private var stepsLeft = 100_000_000

    /// - Parameters:
    ///   - issuer: The name of sign-in's issuer; nil to check the grants of all issuers.
    ///   - now: In seconds since 1970.
    package static func bypasses(
        from before: AccountIdentities, to after: AccountIdentities, issuer: String?, at now: Int64
    ) throws(TooComplex) -> [ApprovalBypass] {
        try bypasses(from: GrantSet(before, issuer: issuer), to: GrantSet(after, issuer: issuer), at: now)
    }

    package static func bypasses(from before: GrantSet, to after: GrantSet, at now: Int64) throws(TooComplex)
        -> [ApprovalBypass]
    {
        var check = Self()
        var found: [ApprovalBypass] = []
        for holder in after.holdersOnRequest {
            found += try check.bypasses(from: Rights(holder, in: before, now), to: Rights(holder, in: after, now))
        }
        return found
    }

    /// What one team or person has.
    private struct Rights {
        let approvals: [AccessGrant]
        let grants: [EffectiveGrant]

        init(_ holder: GrantSet.Holder, in set: GrantSet, _ now: Int64) {
            approvals = set.approvals(of: holder, at: now)
            grants = set.effectiveGrants(of: holder, at: now)
        }
    }

    private static func index(_ grants: [EffectiveGrant]) -> PrefixIndex<EffectiveGrant> {
        PrefixIndex(entries: grants.map { (prefix: $0.literalPrefix, value: $0) })
    }

    /// Compares only the pairs of which at least one grant has changed.
    private mutating func bypasses(from before: Rights, to after: Rights) throws(TooComplex) -> [ApprovalBypass] {
        let old = Set(before.grants)
        let changed = after.grants.filter { !old.contains($0) }
        guard !changed.isEmpty else { return [] }
        let (allIndex, changedIndex, oldIndex) = (
            Self.index(after.grants), Self.index(changed), Self.index(before.grants)
        )
        let oldApprovals = PrefixIndex(grants: before.approvals)
        let remaining = Set(after.approvals.map { [$0.right.rawValue, $0.pattern] })
        var found: [ApprovalBypass] = []
        for approval in after.approvals {
            let isNew = !old.contains(EffectiveGrant(approval))
            for other in (isNew ? allIndex : changedIndex).values(overlapping: approval.literalPrefix) {
                guard var bypass = try self.bypass(of: approval, by: other) else { continue }
                let earlier = try including(other, among: oldIndex)
                let candidates = oldApprovals.values(overlapping: approval.literalPrefix)
                guard try isWider(bypass, than: candidates, by: earlier, remaining: remaining) else { continue }
                bypass.isApprovalNew = isNew
                found.append(bypass)
            }
        }
        return found
    }

    /// - Parameters:
    ///   - approvals: Those before the change.
    ///   - earlier: The grants before the change that include the bypassing one.
    ///   - remaining: The right and pattern of each approval after the change.
    private mutating func isWider(
        _ bypass: ApprovalBypass, than approvals: [AccessGrant], by earlier: [EffectiveGrant], remaining: Set<[String]>
    ) throws(TooComplex) -> Bool {
        guard bypass.extent != .exception else {
            // An exception counts only if it opens something that needed approval.
            guard earlier.isEmpty else { return false }
            for approval in approvals where try self.bypass(of: approval, by: bypass.other) != nil { return true }
            return false
        }
        let guarded = EffectiveGrant(bypass.approval)
        for approval in approvals where !earlier.isEmpty {
            try spend(approval.pattern, guarded.pattern)
            guard EffectiveGrant(approval).covers(guarded) else { continue }
            let isNarrowed = !remaining.contains([approval.right.rawValue, approval.pattern])
            for other in earlier {
                guard let stored = try self.bypass(of: approval, by: other) else { continue }
                if stored.extent != .exception || isNarrowed { return false }
            }
        }
        return true
    }

    private mutating func including(_ grant: EffectiveGrant, among index: PrefixIndex<EffectiveGrant>)
        throws(TooComplex) -> [EffectiveGrant]
    {
        var found: [EffectiveGrant] = []
        for candidate in index.values(for: String(decoding: grant.literalPrefix, as: UTF8.self)) {
            try spend(candidate.pattern, grant.pattern)
            if candidate.includes(grant) { found.append(candidate) }
        }
        return found
    }

    private mutating func bypass(of approval: AccessGrant, by other: EffectiveGrant) throws(TooComplex)
        -> ApprovalBypass?
    {
        // This skips the approval itself, and whatever has the same approvers.
        guard !other.needsApproval(byOneOf: approval.approval?.allApprovers ?? []) else { return nil }
        try spend(approval.pattern, other.pattern)
        return ApprovalBypass(of: approval, by: other)
    }

    private mutating func spend(_ pattern: String, _ other: String) throws(TooComplex) {
        stepsLeft -= 2_000 + 3 * pattern.utf8.count * other.utf8.count
        if stepsLeft < 0 { throw TooComplex() }
    }
}
