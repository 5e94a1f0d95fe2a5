internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Files
internal import FoundationEssentials
internal import KMS
internal import Keyring
internal import Node
internal import Operator
internal import ParameterStore
internal import S3
internal import Seals
internal import Secrets
internal import State
internal import Telemetry

extension SnapshotCommands {
    struct RestoreSecret<Main: Program>: AsyncParsableCommand, NodeFilesCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "restore-secret",
                abstract: "Restore one secret or parameter from a backup into the running cluster.",
                discussion: """
                    The secret keeps its versions, labels and description, and under its own name its old ARN. It gets the original's present, or last, \
                    policy and tags. Its rotation keeps its settings, and is paused. If the command is interrupted, run it again. \
                    A secret or parameter that exists is never changed: give --as to have both. A name under which a Deny, an approval or a key's policy would stop applying is refused. The backup must be of \
                    this cluster; one from before a rotation of the keys takes a seal of its time. Run this as the user who runs the node, or with sudo.

                    Example:
                      conclave operator snapshot restore-secret prod/shop/db --at 10m --data-dir /var/lib/conclave
                      conclave operator snapshot restore-secret prod/shop/db --from conclave.snapshot --data-dir /var/lib/conclave
                    """)
        }

        @Argument(help: "The name of the secret or parameter; ssm:NAME or its ARN, where several have that name.")
        var name: String
        @Option(
            name: .customLong("from"),
            help: ArgumentHelp(SnapshotSource.help + " (default with --at: the node's backup)"))
        var file: String?
        @Option(
            help: ArgumentHelp(
                "Restore it as it was at this time, like 2026-01-31T12:00:00Z, 10m or latest.", valueName: "time"))
        var at: String?
        @Option(name: .customLong("as"), help: "Restore it under this name.")
        var newName: String?
        @Flag(help: "With --as, go on even if somebody who is kept from the original could read the new name.")
        var dropProtection = false
        @Option(help: KeyChoice.help)
        var kmsKey: KeyChoice?
        @OptionGroup var seal: SealOptions
        @OptionGroup var node: LocalNodeOptions
        @OptionGroup(title: S3Options.title) var s3: S3Options

        func validate() throws {
            guard file != nil || at != nil else {
                throw ValidationError("give a time with --at, or a snapshot with --from")
            }
            if dropProtection, newName == nil { throw ValidationError("--drop-protection needs --as") }
            if file == nil, let flag = s3.settingValues.keys.min() {
                throw ValidationError(
                    "--\(flag) needs --from; without that, the node reads its backup by its own settings")
            }
        }

        var readsOperatorFiles: Bool { true }
        var nodeDirectory: DataDirectory? { get throws { try node.directory } }

        func run() async throws {
            var point = try at.map { try RestorePoint($0, option: "--at") }
            let cluster = try RunningCluster(node, seal: seal, schema: Main.schema)
            let present = PresentProtection(cluster: cluster, store: try cluster.currentState(), keyChoice: kmsKey)
            let checkpoint = RestoreCheckpoint.read(at: checkpointPath(in: cluster))
            let partial = try checkpoint?.partialSecret(in: present.store)
            if partial != nil { point = checkpoint?.point ?? point }
            let (store, source) = try await load(at: point, of: cluster)
            let result: RestoreResult
            do {
                if let key = try findSecret(in: store, from: source), let secret = try SavedSecret.load(key, in: store)
                {
                    result = try await restore(secret, at: point, from: store, resuming: partial, present)
                } else {
                    result = try await restore(try findParameter(in: store, from: source), from: store, present)
                }
            } catch let missing as KeyChoice.Missing {
                throw CommandFailure("'\(name)' is not restored: \(missing)")
            } catch let failure as KeyFailure {
                throw CommandFailure(
                    "'\(name)' cannot move to its present KMS key: \(failure); "
                        + "to keep the backup's key, give --kms-key earlier")
            }
            try CommandReport(result, verbatim: ColouredText(result.text)).print(as: node.format)
        }

        /// - Returns: The saved state, and a phrase that names it in errors.
        private func load(at point: RestorePoint?, of cluster: RunningCluster) async throws -> (StateStore, String) {
            let directory = cluster.client.directory.path
            let reserve = NodeData.reserveFreeByteCountDefault
            let source = file.map { SnapshotSource(text: $0, s3: s3) }
            if let source, point == nil {
                let snapshot = try await source.fetch(
                    of: cluster.keyring.clusterID, into: directory, keepingFree: reserve)
                defer { withExtendedLifetime(snapshot) {} }
                let backup = try await openBackup(snapshot, for: cluster.keyring, keyFile: cluster.keyFile)
                await source.warnOfChanges(after: snapshot, backup, schema: Main.schema)
                return (try cluster.scratchStore(from: backup), "'\(snapshot.address)'")
            }
            let point = point ?? .latest
            let start: (catalog: BackupCatalog, name: String, series: BackupSeries)
            if let source {
                start = try await source.findSnapshot(
                    for: point, of: cluster.keyring.clusterID, into: directory, keepingFree: reserve)
            } else if let reader = try NodeBackupReader(of: cluster) {
                start = try await reader.findSnapshot(for: point)
            } else {
                throw CommandFailure("this node has no continuous backup; name a snapshot or a backup with --from")
            }
            let store = try await cluster.replay(start, to: point).store
            let time = if case .time(let time) = point { time.rfc3339 } else { "its end" }
            return (store, "the backup at \(time)")
        }

        private func checkpointPath(in cluster: RunningCluster) -> String {
            RestoreCheckpoint.path(for: [name, file, at, newName], in: cluster.client.directory.path)
        }

        /// Writes the secret. A checkpoint exists for as long as the cluster may have only a part of it.
        ///
        /// - Returns: The number of versions.
        private func write(
            _ restoration: SecretRestoration, at point: RestorePoint?, resuming partial: WholeSecret?,
            to cluster: RunningCluster
        ) throws -> Int {
            let progress = ProgressLine("Writing to the cluster")
            defer { progress.end() }
            let path = checkpointPath(in: cluster)
            let time: Timestamp? = if case .time(let time)? = point { time } else { nil }
            try RestoreCheckpoint(arn: restoration.arn.description, atMilliseconds: time?.millisecondsSince1970)
                .write(to: path)
            let count: Int
            do {
                count = try partial.map(restoration.resume) ?? restoration.run().versionCount
            } catch  where partial == nil && (error is StoreFailure || error is SecretRestoration.MissingKey) {
                try DurableFile.remove(path)
                throw error
            }
            try DurableFile.remove(path)
            return count
        }

        private func restore(
            _ saved: SavedSecret, at point: RestorePoint?, from store: StateStore, resuming partial: WholeSecret?,
            _ present: PresentProtection
        ) async throws -> RestoreResult {
            guard let target = SecretName(newName ?? saved.secret.record.name.rawValue) else {
                throw CommandFailure("'\(newName ?? "")' (--as) cannot be the name of a secret")
            }
            do {
                let existing = try present.store.secrets.wholeSecret(
                    SecretKey(account: saved.secret.arn.account, name: target))
                if existing?.record.deletion != nil { throw StoreFailure.nameScheduledForDeletion }
                if existing != nil, partial == nil { throw StoreFailure.secretAlreadyExists(target) }
                var saved = saved
                let protection = try await present.apply(to: &saved.secret, resuming: partial)
                let policy = saved.secret.policy
                let isRenamed = target != saved.secret.record.name
                if isRenamed { saved.secret.policy = CopiedPolicy(policy, of: saved.secret.arn)?.whole ?? policy }
                let restoration = SecretRestoration(
                    saved, name: target, suffix: partial?.record.suffix, from: store.keyring,
                    to: try present.cluster.writer())
                restoration.replacementKey = protection.key
                if let partial, !restoration.canResume(partial) { throw StoreFailure.secretAlreadyExists(target) }
                if isRenamed, !dropProtection {
                    let secret = saved.secret
                    let materials =
                        secret.record.versions.map { secret.material(of: $0.id) }
                        + (protection.key.map { [$0.material] } ?? [])
                    var item = RenamedItem(
                        arn: secret.arn.description, newARN: restoration.arn.description, tags: secret.protection.tags,
                        keys: materials.map { $0?.keyID }, in: store.scope)
                    (item.type, item.policy, item.newPolicy) = (secret.record.type, policy, secret.policy)
                    try present.cluster.requireSameProtection(of: item, restoredAs: target.rawValue)
                }
                let count = try write(restoration, at: point, resuming: partial, to: present.cluster)
                let lostCount = saved.secret.record.versions.count - count
                var notes = lostCount == 0 ? [] : ["left out \(lostCount) more, whose KMS key is deleted"]
                let freeCount = StateLimits.versionsPerSecretMax - count
                if freeCount < 10 {
                    notes.append("it has room for \(freeCount) more versions until the restored ones are a day old")
                }
                return RestoreResult(
                    name: target.rawValue, arn: restoration.arn.description, versions: count, lost: lostCount,
                    notes: try notes + saved.restoreNotes + present.qualify(protection.notes, from: store))
            } catch let change as SecretRestoration.ConcurrentChange {
                throw CommandFailure(
                    "'\(target.rawValue)' is only partly restored: \(change); "
                        + "use --as to restore it under another name")
            } catch let failure as StoreFailure {
                let alternative = "use --as to restore it under another name"
                let reason =
                    switch failure {
                    case .refusal(SecretFailure.secretAlreadyExists):
                        "exists in the cluster, and stays as it is; \(alternative)"
                    case .nameScheduledForDeletion:
                        "is scheduled for deletion, and still there: RestoreSecret brings it back ('conclave secret restore'); "
                            + alternative
                    default: "cannot be restored: \(failure)"
                    }
                throw CommandFailure("'\(target.rawValue)' \(reason)")
            }
        }

        private func restore(_ saved: WholeParameter, from store: StateStore, _ present: PresentProtection) async throws
            -> RestoreResult
        {
            let target = newName.map { NameSelection($0).name } ?? saved.id.name.path
            guard let id = ParameterID(account: saved.id.account, name: target, in: store.scope)
            else { throw CommandFailure("'\(newName ?? name)' (--as) cannot be the name of a parameter") }
            let reason: String
            do {
                var saved = saved
                let protection = try await present.applyTags(to: &saved)
                let plan = try ParameterRestoration(saved, keysIn: store, at: WallClock.now, keyChoice: kmsKey)
                    .planCreation(as: id, keyOf: protection.last.map { ($0, present.store) })
                if id != saved.id, !dropProtection {
                    let item = RenamedItem(
                        arn: saved.id.arn(in: store.scope), newARN: id.arn(in: store.scope), tags: saved.tags,
                        keys: saved.keyIDs + (kmsKey == .present ? protection.last?.keyIDs.suffix(1) ?? [] : []),
                        in: store.scope)
                    try present.cluster.requireSameProtection(of: item, restoredAs: id.name.displayName)
                }
                let writer = try present.cluster.writer()
                // Under another name it is a new parameter, which an undo must not take for a deleted one.
                let droppedCount = try writer.submit(plan, in: id.account, permit: id == saved.id ? .restoration : nil)
                let count = plan.versionCount - droppedCount
                let lostCount = plan.versionCount + plan.lostVersionCount - count
                let notes = droppedCount > 0 ? ["left out \(droppedCount) more, whose KMS key is deleted"] : []
                return RestoreResult(
                    name: id.name.displayName, arn: id.arn(in: store.scope), versions: count, lost: lostCount,
                    notes: try notes + plan.notes + present.qualify(protection.notes, from: store))
            } catch let refusal as ParameterRestoration.Refusal {
                reason = refusal.description
            } catch StoreFailure.accessChanged {
                reason = "its KMS key is deleted, or was never in this cluster"
            } catch let failure as StoreFailure {
                reason =
                    (failure.parameterRefusalText ?? "\(failure)")
                    + (failure.isParameterNameTaken ? "; use --as to restore it under another name" : "")
            }
            throw CommandFailure("'\(id.name.displayName)' cannot be restored: \(reason)")
        }

        /// Opens the snapshot with the given seal, with one of this node's seals, or else with the cluster's current
        /// keys.
        private func openBackup(_ snapshot: LocalSnapshot, for keyring: Keyring, keyFile: String) async throws -> Backup
        {
            let path = snapshot.path
            let sealedKeyrings = try Backup.keyrings(path: path)
            if let otherClusterID = sealedKeyrings.map(\.clusterID).first(where: { $0 != keyring.clusterID }) {
                throw CommandFailure(
                    "'\(snapshot.address)' is of cluster \(otherClusterID), and this one is \(keyring.clusterID); restore it as a cluster of its own, "
                        + "and copy the secret from there")
            }
            if seal.isKeyFileOverridden {
                return try Backup(path: path, seal: try await seal.key(for: sealedKeyrings, keyFile: keyFile))
            }
            let key = await SealKeyProvider(keyFile: keyFile, clusterID: keyring.clusterID).key(
                among: keyring.seals, opening: sealedKeyrings)
            return try Backup(path: path, seal: key, fallback: keyring)
        }

        private func findSecret(in store: StateStore, from source: String) throws -> SecretKey? {
            guard !NameSelection(name).isForParameters else { return nil }
            let matches: [WholeSecret]
            switch SecretIdentifier(name, in: store.scope) {
            case .name(let name): matches = try store.secrets.wholeSecrets(named: name)
            case .arn(let arn):
                matches = try [store.secrets.wholeSecret(SecretKey(account: arn.account, name: arn.name))].compactMap {
                    $0
                }
                .filter { $0.arn == arn }
            case .partialARN(let account, let name):
                matches = try [store.secrets.wholeSecret(SecretKey(account: account, name: name))].compactMap { $0 }
            case .elsewhere, .invalid: matches = []
            }
            try requireOneAccount(matches.map(\.arn.description), kind: "secret", in: source)
            return matches.first?.record.key
        }

        private func findParameter(in store: StateStore, from source: String) throws -> WholeParameter {
            let selection = NameSelection(name)
            let name = selection.name
            let path = ARN(name)?.resource(after: "parameter/").map { "/" + $0 }
            let matches = try store.accounts()
                .compactMap { ParameterID(account: $0, name: path ?? name, in: store.scope) }
                .filter { path == nil || $0.arn(in: store.scope) == name }
                .compactMap { try store.parameters.wholeParameter($0) }
            try requireOneAccount(matches.map { $0.id.arn(in: store.scope) }, kind: "parameter", in: source)
            guard let parameter = matches.first else {
                throw CommandFailure(
                    selection.isForParameters
                        ? "\(source) has no parameter '\(name)'"
                        : "\(source) has no secret '\(name)', and no parameter of that name")
            }
            return parameter
        }

        private func requireOneAccount(_ arns: [String], kind: String, in source: String) throws(CommandFailure) {
            guard arns.count > 1 else { return }
            throw CommandFailure(
                "\(source) has a \(kind) '\(name)' in \(arns.count) accounts; give the ARN of one: "
                    + arns.joined(separator: ", "))
        }
    }
}

private struct RestoreResult: Encodable {
    private enum CodingKeys: CodingKey { case arn, versions, lost, notes }

    let name: String
    let arn: String
    let versions: Int
    /// The number of versions that were left out; nil if there are none.
    let lost: Int?
    let notes: [String]?

    init(name: String, arn: String, versions: Int, lost: Int, notes: [String]) {
        self.name = name
        self.arn = arn
        self.versions = versions
        self.lost = lost == 0 ? nil : lost
        self.notes = notes.isEmpty ? nil : notes
    }

    var text: String {
        "Restored '\(name)' with \(versions.counted("version")): \(arn)\n"
            + (notes ?? []).map { $0.prefix(1).uppercased() + $0.dropFirst() + ".\n" }.joined()
    }
}
