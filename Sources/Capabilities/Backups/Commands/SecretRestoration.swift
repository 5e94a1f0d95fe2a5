internal import AWSClient
internal import CommandLine
internal import Crypto
internal import KMS
internal import Keyring
internal import Node
internal import Rotation
internal import Secrets
internal import State
internal import Telemetry

/// Creates a saved secret in the running cluster, using the same commands as the API's writes.
///
/// The values are re-encrypted here for their destination. They do not fit into one log entry, so the secret gets its
/// tags and policy before its first value, and a restore that fails midway is rolled back.
struct SecretRestoration {
    let secret: WholeSecret
    /// Restored as disabled.
    let rotation: RotationSettings?
    /// The keys of the saved values. The cluster may have rotated its keys since.
    let snapshotKeyring: Keyring
    /// Re-encrypts the labelled versions, if the secret got another key after they were saved.
    var laterKey: LaterKey?
    private let writes: SecretWrites
    private var secretReference: SecretReference { writes.secret }

    struct LaterKey {
        /// Nil for the default key.
        let material: KeyMaterial?
    }

    init(_ saved: SavedSecret, name: SecretName, from snapshotKeyring: Keyring, to writer: RestoreWriter) {
        secret = saved.secret
        rotation = saved.rotation?.settings
        self.snapshotKeyring = snapshotKeyring
        // Keeps the old ARN suffix if the name is unchanged, because policies and configurations may refer to the
        // secret by ARN.
        let suffix = name == secret.record.name ? secret.record.suffix : .random()
        writes = SecretWrites(to: SecretReference(name: name, suffix: suffix), in: secret.record.account, writer)
    }

    /// - Throws: `StoreFailure` if the cluster refuses a write.
    func run() throws -> (arn: SecretARN, versionCount: Int) {
        let record = secret.record
        try writes.submit(
            .createSecret(
                CreateSecret(
                    secret: secretReference, description: record.description, tags: record.tags ?? [], type: record.type
                )))
        do {
            return (arn, try complete(nil))
        } catch {
            do { try writes.submit(.deleteSecret(secretReference, .immediately)) } catch let rollbackError {
                throw PartialRestore(name: secretReference.name, cause: error, rollbackError: rollbackError)
            }
            throw error
        }
    }

    /// Finishes a restore that was interrupted.
    func resume(_ partial: SecretRecord) throws {
        writes.changedAt = partial.changedAt
        _ = try complete(partial)
    }

    struct PartialRestore: Error, CustomStringConvertible {
        let name: SecretName
        let cause: any Error
        let rollbackError: any Error

        var description: String {
            "'\(name.rawValue)' was only partly restored: \(cause); the rollback failed too: \(rollbackError). Delete it, then try again"
        }
    }

    /// - Returns: The number of versions.
    private func complete(_ partial: SecretRecord?) throws -> Int {
        if partial?.versions.isEmpty != false {
            if let policy = secret.policy { try putPolicy(policy) }
            if let rotation {
                // Without a copy of a value, no test starts, and the first window is still ahead.
                try writes.submit(
                    .rotation(secretReference, .rotate(function: rotation.function, rotation.rules, .later(copy: nil))))
                try writes.submit(.rotation(secretReference, .cancel))
            }
        }
        let versions = try usableVersions()
        try write(versions, after: partial)
        return versions.count
    }

    /// Sets the policy even if a client has changed the new secret, and only then reports that conflict.
    private func putPolicy(_ policy: String) throws {
        let command = Command.putResourcePolicy(secretReference, policy: policy)
        do { try writes.submit(command) } catch StoreFailure.accessChanged {
            try writes.writer.submit(command, in: arn.account, permit: .restoration)
            throw StoreFailure.accessChanged
        }
    }

    private var arn: SecretARN {
        SecretARN(
            partition: secret.arn.partition, region: secret.arn.region, account: secret.arn.account,
            name: secretReference.name,
            suffix: secretReference.suffix)
    }

    private struct Version {
        let id: VersionID
        let labels: [StagingLabel]
        let value: (kind: ValueKind, bytes: SecretBytes)
        let material: KeyMaterial?
        /// The ARN of its KMS key; empty for the default key.
        let kmsKeyARN: String
        let author: String?
    }

    /// Returns the versions to restore, omitting those whose KMS key is deleted, since they would stay unreadable.
    private func usableVersions() throws -> [Version] {
        let scope = ARNScope(partition: arn.partition, region: arn.region)
        var versions: [Version] = []
        try secret.forEachPlaintext(with: snapshotKeyring) { version, bytes in
            let material =
                if let laterKey, version.isLabelled { laterKey.material } else { secret.material(of: version.id) }
            let key = material.flatMap { KeyGeneration(reference: $0.reference) }?.key.arn(in: scope)
            versions.append(
                Version(
                    id: version.id, labels: version.labels, value: (version.kind, bytes), material: material,
                    kmsKeyARN: key ?? "",
                    author: version.author))
        }
        for key in Set(versions.map(\.kmsKeyARN)) where !key.isEmpty {
            do { try setKMSKey(key: key) } catch is MissingKey { versions.removeAll { $0.kmsKeyARN == key } }
        }
        if let current = secret.record.version(labelled: .current), !versions.contains(where: { $0.id == current.id }) {
            throw CommandFailure(
                description: "'\(arn.name.rawValue)' cannot be restored: the KMS key of its current version is deleted")
        }
        return versions
    }

    /// Writes each version under its original key, and finally sets the secret's own key.
    private func write(_ versions: [Version], after partial: SecretRecord?) throws {
        let plan = VersionPlan(versions.map { $0.labels.map(\.rawValue) })
        let needsKeys = secret.record.hasOwnKey || versions.contains { !$0.kmsKeyARN.isEmpty }
        if !needsKeys, let name = secret.record.kmsKeyID {
            try writes.submit(.updateSecret(UpdateSecret(secret: secretReference, kmsKeyID: name)))
        }
        let remainingWrites = plan.writes.filter { partial?.version(versions[$0.index].id) == nil }
        for write in remainingWrites {
            let savedVersion = versions[write.index]
            let now = WallClock.now
            if needsKeys { try setKMSKey(key: savedVersion.kmsKeyARN) }
            let version = writes.writer.cipher.newVersion(
                savedVersion.id, savedVersion.value, of: arn, at: now, under: savedVersion.material,
                by: savedVersion.author)
            try writes.submit(
                .putSecretValue(
                    PutSecretValue(
                        secret: secretReference, version: version, stages: write.labels.map { StagingLabel($0) })),
                at: now)
        }
        if needsKeys { try setKMSKey(key: secret.record.kmsKeyID ?? "") }
        if let removeFromIndex = plan.removePreviousFrom {
            let label = StagingLabel(VersionPlan.previousLabel)
            let id = versions[removeFromIndex].id
            guard !remainingWrites.isEmpty || partial?.version(labelled: label)?.id == id else { return }
            let moveToID = plan.restorePreviousTo.map { versions[$0].id }
            try writes.submit(
                .updateSecretVersionStage(
                    UpdateSecretVersionStage(secret: secretReference, stage: label, moveTo: moveToID, removeFrom: id)))
        }
    }

    struct MissingKey: Error, CustomStringConvertible {
        let name: String

        var description: String {
            "the secret names the KMS key \(name), which the cluster does not have any more; if it is an alias, make it again"
        }
    }

    private func setKMSKey(key: String) throws {
        do {
            try writes.submit(.changeSecretKey(ChangeSecretKey(UpdateSecret(secret: secretReference, kmsKeyID: key))))
        } catch StoreFailure.accessChanged where !key.isEmpty {
            throw MissingKey(name: key)
        }
    }
}
