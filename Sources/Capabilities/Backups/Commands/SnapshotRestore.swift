internal import ArgumentParser
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import S3
internal import Seals
internal import Secrets
internal import State
internal import Telemetry

internal import struct Raft.NodeID

extension SnapshotCommands {
    /// Creates the first node of a cluster that continues from a snapshot.
    ///
    /// Restored: every secret with its versions, labels, tags and policies, the accounts and access keys, and the
    /// cluster's ID, keys and CA. The ID and keys must be kept, since every ciphertext names the ID and needs the keys.
    /// The CA is kept so that clients can continue to use the certificate that they trust.
    ///
    /// Not restored: the nodes. They are marked as removed in the registry, their IDs and keys are refused permanently,
    /// and join tokens are dropped. The node created here has a new ID, key and certificate, so a member of the old
    /// cluster that is still running cannot authenticate to the new one. Sessions are not restored either: each cluster
    /// refuses the other's. Rotations and paired regions are paused.
    struct Restore<Main: Program>: AsyncParsableCommand, NodeFilesCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "restore",
                abstract: "Make the first node of a new cluster from a backup, on any machine.",
                discussion: """
                    From a directory or a prefix, or with --at, the changes that a schedule has shipped are replayed onto its snapshot. Secrets, access keys and the certificate \
                    authority are as they were then; what changed later is lost, and what was deleted later is back. With a time, the command lists the \
                    access keys, rights and rotations that it has undone. Nodes of the old cluster do \
                    not belong to the new one: let new ones join. The new node goes on with the seal that has opened the backup, and with those \
                    that all nodes shared; in the package's directory, without --data-dir, it gets this machine's seal key. Sessions of the old cluster do not work in the new one. It is a copy until you run 'conclave \
                    operator resume'. With --salvage, <file> may also be the data directory of a stopped node. A salvage says if the backup is newer.
                    Example:
                      conclave operator snapshot restore s3://backups/conclave/ --at latest --s3-credentials-file credentials --data-dir /var/lib/conclave
                      conclave operator snapshot restore /mnt/backups/ --at 2026-01-31T12:00:00Z --seal-key-file seal.key --data-dir /var/lib/conclave
                      conclave operator snapshot restore conclave.snapshot --seal-key-file seal.key --data-dir /var/lib/conclave
                    """)
        }

        @OptionGroup var arguments: SnapshotArguments
        @Option(
            help:
                "Directory for everything the node stores; it is created, or empty but for the seal key. (or CONCLAVE_DATA_DIR; default: the package's)"
        )
        var dataDir: String?
        @Option(
            name: .customLong("at"),
            help: ArgumentHelp(
                "The moment to restore: latest, a time like 2026-01-31T12:00:00Z, or a duration like 10m before now. "
                    + "(default: latest, or for one snapshot that snapshot alone)", valueName: "time"))
        var moment: String?

        @Flag(
            name: .customLong("salvage"),
            help:
                "Keep what is readable of a damaged snapshot, or of a stopped node's data directory given in its place, and list what is lost."
        )
        var isSalvage = false

        /// Set by `conclave setup`, which takes the next steps itself.
        @Flag(name: .customLong("setup-step"), help: .private)
        var isSetupStep = false

        @OptionGroup(title: BackupFlags.comparisonTitle) var backup: BackupFlags
        @OptionGroup var seal: SealOptions
        @OptionGroup var firstNode: FirstNodeOptions

        var readsOperatorFiles: Bool { true }
        var nodeDirectory: DataDirectory? { get throws { try DataDirectory(flag: dataDir) } }

        func run() async throws {
            var point = try moment.map { try RestorePoint($0, option: "--at") }
            guard point == nil || !isSalvage else {
                throw CommandFailure("--salvage reads one file, and cannot be combined with --at")
            }
            guard isSalvage || backup.settingValues.isEmpty else {
                throw CommandFailure(
                    "--snapshot-directory and --snapshot-url only name the backup that --salvage compares with; "
                        + "for the new node's backups, give them to 'conclave serve'")
            }
            let directory = try DataDirectory(flag: dataDir)
            // A data directory that is being salvaged may contain its own seal key.
            let sourceDirectory = DataDirectory(path: arguments.file)
            let isKeyInSource =
                sourceDirectory.hasNode && access(directory.defaultSealKeyFile, F_OK) != 0
                && access(sourceDirectory.defaultSealKeyFile, F_OK) == 0
            let sealPath = try (isKeyInSource ? sourceDirectory : directory).sealKeyFile(flag: seal.sealKeyFile)
            let node = try firstNode.parse()
            // The package's service starts with this machine's key, whichever seal opens the backup.
            let serviceKeyPath = directory.isPackageDefault ? directory.packagedSealKeyFile : nil
            let serviceKey = try serviceKeyPath.map { try SealKey(keyFile: $0) }
            // Never overwrite existing files: they may be more valuable than the snapshot.
            if let existingEntry = directory.entryNames(excluding: sealPath).min() {
                let isLeftover =
                    !directory.hasNode && directory.entryNames(excluding: sealPath).isSuperset(of: ["lock", "state"])
                throw CommandFailure(
                    "'\(directory.path)' is not empty (it has '\(existingEntry)'); restore into a new directory"
                        + (isLeftover
                            ? ", or, if an interrupted restore left this one, delete all but its seal key" : ""))
            }
            if point == nil, !isSalvage, try await arguments.source.isBackupWithChanges() { point = .latest }
            let source =
                if let point {
                    try await RestoreSource(
                        arguments, at: point, seal, sealKeyFile: sealPath, beside: directory.path, Main.schema)
                } else {
                    try await RestoreSource(
                        arguments, isSalvage: isSalvage, seal, sealKeyFile: sealPath, beside: directory.path,
                        Main.schema)
                }
            await source.warnOfLaterChanges(in: arguments.source, schema: Main.schema)
            let directorySetup = try NodeDirectorySetup(in: directory, sealKeyFile: sealPath)
            var restored: RestoreResult
            let store: StateStore
            let regions: [String]
            do {
                (restored, store) = try await restore(
                    source, as: node, to: directory, sealKeyFile: sealPath, undo: directorySetup.undo)
                regions = try store.pairedClusters().map(\.name)
                // The keyring file marks a directory as a node's, so it is written last.
                if let serviceKey {
                    try source.keyring.write(to: directory.keyringFile, restoredUnder: serviceKey)
                } else {
                    try source.keyring.write(
                        to: directory.keyringFile, restoredWith: source.sealKey,
                        isInitialSeal: !seal.isKeyFileOverridden)
                }
            } catch {
                directorySetup.undo()
                guard let damage = error as? StateDamage else { throw error }
                let remedy =
                    isSalvage
                    ? "restore a snapshot instead" : "use another snapshot, or restore this one with --salvage"
                throw CommandFailure("'\(arguments.file)' holds a damaged state: \(damage.cause); \(remedy)")
            }
            if let serviceKeyPath, seal.isKeyFileOverridden, !isSetupStep {
                FileHandles.printToStandardError(
                    "The key file \(serviceKeyPath) opens this node. To replace it with another seal, see docs/run/seals.md."
                )
            }
            let isText = arguments.format == .text
            if isText { FileHandles.print(source.report.map { restored.text(from: $0) } ?? restored.salvageText) }
            // The node's directory is complete by now, so nothing that happens here can lose the restore.
            restored.undone = await source.laterChanges?.undoneChanges(
                of: store, at: restored.index, scratchDirectory: directory.path,
                itemsMax: isText ? UndoneChanges.textItemsMax : .max)
            let advice =
                isSetupStep
                ? pausedText(regions)
                : nextSteps(
                    after: restored, as: node, in: directory, keyFile: serviceKeyPath ?? sealPath,
                    pausedRegions: regions)
            try CommandReport(
                restored, verbatim: ColouredText((restored.undone?.text ?? "") + advice),
                warnings: [restored.undone?.warning].compactMap(\.self)
            ).print(as: arguments.format)
        }

        private func pausedText(_ regions: [String]) -> String {
            guard !regions.isEmpty else { return "" }
            let names = regions.joined(separator: ", ")
            return "Replicas in other regions (\(names)) get nothing from this cluster until it is resumed.\n"
        }

        /// Scripts take the commands from the ends of the lines.
        private func nextSteps(
            after restored: RestoreResult, as node: FirstNode, in directory: DataDirectory, keyFile: String,
            pausedRegions: [String]
        ) -> String {
            let target = "--data-dir DIRECTORY"
            let startCommand = directory.startCommand(
                sealKeyFile: keyFile, api: node.apiAddress, peers: node.peerAddress)
            let startsAsService = keyFile == directory.packagedSealKeyFile
            let lines: [String?] = [
                "This is node \(restored.node), and the only one. Rotations are paused, as are functions, scheduled "
                    + "deletions and notifications.",
                pausedText(pausedRegions),
                "1. Start it with: \(startCommand)",
                !startsAsService
                    ? "   That command is incomplete, since a backup has no settings. Except in a rehearsal, use your\n"
                        + "   usual options: above all the addresses, and --snapshot-directory or --snapshot-url."
                    : nil,
                seal.shares.hasShareSource && !directory.isPackageDefault
                    ? "   Then open it with: conclave operator open --shares \(target)" : nil,
                "2. If the original is gone for good, resume this cluster"
                    + (restored.scheduleCommand == nil ? "" : " and its backups")
                    + " before clients write: \(ClusterPermissions.Hold.copy.command()) \(target)",
                "",
                "In a rehearsal, stop after step 1: step 2 changes the original's passwords and backup.",
                restored.scheduleCommand.map {
                    "Nothing is backed up until step 2, which sets the schedule \($0.drop { $0 != "-" })."
                },
            ]
            return lines.compactMap { $0.map { directory.fillingIn($0) + "\n" } }.joined()
        }

        /// - Returns: The result to print, and the new node's state.
        private func restore(
            _ source: RestoreSource, as node: FirstNode, to directory: DataDirectory, sealKeyFile: String,
            undo: @escaping @Sendable () -> Void
        ) async throws -> (RestoreResult, StateStore) {
            let progress = ProgressLine(isSalvage ? "Salvaging" : "Restoring the snapshot")
            defer { progress.end() }
            let keyring = source.keyring
            let region = source.region
            let store = try directory.openStore(keyring: keyring, region: region, schema: Main.schema)
            let salvage = try source.load(store)
            let time = try await source.replayChanges(in: store, progress: progress)
            let index = try store.committedIndex()
            var survey: BackupSurvey?
            if let fork = salvage?.fork {
                progress.update("Comparing with the backup")
                survey = try await BackupSurvey(
                    of: store, at: fork, isSalvage: true, flags: storeFlags, node: DataDirectory(path: arguments.file),
                    scratch: directory, sealKeyFile: sealKeyFile, now: WallClock.now)
            }
            progress.update("Making the first node")
            try store.separateFromOriginal(
                isSalvaged: salvage?.losses.isEmpty == false, sharedIndex: salvage?.fork.committedIndex)
            guard let id = try store.clusterRecord()?.nextNodeID else {
                throw CommandFailure("'\(arguments.file)' was saved before its cluster was made")
            }
            let data = try NodeData(directory: directory, store: store, node: id, reserveFreeByteCount: 0)
            let key = try PrivateKey.generateP256()
            try await Refounding(data, undo: undo).begin(
                as: try node.registryEntry(key: key), at: WallClock.now, then: survey?.commands ?? [])
            guard let cluster = try store.clusterRecord() else {
                preconditionFailure("the cluster record vanished during the restore")
            }
            try NodeIdentity(first: id, key: key, of: cluster, keyring: keyring, now: WallClock.seconds)
                .write(to: directory.identityFile, keyring: keyring)
            try TextFile.write(region + "\n", to: directory.regionFile)
            try directory.writeCAFile(of: cluster, keyring: keyring)
            try CertificateNames.write(node.certificateNames, to: directory)
            let restored = RestoreResult(
                clusterId: keyring.clusterID, region: region, node: id.raw, secrets: UInt64(try store.secrets.count()),
                caFile: directory.caFile, index: index, restoredTo: time?.rfc3339,
                scheduleCommand: try store.backups.scheduleBeforeRestore()?.command, lost: salvage?.losses,
                backup: survey)
            return (restored, store)
        }

        /// The flags for the backup's place. A scheduled snapshot that is salvaged lies in its backup.
        private var storeFlags: [String: String] {
            var flags = backup.settingValues.merging(arguments.source.s3.settingValues) { $1 }
            let slash = arguments.file.lastIndex(of: "/")
            let name = slash.map { String(arguments.file[$0...].dropFirst()) } ?? arguments.file
            guard backup.settingValues.isEmpty, SnapshotName.time(in: name) != nil else { return flags }
            let place = slash.map { String(arguments.file[..<$0]) } ?? "."
            flags[S3Address.hasScheme(by: place) ? "snapshot-url" : "snapshot-directory"] = place
            return flags
        }

        private struct RestoreResult: Encodable {
            let clusterId: String
            let region: String
            let node: UInt64
            let secrets: UInt64
            let caFile: String
            let rotationsPaused = true
            /// The last log entry of the original cluster that the state has.
            let index: UInt64
            /// The time that the state has reached; nil without `--at`.
            let restoredTo: String?
            /// The command that sets the original's schedule again; nil if it had none.
            let scheduleCommand: String?
            /// What the salvage could not recover; nil without `--salvage`.
            let lost: [Salvage.Loss]?
            /// What the backup has; nil without `--salvage`.
            let backup: BackupSurvey?
            /// What changed after the restored time; nil unless `--at` gives a time.
            var undone: UndoneChanges?

            func text(from snapshot: SnapshotReport) -> String {
                guard let restoredTo else { return "Restored \(snapshot.summaryText)\n" }
                let entryCount = index - snapshot.index
                return
                    "Restored the state of \(restoredTo): \(Int(secrets).counted("secret")) of cluster \(clusterId), "
                    + "region \(region), from '\(snapshot.file)' and \(entryCount) later log "
                    + "\(entryCount == 1 ? "entry" : "entries").\n"
            }

            var salvageText: String {
                let list = (lost ?? []).map { "  \($0.subject.asOneLine): \($0.text.asOneLine)\n" }.joined()
                return "Salvaged \(Int(secrets).counted("secret")). "
                    + (list.isEmpty ? "No loss was found.\n" : "Losses:\n" + list) + (backup?.text ?? "")
            }
        }
    }
}
