internal import AWSClient
internal import CommandLine
internal import Crypto
internal import KMS
internal import Keyring
internal import Node
internal import Secrets
internal import State
internal import Telemetry

/// Writes one secret from a snapshot into the running cluster, using the same commands as the API's writes.
///
/// The values are re-encrypted here for their destination. They do not fit into one log entry, so a restore that fails
/// midway is rolled back.
struct SecretRestoration {
    let secret: WholeSecret
    let name: SecretName
    /// The snapshot's keys. The cluster may have rotated its keys since.
    let snapshotKeyring: Keyring
    let keyring: Keyring
    /// The feature level of the running cluster.
    let level: FeatureLevel
    let propose: (Mutation) throws -> Outcome

    private var account: AccountID { secret.record.account }
    /// Keeps the old ARN suffix if the name is unchanged, because policies and configurations may refer to the secret
    /// by ARN.
    private let secretReference: SecretReference

    init(
        secret: WholeSecret, name: SecretName, from snapshotKeyring: Keyring, keyring: Keyring, level: FeatureLevel,
        propose: @escaping (Mutation) throws -> Outcome
    ) {
        self.secret = secret
        self.name = name
        self.snapshotKeyring = snapshotKeyring
        self.keyring = keyring
        self.level = level
        self.propose = propose
        secretReference = SecretReference(
            name: name, suffix: name == secret.record.name ? secret.record.suffix : .random())
    }

    func run() throws -> (arn: SecretARN, versionCount: Int) {
        let record = secret.record
        try submit(
            .createSecret(
                CreateSecret(
                    secret: secretReference, description: record.description, tags: record.tags ?? [], type: record.type
                )))
        do {
            if let policy = secret.policy { try submit(.putResourcePolicy(secretReference, policy: policy)) }
            let versions = try usableVersions()
            try write(versions)
            return (arn, versions.count)
        } catch {
            do { try submit(.deleteSecret(secretReference, .immediately)) } catch let rollbackError {
                throw CommandFailure(
                    description:
                        "'\(name.rawValue)' was only partly restored: \(error); the rollback failed too: \(rollbackError). Delete it, then try again"
                )
            }
            throw error
        }
    }

    private var arn: SecretARN {
        SecretARN(
            partition: secret.arn.partition, region: secret.arn.region, account: account, name: secretReference.name,
            suffix: secretReference.suffix)
    }

    private struct Version {
        let id: VersionID
        let labels: [StagingLabel]
        let value: (kind: ValueKind, bytes: SecretBytes)
        /// The ARN of its KMS key; empty for the default key.
        let kmsKeyARN: String
        let author: String?
    }

    /// Returns the versions to restore, omitting those whose KMS key is deleted, since they would stay unreadable.
    private func usableVersions() throws -> [Version] {
        let scope = ARNScope(partition: arn.partition, region: arn.region)
        var versions: [Version] = []
        try secret.forEachPlaintext(with: snapshotKeyring) { version, bytes in
            let key = secret.material(of: version.id).flatMap { KeyGeneration(reference: $0.reference) }?.key.arn(
                in: scope)
            versions.append(
                Version(
                    id: version.id, labels: version.labels, value: (version.kind, bytes), kmsKeyARN: key ?? "",
                    author: version.author))
        }
        for key in Set(versions.map(\.kmsKeyARN)) where !key.isEmpty {
            do { try setKMSKey(key: key) } catch is MissingKey { versions.removeAll { $0.kmsKeyARN == key } }
        }
        if let current = secret.record.version(labelled: .current), !versions.contains(where: { $0.id == current.id }) {
            throw CommandFailure(
                description: "'\(name.rawValue)' cannot be restored: the KMS key of its current version is deleted")
        }
        return versions
    }

    /// Writes each version under its original key, and finally sets the secret's own key.
    private func write(_ versions: [Version]) throws {
        let plan = VersionPlan(versions.map { $0.labels.map(\.rawValue) })
        let needsKeys = secret.record.hasOwnKey || versions.contains { !$0.kmsKeyARN.isEmpty }
        if !needsKeys, let name = secret.record.kmsKeyID {
            try submit(.updateSecret(UpdateSecret(secret: secretReference, kmsKeyID: name)))
        }
        let cipher = ValueCipher(keyring) { [level] in level }
        for write in plan.writes {
            let savedVersion = versions[write.index]
            let now = WallClock.now
            if needsKeys { try setKMSKey(key: savedVersion.kmsKeyARN) }
            let version = cipher.newVersion(
                savedVersion.id, savedVersion.value, of: arn, at: now, under: secret.material(of: savedVersion.id),
                by: savedVersion.author)
            try submit(
                .putSecretValue(
                    PutSecretValue(
                        secret: secretReference, version: version, stages: write.labels.map { StagingLabel($0) })),
                at: now)
        }
        if needsKeys { try setKMSKey(key: secret.record.kmsKeyID ?? "") }
        if let removeFromIndex = plan.removePreviousFrom {
            let label = StagingLabel(VersionPlan.previousLabel)
            let id = versions[removeFromIndex].id
            let moveToID = plan.restorePreviousTo.map { versions[$0].id }
            try submit(
                .updateSecretVersionStage(
                    UpdateSecretVersionStage(secret: secretReference, stage: label, moveTo: moveToID, removeFrom: id)))
        }
    }

    private struct MissingKey: Error, CustomStringConvertible {
        let name: String

        var description: String {
            "the secret names the KMS key \(name), which the cluster does not have any more; if it is an alias, make it again"
        }
    }

    private func setKMSKey(key: String) throws {
        try submit(.changeSecretKey(ChangeSecretKey(UpdateSecret(secret: secretReference, kmsKeyID: key))))
    }

    private func submit(_ command: Command, at time: Timestamp = WallClock.now) throws {
        // Send the oldest level; the node replaces it with the real one. The node may run the previous release, which
        // cannot decode a level newer than its own.
        let mutation = Mutation(
            account: account, at: time, keyTerm: keyring.currentTerm, level: .v0_1, command: command)
        let outcome = try propose(mutation)
        guard case .failed(let failure) = outcome else { return }
        if failure == .accessChanged, case .changeSecretKey(let change)? = command.value as? SecretCommand {
            throw MissingKey(name: change.update.kmsKeyID ?? "")
        }
        let reason =
            switch failure {
            case .refusal(SecretFailure.secretAlreadyExists):
                "exists in the cluster, and stays as it is; to have the snapshot's beside it, give that another name with --as"
            case .nameScheduledForDeletion:
                "is scheduled for deletion, and still there: RestoreSecret brings it back ('aws secretsmanager restore-secret'); to have the snapshot's "
                    + "beside it, give that another name with --as"
            default: "cannot be restored: \(failure)"
            }
        throw CommandFailure(description: "'\(name.rawValue)' \(reason)")
    }
}
