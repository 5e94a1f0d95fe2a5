package import Access
internal import AuditRecords
package import Identities
package import Policies
package import State

/// The ``Component`` that knows which access requests are approved.
///
/// Code that approves or ends a request must bump the revision of its account, which invalidates cached permissions.
///
/// Approvals are local to a region. Grants are rows of the account's identities, so they follow a shared account.
package protocol ApprovalRegistry: Component {
    /// Returns the person's approvals as of the state's last commit. They may have expired.
    func approvals(of person: PersonIdentity, in account: AccountID) throws -> [ApprovedAccess]
}

extension Principal {
    /// Whether these are the credentials that a sign-in itself issued, rather than ones derived from them.
    package var isDirectSignIn: Bool {
        guard let session else { return false }
        return session.signIn?.account == account && session.webIdentity != nil && !session.isChained
            && session.runnerClaim == nil
    }
}

extension CallerPermissions {
    /// Returns the permissions that count for a call. A stale read gets no approvals, since this node may not have
    /// heard that they were ended.
    func applying(to call: Call) -> CallerPermissions {
        guard let withoutApprovals, call.staleRead != nil else { return self }
        return withoutApprovals
    }
}

extension APIError {
    static let staleReadByApproval = APIError(
        .accessDenied, "This session depends on an approval, which does not count for stale reads. Read normally.")
}

extension RequestAttributes {
    /// Evaluates the caller's policies. If only an approved access request allows the call, the call's audit record
    /// gets that request's ID.
    package func decide(_ request: AccessRequest, resourcePolicy: Policy?, context: RequestContext) -> Decision {
        let decision = permissions.policies.decide(request, resourcePolicy: resourcePolicy, context: context)
        if let standingPermissions = permissions.withoutApprovals, let record = call.auditRecord,
            let id = permissions.grants?.allowingGrant(for: decision)?.requestID,
            !standingPermissions.policies.decide(request, resourcePolicy: resourcePolicy, context: context).isAllowed
        {
            let detail = ApprovedAccess.auditDetail(id)
            record.add { if !$0.values(.detail).contains(detail) { $0.add(.detail, detail) } }
        }
        return decision
    }
}
