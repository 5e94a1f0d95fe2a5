internal import AccessGrants
internal import CommandLine
internal import Identities
internal import Providers
internal import SignIn

extension GrantEditor {
    /// Makes the change if the grant is still as the plan saw it, and no approval is defeated. Repeating a change does
    /// nothing.
    mutating func apply(_ change: Change<DeclaredGrant>) throws {
        let old = identities
        try applyIgnoringApprovals(change)
        guard let bypass = try refusedBypass(by: change, since: old) else { return }
        throw CommandFailure("an approval could be bypassed: \(bypass.sentence)")
    }

    /// Returns what the change, which is made already, has done to an approval that no consent allows.
    func refusedBypass(by change: Change<DeclaredGrant>, since old: AccountIdentities) throws -> ApprovalBypass? {
        guard let grant = change.new?.item, !change.changesOnlyOwners else { return nil }
        if grant.kind.isForPeople {
            let key = try lookupKey(of: grant)
            func grants(in state: AccountIdentities) -> GrantSet {
                GrantSet(grants: state.grants(to: key.grantee, at: key.issuer), withRolesOf: state)
            }
            return try ApprovalCheck.bypasses(from: grants(in: old), to: grants(in: identities), at: now)
                .first(where: \.isRefused)
        }
        // No file grants to the role that all people share.
        guard grant.kind == .role, identities.roleAndTrustPolicy(ofRole: grant.name)?.role.signInGrants.isEmpty == false
        else { return nil }
        return try ApprovalCheck.bypasses(from: old, to: identities, issuer: signIn?.issuerName, at: now)
            .first(where: \.isRefused)
    }

    mutating func applyIgnoringApprovals(_ change: Change<DeclaredGrant>) throws {
        guard let grant = change.item, ManagedBy.isValid(change.new?.managedBy ?? []) else {
            throw CommandFailure("a change needs a grant, and valid names of files")
        }
        guard try change.new == nil || change.changesOnlyOwners || normalized(grant) == grant,
            case .editable(let current) = try lookUp(grant), current == change.old || current == change.new
        else { throw CommandFailure("the grant or sign-in has changed since the plan was made") }
        guard current != change.new else { return }
        if change.new != nil, !change.changesOnlyOwners {
            var check = RevocationRule(self)
            if let conflict = try check.conflict(of: grant) {
                throw CommandFailure("the cluster has changed since the plan was made: the grant \(conflict.reason)")
            }
        }
        if grant.kind.isForPeople { try changeAccessGrant(grant, change) } else { try changePolicyGrant(grant, change) }
    }
}
