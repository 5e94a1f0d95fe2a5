package import Identities

/// A grant that gives the same people what another grant gives them only after approval.
package struct ApprovalBypass {
    enum Extent {
        /// The other grant covers all that needs the approval.
        case whole
        /// The patterns cross: each has names that the other lacks.
        case part
        /// The other pattern lies inside that of the approval, which still guards the rest.
        case exception
    }

    /// The grant that needs approval.
    package let approval: AccessGrant
    package let other: EffectiveGrant
    let extent: Extent
    /// Whether the change brings or edits the approval.
    var isApprovalNew = false

    /// Returns nil unless the other grant provably bypasses the approval. A lesser right does not, so that a team can
    /// read freely and write on request.
    init?(of approval: AccessGrant, by other: EffectiveGrant) {
        let guarded = EffectiveGrant(approval)
        guard let approvers = guarded.approvers, other.right >= guarded.right,
            !other.needsApproval(byOneOf: approvers), let pattern = try? SecretPattern(guarded.pattern),
            let otherPattern = try? SecretPattern(other.pattern)
        else { return nil }
        if other.covers(guarded) {
            extent = .whole
        } else if pattern.contains(otherPattern) {
            // More approvers for a part leave everything behind an approval.
            guard other.approvers == nil else { return nil }
            extent = .exception
        } else {
            // What a variable matches depends on the person.
            guard !otherPattern.hasVariables, otherPattern.matches(pattern.text) else { return nil }
            extent = .part
        }
        self.approval = approval
        self.other = other
    }

    /// Whether no consent helps. An exception, a grant that ends, and one with other approvers pass with consent.
    package var isRefused: Bool { extent != .exception && other.expiresAt == nil && other.approvers == nil }

    /// Names both grants. It starts in lower case, and has no full stop.
    package var sentence: String {
        let terms =
            other.approvers.map { "after approval by " + $0.map(\.label).joined(separator: " or ") }
            ?? "without approval"
        return "\(other.label) allows, \(terms)\(other.expiresAt == nil ? "" : " until it ends"), "
            + "\(extent == .whole ? "" : "a part of ")what \(approval.label) allows only after approval by "
            + (approval.approval?.approvers ?? "")
    }

    /// What to do about a refusal. It ends with a command.
    package var advice: String {
        guard !isApprovalNew else {
            return "Grants add up, so first revoke the other one, and grant again what needs no approval: "
                + (other.signInRevokeCommand ?? other.revokeCommand)
        }
        let emergency = other.role == nil ? " For an emergency, limit the grant's time, as with --for 1h." : ""
        return "Grant a pattern that leaves those names out.\(emergency) To end the approval for good, run: "
            + EffectiveGrant(approval).revokeCommand
    }
}
