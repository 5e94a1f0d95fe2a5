import ByteCodec
import KMS
import Keyring
import LMDB
import State

@testable import Secrets
@testable import SecretsSupport

extension LogGenerator {
    func generateSecrets() throws {
        let propose = proposer(of: SecretCommand.self)
        for _ in 0..<20 {
            if let command = secretCommands.mutation().command.value as? SecretCommand {
                try propose(100, encrypted(command))
            }
        }
        // `CommandGenerator` does not read the state, so it seldom meets these commands' conditions, or a replica.
        let secret = try newOrExistingSecret()
        let version = try newVersion(of: secret)
        try propose(80, .putSecretValue(PutSecretValue(secret: secret, version: version)))
        try propose(60, .updateSecretVersionStage(.init(secret: secret, stage: StagingLabel("X"), moveTo: version.id)))
        try propose(60, .recordAccess([AccessMark(secret: secret, version: version.id)], day: now.day))
        try propose(70, .changeSecretKey(keyChange(of: secret)))
        try propose(80, .tagResource(secret, tags()))
        try propose(60, .untagResource(secret, tags().map(\.key)))
        try propose(80, .putResourcePolicy(secret, policy: uniqueName()))
        try propose(60, .deleteResourcePolicy(secret))
        try propose(80, .deleteSecret(secret, .afterWindow(days: 7)))
        try propose(60, .restoreSecret(secret))
        try propose(80, .deleteSecret(existingSecret(), .immediately))
        try propose(50, .purgeDeletedSecret(secret))
        for due in try store.secrets.dueDeletions(by: now, limit: 5) where due.account == account {
            try propose(70, .purgeDeletedSecret(due.reference))
        }
    }

    /// Leaves a version without labels in an account that no generator uses, so that only a migration moves it.
    func createSecretToMigrate() throws {
        account = .nobody
        let secret = try createSecret()
        for _ in 0..<2 { try submit(.putSecretValue(PutSecretValue(secret: secret, version: newVersion(of: secret)))) }
    }

    func arn(of secret: SecretReference) -> SecretARN { store.scope.arn(account: account, secret) }

    func record(of secret: SecretReference) throws -> SecretRecord? {
        try store.secrets.record(at: SecretAddress(key: SecretKey(account: account, name: secret.name)))
    }

    /// Returns any secret of the account, whichever generator created it.
    func existingSecret() throws -> SecretReference {
        let prefix = StateKeys.account(account).array
        let row = pickIfAny(try rowKeys(of: store.tables.secrets).filter { $0.starts(with: prefix) })
        return try store.environment.read { txn in try store.secrets.record(row: row ?? prefix, in: txn) }?.reference
            ?? .of("a")
    }

    func newOrExistingSecret() throws -> SecretReference { try chance(70) ? createSecret() : existingSecret() }

    func createSecret() throws -> SecretReference {
        let secret = SecretReference.of(uniqueName())
        try submit(.createSecret(creation(of: secret)))
        return secret
    }

    func creation(of secret: SecretReference) throws -> CreateSecret {
        let key = try kmsKeyName()
        return CreateSecret(secret: secret, kmsKeyID: key, tags: tags(), version: try newVersion(of: secret, key: key))
    }

    /// Encrypts a value for the next proposal, by default under the secret's own key.
    func newVersion(of secret: SecretReference, id: VersionID? = nil, key: String? = nil) throws -> NewVersion {
        store.secrets.valueCipher.newVersion(
            id ?? VersionID(uniqueName()), (.binary, plaintext()), of: arn(of: secret), at: now,
            under: try keyMaterial(key ?? record(of: secret)?.kmsKeyID), by: maybe(commonName()))
    }

    /// Replaces the placeholder values of `CommandGenerator`, which a key rotation could not decrypt.
    private func encrypted(_ command: SecretCommand) throws -> SecretCommand {
        guard let id = command.newVersion?.id else { return command }
        switch command {
        case .createSecret(var create):
            create.version = try newVersion(of: create.secret, id: id)
            return .createSecret(create)
        case .putSecretValue(var put):
            put.version = try newVersion(of: put.secret, id: id)
            return .putSecretValue(put)
        case .updateSecret(var update):
            update.version = try newVersion(of: update.secret, id: id)
            return .updateSecret(update)
        default: return command
        }
    }

    private func keyChange(of secret: SecretReference) throws -> ChangeSecretKey {
        let key = try kmsKeyName() ?? DefaultKey.alias
        var change = ChangeSecretKey(
            UpdateSecret(secret: secret, kmsKeyID: key, version: maybe(try newVersion(of: secret, key: key))),
            expectedChangedAt: try record(of: secret)?.changedAt)
        let address = SecretAddress(key: SecretKey(account: account, name: secret.name))
        guard case .success(let stored) = try store.secrets.value(at: address, VersionSelector()) else { return change }
        do {
            let value = try store.secrets.valueCipher.rewrapped(
                stored, from: store.kms.material(of: stored.value), to: keyMaterial(key))
            change.rewrappedKeys = [.init(stored.version.versionID, to: value)]
        } catch is KeyFailure {
            // A version whose key is unusable keeps it.
        }
        return change
    }
}
