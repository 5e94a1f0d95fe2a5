import Crypto
package import Keyring
package import State

/// Changes the KMS keys of the mutation's account.
///
/// As with ``ChangeIdentities``, the proposer has already validated the changes, and the rows are written only if the
/// account has not changed since. The account's revision then advances, so decisions that depended on one of its keys
/// are made again.
package struct ChangeKeys: Equatable, Sendable {
    /// The account's revision as the proposer read it.
    package var basis: AuthorizationRevision
    package var changes: [KeyChange]
    /// A hint for the proposing node only. It is not written to the log.
    package var lowDiskExemption: Revocation?

    package init(basis: AuthorizationRevision, changes: [KeyChange], lowDiskExemption: Revocation? = nil) {
        self.basis = basis
        self.changes = changes
        self.lowDiskExemption = lowDiskExemption
    }
}

package enum KeyChange: Equatable, Sendable {
    case key(KeyRecord)
    case material(KeyGeneration, wrapped: [UInt8])
    case alias(KeyAlias)
    case removeAlias(String)
    case grant(KeyGrant)
    case removeGrant(KeyID, id: String)
    /// Removes a key for good, with its material, aliases and grants.
    case destroy(KeyID)
}

extension KeyRecord {
    /// The kind of access that a change to this key can revoke; nil if none.
    package func revocation(by change: KeyChange) -> Revocation? {
        switch change {
        case .key(let newRecord) where state == .enabled && newRecord.state != .enabled: .credential
        // If state, description, schedule and rotations are all unchanged, the call changes the policy or the tags, or
        // is a repeat.
        case .key(let newRecord):
            (newRecord.state, newRecord.description, newRecord.schedule, newRecord.rotations) == (
                state, description, schedule, rotations
            )
                ? .policy : nil
        case .removeGrant: .credential
        // Policies can grant access based on `kms:ResourceAliases`.
        case .removeAlias: .policy
        case .material, .alias, .grant, .destroy: nil
        }
    }

    /// Returns the changes that store the key, with random material for its newest generation.
    package func withNewMaterial(_ keyring: Keyring) throws -> [KeyChange] {
        let wrapped = try keyring.wrapKeyMaterial(
            .random(count: AESGCM.keyByteCount), reference: newestGeneration.reference)
        return [.key(self), .material(newestGeneration, wrapped: wrapped)]
    }

    /// Returns the changes that give the key its next generation.
    package func rotated(at now: Timestamp, onDemand: Bool, _ keyring: Keyring) throws -> [KeyChange] {
        var key = self
        key.rotations.append(Rotation(at: now, isOnDemand: onDemand))
        if !onDemand { key.schedule?.periodStart = now }
        return try key.withNewMaterial(keyring)
    }
}
