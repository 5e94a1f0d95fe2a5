import Keyring
import SeededRandom
import State

@testable import KMS

extension LogGenerator {
    func generateKMS() throws {
        let id = KeyID(account: account, uuidValue: UInt128(random.next()))
        let spec: KeySpec = chance(25) ? pick([.p256, .ed25519, .hmac256]) : .symmetric
        let newKey = KeyRecord(id: id, spec: spec, createdAt: now, policy: "{}")
        try submit(.changeKeys(ChangeKeys(basis: accountRevision(), changes: newKey.withNewMaterial(keyring))))

        guard let key = try pickIfAny(store.kms.keys { $0.id.account == account })?.id else { return }
        let alias = KeyAlias(name: "alias/" + commonName(), key: key, createdAt: now, changedAt: now)
        var grant = KeyGrant(
            key: key, issuer: account, createdAt: now, grantee: commonName(),
            scope: KeyGrant.Scope(
                operations: ["Decrypt"], constraint: maybe(.init(EncryptionContext(tags()), isExact: true))))
        grant.id = commonName()
        try change(key, 90) { _ in [.alias(alias), .grant(grant)] }
        try change(key, 50) { $0.spec == .symmetric ? try $0.rotated(at: now, onDemand: chance(50), keyring) : [] }
        try change(key, 40) { _ in [.removeAlias(alias.name)] }
        try change(key, 40) { _ in [.removeGrant(key, id: grant.id)] }
        try change(key, 30) { record in
            var changed = record
            changed.state = pick([.enabled, .disabled, .pendingDeletion(now.adding(days: 7))])
            return [.key(changed)]
        }
        try change(key, 40) { _ in [.destroy(key)] }
    }

    /// Returns the name of an enabled customer key, or mostly nil for the default key.
    func kmsKeyName() throws -> String? {
        guard chance(30),
            let key = try pickIfAny(store.kms.keys { $0.id.account == account && $0.failure(in: store.scope) == nil })
        else { return nil }
        return try store.kms.aliases(of: account).first { $0.key == key.id }?.name ?? key.id.arn(in: store.scope)
    }

    /// Returns nil for the default key, and for a key that has become unusable.
    func keyMaterial(_ name: String?) throws -> KeyMaterial? {
        do { return try store.kms.material(ofKeyNamed: name, for: account) } catch is KeyFailure { return nil }
    }

    private func change(_ id: KeyID, _ percent: Int, _ changes: (KeyRecord) throws -> [KeyChange]) throws {
        guard chance(percent), let key = try store.kms.key(.key(id)) else { return }
        try submit(.changeKeys(ChangeKeys(basis: key.basis, changes: changes(key.record))))
    }
}
