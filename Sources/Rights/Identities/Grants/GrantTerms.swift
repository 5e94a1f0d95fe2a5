/// The conditions of a grant, ordered by how much they let through. Its JSON is stored in a ``GrantRevocation``.
///
/// A new kind of term needs a line in ``intersection(_:)`` and in ``union(_:)``. No file then undoes it.
package struct GrantTerms: Codable, Equatable, Sendable {
    private struct Approval: Codable, Equatable {
        let approvers: [AccessGrant.Grantee]
        let maxSeconds: Int64
        let rotatesAfter: Bool
        let showsNames: Bool

        func has(_ approver: AccessGrant.Grantee) -> Bool { approvers.contains(where: approver.isSame) }
    }

    private var requiresSecondFactor = false
    /// Nil for access without approval.
    private var approval: Approval?
    /// The ID that a repository is pinned to.
    package var repositoryID: String?

    /// The terms that let everything through.
    init() {}

    package init(requiresSecondFactor: Bool, approval: AccessGrant.ApprovalTerms?) {
        self.requiresSecondFactor = requiresSecondFactor
        self.approval = approval.map {
            Approval(
                approvers: $0.allApprovers, maxSeconds: $0.maxSeconds, rotatesAfter: $0.rotatesAfter,
                showsNames: $0.showsNames)
        }
    }

    /// Whether these terms are in no respect stricter than the others.
    package func includes(_ other: Self) -> Bool { other.intersection(self) == other && isSameRepository(as: other) }

    package func hasApprover(_ approver: AccessGrant.Grantee) -> Bool { approval?.has(approver) == true }

    /// Takes the stricter of each term. No approver may be left.
    func intersection(_ other: Self) -> Self {
        var terms = self
        terms.requiresSecondFactor = requiresSecondFactor || other.requiresSecondFactor
        terms.repositoryID = repositoryID ?? other.repositoryID
        terms.approval = approval ?? other.approval
        if let own = approval, let others = other.approval {
            terms.approval = Approval(
                approvers: own.approvers.filter(others.has), maxSeconds: min(own.maxSeconds, others.maxSeconds),
                rotatesAfter: own.rotatesAfter || others.rotatesAfter, showsNames: own.showsNames && others.showsNames)
        }
        return terms
    }

    /// Takes the laxer of each term.
    func union(_ other: Self) -> Self {
        var terms = Self()
        terms.requiresSecondFactor = requiresSecondFactor && other.requiresSecondFactor
        terms.repositoryID = repositoryID == other.repositoryID ? repositoryID : nil
        if let own = approval, let others = other.approval {
            terms.approval = Approval(
                approvers: own.approvers + others.approvers.filter { !own.has($0) },
                maxSeconds: max(own.maxSeconds, others.maxSeconds),
                rotatesAfter: own.rotatesAfter && others.rotatesAfter, showsNames: own.showsNames || others.showsNames)
        }
        return terms
    }

    private func isSameRepository(as other: Self) -> Bool { repositoryID == nil || repositoryID == other.repositoryID }
}
