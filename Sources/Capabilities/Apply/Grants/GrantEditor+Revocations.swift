internal import AccessGrants
internal import CommandLine
internal import Identities
internal import Providers

/// Changes the files that a ``GrantRevocation`` waits for. It changes nobody's access, so it needs no consent, and is no
/// difference between the file and the cluster.
struct RevocationChange: Codable, Equatable, Sendable {
    let revocationId: String
    let label: String
    let oldFiles: [String]
    let newFiles: [String]
    /// Nil for a revocation without ``GrantRevocation/details``.
    var revision: Int?

    /// Whether the change records that a file has replaced the grant's line.
    var marksLineReplaced: Bool { newFiles == oldFiles }

    var summary: ChangeSummary {
        ChangeSummary(action: newFiles.count >= oldFiles.count ? .keep : .forget, item: "the revocation of \(label)")
    }
}

extension GrantEditor {
    /// Finds the revocation of a normalized grant.
    func revocation(of grant: DeclaredGrant) throws -> GrantRevocation? {
        grant.kind.isForPeople
            ? identities.revocation(of: try lookupKey(of: grant))
            : identities.revocation(ofPolicy: try policy(of: grant).policyName, on: try holder(of: grant))
    }

    /// Ending a revocation lets a file give the grant again, so the caller needs the permissions to give it.
    mutating func apply(_ change: RevocationChange) throws {
        let stored = identities.revocation(id: change.revocationId)
        let isDone =
            change.marksLineReplaced
            ? stored == nil || stored?.details?.isLineReplaced == true : stored?.managedBy ?? [] == change.newFiles
        guard !isDone else { return }
        guard let revocation = stored, revocation.managedBy == change.oldFiles, ManagedBy.isValid(change.newFiles),
            change.revision == revocation.details?.revision
        else {
            throw CommandFailure("the revocation has changed since the plan was made")
        }
        if let holder = identities.holder(of: revocation) {
            require("Put", on: holder)
        } else if revocation.granteeKind == GrantRevocation.providerKind {
            let providerARN = arn("oidc-provider/\(revocation.granteeName)")
            permissions.insert(GrantPermission(action: "iam:CreateOpenIDConnectProvider", arn: providerARN))
        } else {
            requireForPeople("conclave:PutAccessGrant", AccessGrant.iamActionsToPut)
        }
        if change.marksLineReplaced {
            identities.markLineReplaced(of: revocation)
        } else {
            identities.setManagedBy(change.newFiles, of: revocation)
        }
    }
}
