package import Crypto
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
    /// A private key in PEM, or an HMAC key. Since ``FeatureLevel/v0_12``.
    case signingMaterial(KeyID, wrapped: [UInt8])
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
        case .material, .signingMaterial, .alias, .grant, .destroy: nil
        }
    }

    /// Returns the changes that store the key, with new material.
    ///
    /// - Parameter material: The result of ``KeySpec/generateMaterial()``. Nil generates it now.
    package func withNewMaterial(_ keyring: Keyring, _ material: SecretBytes? = nil) throws -> [KeyChange] {
        let material = try material ?? spec.generateMaterial()
        guard spec == .symmetric else {
            let wrapped = try keyring.wrapKeyMaterial(material, reference: id.signingReference)
            return [.key(self), .signingMaterial(id, wrapped: wrapped)]
        }
        let wrapped = try keyring.wrapKeyMaterial(material, reference: newestGeneration.reference)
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
