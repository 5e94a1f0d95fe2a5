internal import CommandLine
internal import Encodings
internal import Explain
internal import Identities
internal import Providers

/// Changes the files that a ``GrantRevocation`` waits for. It changes nobody's access, so it needs no consent, and is no
/// difference between the file and the cluster.
struct RevocationChange: Codable, Equatable, Sendable {
    let revocationId: String
    let label: String
    let oldFiles: [String]
    let newFiles: [String]

    var summary: ChangeSummary {
        ChangeSummary(action: newFiles.count > oldFiles.count ? .keep : .forget, item: "the revocation of \(label)")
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
        guard stored?.managedBy ?? [] != change.newFiles else { return }
        guard let revocation = stored, revocation.managedBy == change.oldFiles, ManagedBy.isValid(change.newFiles)
        else {
            throw CommandFailure("the revocation has changed since the plan was made")
        }
        if let holder = PolicyHolder(kind: revocation.granteeKind, name: revocation.granteeName) {
            require("Put", on: holder)
        } else {
            requireForPeople("conclave:PutAccessGrant", AccessGrant.iamActionsToPut)
        }
        identities.setManagedBy(change.newFiles, of: revocation)
    }
}

extension GrantRevocation {
    /// Continues the grant's label.
    var reason: String {
        let time = UTCTime(millisecondsSince1970: revokedAt * 1_000).text.prefix(19)
        return "was revoked by \(revokedBy) at \(time)Z; remove it from the file, or give it again with "
            + "'conclave access grant'"
    }
}
