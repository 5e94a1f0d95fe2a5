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
/// tags, KMS key and policy before its first value, and a restore that fails midway is rolled back.
final class SecretRestoration {
    let secret: WholeSecret
    /// Restored as disabled.
    let rotation: RotationSettings?
    /// The keys of the saved values. The cluster may have rotated its keys since.
    let snapshotKeyring: Keyring
    /// Re-encrypts the labelled versions, if the secret got another key after they were saved.
    var replacementKey: ReplacementKey?
    var omittedVersions: Set<VersionID> = []
    /// Whether the secret currently names the key of an old version instead of its own.
    private var hasTemporaryKey = false
    /// Whether a client set a policy before the restore could.
    private var hasClientPolicy = false
    private let writes: ConditionalSecretWriter
    private var secretReference: SecretReference { writes.secret }

    struct ReplacementKey {
        /// Nil for the default key.
        let material: KeyMaterial?
    }

    /// - Parameter suffix: That of the partly restored secret, to resume a restore under another name.
    init(
        _ saved: SavedSecret, name: SecretName, suffix: ARNSuffix? = nil, from snapshotKeyring: Keyring,
        to writer: RestoreWriter
    ) {
        secret = saved.secret
        rotation = saved.rotation?.settings
        self.snapshotKeyring = snapshotKeyring
        // Keeps the old ARN suffix if the name is unchanged, because policies and configurations may refer to the
        // secret by ARN.
        let suffix = name == secret.record.name ? secret.record.suffix : suffix ?? .random()
        writes = ConditionalSecretWriter(
            to: SecretReference(name: name, suffix: suffix), in: secret.record.account, writer)
    }

    /// - Throws: `StoreFailure` if the cluster refuses a write and nothing is left behind; otherwise
    ///   ``ConcurrentChange`` or ``PartialRestore``.
    func run() throws -> (arn: SecretARN, versionCount: Int) {
        let record = secret.record
        try writes.submit(
            .createSecret(
                CreateSecret(
                    secret: secretReference, description: record.description,
                    kmsKeyID: record.hasOwnKey ? record.kmsKeyID : nil, tags: record.tags ?? [], type: record.type
                )))
        do {
            if let policy = secret.policy { try putInitialPolicy(policy) }
            return (arn, try complete(nil))
        } catch {
            do { try writes.submit(.deleteSecret(secretReference, .immediately)) } catch StoreFailure.accessChanged {
                throw ConcurrentChange(hasClientPolicy: hasClientPolicy)
            } catch StoreFailure.refusal(SecretFailure.secretNotFound) {
                throw error
            } catch let rollbackError {
                throw PartialRestore(name: secretReference.name, cause: error, rollbackError: rollbackError)
            }
            throw error
        }
    }

    /// Finishes a restore that was interrupted.
    ///
    /// - Returns: The number of versions.
    @discardableResult
    func resume(_ partial: WholeSecret) throws -> Int {
        writes.changedAt = partial.record.changedAt
        do {
            if partial.record.versions.isEmpty, partial.policy == nil, let policy = secret.policy {
                try putInitialPolicy(policy)
            }
            return try complete(partial.record)
        } catch StoreFailure.accessChanged {
            throw ConcurrentChange(hasClientPolicy: hasClientPolicy)
        }
    }

    /// Gives the restored secret a new current value.
    func addVersion(_ id: VersionID, _ value: (kind: ValueKind, bytes: SecretBytes), under material: KeyMaterial?)
        throws
    {
        let now = WallClock.now
        var update = UpdateSecret(secret: secretReference)
        update.version = writes.writer.cipher.newVersion(
            id, value, of: arn, at: now, under: material, by: SecretVersion.undoAuthor)
        try writes.submit(.updateSecret(update), at: now)
    }

    /// False if a client has given the partly restored secret another version or KMS key, or is deleting it.
    func canResume(_ partial: WholeSecret) -> Bool {
        let scope = ARNScope(partition: arn.partition, region: arn.region)
        let materials =
            secret.record.versions.map { secret.material(of: $0.id) } + (replacementKey.map { [$0.material] } ?? [])
        let keys = materials.map { $0?.keyID?.arn(in: scope) } + [secret.protection.kmsKeyID]
        return partial.arn == arn && partial.record.deletion == nil && keys.contains(partial.protection.kmsKeyID)
            && partial.record.versions.allSatisfy { secret.record.version($0.id) != nil }
    }

    /// A client changed the secret before it was complete. The secret stays, since it holds that client's write.
    struct ConcurrentChange: Error, CustomStringConvertible {
        let hasClientPolicy: Bool

        var description: String {
            "a client changed it while it was restored, so it may lack versions"
                + (hasClientPolicy ? "; it keeps the policy that the client set" : "")
        }
    }

    struct PartialRestore: Error, CustomStringConvertible {
        let name: SecretName
        let cause: any Error
        let rollbackError: any Error

        var description: String {
            "'\(name.rawValue)' was only partly restored: \(cause); the rollback failed too: \(rollbackError). To finish it, run the command again"
        }
    }

    /// - Returns: The number of versions.
    private func complete(_ partial: SecretRecord?) throws -> Int {
        if partial?.versions.isEmpty != false, let rotation {
            // Stores the rotation's settings without starting a rotation or its test, then disables it.
            try writes.submit(
                .rotation(secretReference, .rotate(function: rotation.function, rotation.rules, .later(copy: nil))))
            if let login = rotation.boundLogin {
                try writes.submit(.rotation(secretReference, .bindLogin(login, function: rotation.function)))
            }
            if let ending = rotation.ending, ending.isOwed {
                let request = LoginEnding.Request(
                    oldLogin: ending.oldLogin == .pending ? .pending : nil, leavers: ending.leavers)
                try writes.submit(
                    .rotation(secretReference, .rotate(function: rotation.function, nil, .ending(request))))
            }
            try writes.submit(.rotation(secretReference, .cancel))
        }
        do {
            let versions = try usableVersions()
            try write(versions, after: partial)
            return versions.count
        } catch StoreFailure.accessChanged where hasTemporaryKey {
            // A client has changed the secret, so no rollback is possible. Later values must use the secret's own key.
            try writes.submitUnconditionally(keyChange(to: secret.record.kmsKeyID ?? ""))
            throw StoreFailure.accessChanged
        }
    }

    /// Sets the policy even if a client has written to the secret since its creation, and only then reports that
    /// conflict. The cluster refuses to replace a policy that the client has set.
    private func putInitialPolicy(_ policy: String) throws {
        let command = Command.putResourcePolicy(secretReference, policy: policy)
        do { try writes.submit(command) } catch StoreFailure.accessChanged {
            do { try writes.submitUnconditionally(command) } catch StoreFailure.accessChanged { hasClientPolicy = true }
            throw StoreFailure.accessChanged
        }
    }

    var arn: SecretARN {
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
            guard !omittedVersions.contains(version.id) else { return }
            let material =
                if let replacementKey, version.isLabelled { replacementKey.material } else {
                    secret.material(of: version.id)
                }
            let key = material?.keyID?.arn(in: scope)
            versions.append(
                Version(
                    id: version.id, labels: version.labels, value: (version.kind, bytes), material: material,
                    kmsKeyARN: key ?? "",
                    author: version.author))
        }
        for key in Set(versions.map(\.kmsKeyARN)) where !key.isEmpty {
            do { try setTemporaryKey(key) } catch is MissingKey { versions.removeAll { $0.kmsKeyARN == key } }
        }
        if let current = secret.record.version(labelled: .current), !versions.contains(where: { $0.id == current.id }) {
            throw MissingKey(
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
            if needsKeys { try setTemporaryKey(savedVersion.kmsKeyARN) }
            let version = writes.writer.cipher.newVersion(
                savedVersion.id, savedVersion.value, of: arn, at: now, under: savedVersion.material,
                by: savedVersion.author)
            try writes.submit(
                .putSecretValue(
                    PutSecretValue(
                        secret: secretReference, version: version, stages: write.labels.map { StagingLabel($0) })),
                at: now)
        }
        if needsKeys { try setKMSKey(secret.record.kmsKeyID ?? "") }
        hasTemporaryKey = false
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
        let description: String
    }

    private func setTemporaryKey(_ key: String) throws {
        try setKMSKey(key)
        hasTemporaryKey = key != secret.record.kmsKeyID ?? ""
    }

    private func setKMSKey(_ key: String) throws {
        do { try writes.submit(keyChange(to: key)) } catch StoreFailure.accessChanged where !key.isEmpty {
            // The cluster gives the same refusal for a missing key and for a conflict.
            try writes.requireUnchanged()
            throw MissingKey(
                description:
                    "the secret names the KMS key \(key), which the cluster does not have any more; if it is an alias, make it again"
            )
        }
    }

    private func keyChange(to key: String) -> Command {
        .changeSecretKey(ChangeSecretKey(UpdateSecret(secret: secretReference, kmsKeyID: key)))
    }
}
