internal import API
internal import Identities

/// The members of ``PutAccessGrant`` that edit a grant. The old grant ends in the same write that stores the new one,
/// so nobody ever has both or neither.
struct GrantReplacement: Sendable {
    /// A grant's ID changes with its terms, so an edit cannot undo a change that its author has not seen.
    private let grantID: String
    private let keepsExpiry: Bool

    /// Returns nil if the call replaces no grant.
    init?(grantID: String?, keepsExpiry: Bool, hasDuration: Bool) throws(APIError) {
        guard !keepsExpiry || grantID != nil && !hasDuration else {
            throw APIError(.validation, "Give KeepExpiry with ReplacesGrantId, and without DurationSeconds.")
        }
        guard let grantID else { return nil }
        self.grantID = grantID
        self.keepsExpiry = keepsExpiry
    }

    /// - Returns: The grant as stored, and the replaced one. They are equal if nothing has changed.
    func apply(_ new: AccessGrant, to identities: inout AccountIdentities, roleID: String, at now: Int64)
        throws(IdentityFailure) -> (stored: AccessGrant, previous: AccessGrant?)
    {
        guard let old = identities.grant(id: grantID), !old.hasExpired(at: now) else {
            throw IdentityFailure(
                .noSuchEntity, "The grant has changed or ended meanwhile. List the grants again, and repeat the edit.")
        }
        let grant = inheritingExpiry(new, from: old)
        // `putGrant` keeps the ID of an unchanged grant, and with it the open requests.
        var unchanged = identities
        if (try? unchanged.putGrant(grant, roleID: roleID, at: now))?.stored.id == old.id { return (old, old) }

        identities.removeGrants { $0.id == old.id }
        let (stored, other) = try identities.putGrant(grant, roleID: roleID, at: now)
        if let other, !other.hasExpired(at: now) {
            throw IdentityFailure(.invalidInput, "There is already \(other.label). Edit or revoke that one.")
        }
        // As in `putGrant`, a file keeps its grant if only the terms are edited.
        if stored.expiresAt == nil { identities.setManagedBy(old.managedBy ?? [], ofGrantMatching: old) }
        return (identities.grant(id: stored.id) ?? stored, old)
    }

    /// Whether the edit does what otherwise takes a revocation: it ends the old grant, its approval or its second factor.
    static func revokes(_ old: AccessGrant, for new: AccessGrant) -> Bool {
        let (old, new) = (DeclaredGrant(old), DeclaredGrant(new))
        return old.key != new.key || new.dropsSafeguard(of: old)
    }

    /// For the member `OnlyIfNew`. A grant with the same terms passes, so that the call is safe to repeat.
    static func refuseOtherTerms(than new: AccessGrant, in identities: AccountIdentities, at now: Int64)
        throws(IdentityFailure)
    {
        guard let old = identities.grant(matching: new), !old.hasExpired(at: now),
            (old.expiresAt, old.requiresSecondFactor, old.approval) != (
                new.expiresAt, new.requiresSecondFactor, new.approval
            )
        else { return }
        throw IdentityFailure(.entityAlreadyExists, "There is already \(old.label), with other terms. Edit that one.")
    }

    func inheritingExpiry(_ new: AccessGrant, from old: AccessGrant) -> AccessGrant {
        var grant = new
        if keepsExpiry { grant.expiresAt = old.expiresAt }
        return grant
    }
}
