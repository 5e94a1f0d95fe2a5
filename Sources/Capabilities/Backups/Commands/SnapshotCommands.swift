internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Glibc
internal import Keyring
internal import Operator
internal import S3
internal import Seals
internal import State

/// `conclave operator snapshot ...`: saves the whole cluster to one encrypted file, and restores it.
enum SnapshotCommands {
    struct Group<Main: Program>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "snapshot", abstract: "Save the cluster to a snapshot file, and restore it from one.",
                subcommands: [
                    Save<Main>.self, Restore<Main>.self, RestoreSecret<Main>.self, Inspect<Main>.self, Schedule.self,
                    List.self, Drill.self,
                ])
        }
    }
}

/// The snapshot that a command reads.
struct SnapshotArguments: ParsableArguments {
    @Argument(help: ArgumentHelp(SnapshotSource.help))
    var file: String

    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    @OptionGroup(title: S3Options.title) var s3: S3Options

    var source: SnapshotSource { SnapshotSource(text: file, s3: s3) }
}

extension LocalSnapshot {
    /// Unseals the keys in the snapshot file.
    func opened(by seal: SealOptions, sealKeyFile: String) async throws -> (backup: Backup, key: SealKey) {
        let sealedKeyrings = try Backup.keyrings(path: path)
        let key = try await seal.key(for: sealedKeyrings, keyFile: sealKeyFile)
        do {
            return (try Backup(path: path, seal: key), key)
        } catch KeyringError.wrongSeal {
            throw CommandFailure(wrongSeal: seal, sealKeyFile: sealKeyFile, for: sealedKeyrings, at: address)
        } catch KeyringError.notAuthentic {
            throw CommandFailure("the keys in '\(address)' were altered; use another copy")
        }
    }

    /// Unseals the snapshot and verifies its entire content.
    func verified(by seal: SealOptions, sealKeyFile: String, schema: Schema) async throws -> (
        backup: Backup, key: SealKey, report: SnapshotReport
    ) {
        let (backup, key) = try await opened(by: seal, sealKeyFile: sealKeyFile)
        return (backup, key, try verify(backup, schema: schema))
    }

    func verify(_ backup: Backup, schema: Schema) throws -> SnapshotReport {
        let progress = ProgressLine("Checking the snapshot")
        defer { progress.end() }
        do { return SnapshotReport(try backup.verify(schema: schema), file: address) } catch {
            guard file != nil else { throw error }
            // Name the downloaded object, since the operator may have given only a prefix.
            throw CommandFailure("'\(address)': \(error) ('conclave operator snapshot list' shows the others)")
        }
    }
}

extension CommandFailure {
    init(wrongSeal seal: SealOptions, sealKeyFile: String, for sealedKeyrings: [SealedKeyring], at address: String) {
        let givenSealText = seal.isKeyFileOverridden ? "that seal" : "the key in '\(sealKeyFile)'"
        let names = Set(sealedKeyrings.flatMap(\.labels).map(\.name)).sorted().joined(separator: ", ")
        let requiredSealText =
            names == SealLabel.initial.name
            ? "the seal key of a node that was in the cluster then" : "one of its seals: \(names)"
        self.init("\(givenSealText) does not open '\(address)'; give \(requiredSealText)")
    }
}

/// The summary of a snapshot that the commands print.
struct SnapshotReport: Encodable {
    let file: String
    let clusterId: String
    let region: String
    /// The index of the last log entry that the snapshot includes.
    let index: UInt64
    let secrets: UInt64
    let versions: UInt64
    let bytes: UInt64
    let sha256: String

    init(_ summary: SnapshotSummary, file: String) {
        func rows(_ table: String) -> UInt64 { summary.tables.first { $0.name == table }?.rowCount ?? 0 }
        let header = summary.head.header
        self.file = file
        clusterId = header.clusterID
        region = header.scope.region
        index = header.position.appliedIndex
        secrets = rows("secrets")
        versions = rows("values")
        bytes = summary.fileByteCount
        sha256 = summary.contentHash.hex
    }

    var summaryText: String {
        func count(_ number: UInt64, _ noun: String) -> String { "\(number) \(noun)\(number == 1 ? "" : "s")" }
        return
            "'\(file)': \(count(secrets, "secret")) with \(count(versions, "value")) of cluster \(clusterId), region \(region), up to log entry \(index); "
            + "\(bytes) bytes, SHA-256 \(sha256)."
    }

    func text(_ format: OutputFormat, _ prefix: String) -> String {
        format == .json ? JSONText.line(self) : "\(prefix) \(summaryText)\n"
    }
}

extension SnapshotCommands {
    struct Save<Main: Program>: AsyncParsableCommand, NodeFilesCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "save",
                abstract: "Save a snapshot of all committed data, while the cluster keeps serving.",
                discussion: """
                    The file is encrypted: a restore needs a seal of the cluster, which is not in the file. The command reads the file back before \
                    it replaces an older one. To send the snapshot to standard output, give - in place of a name; a pipe or a device may be named, \
                    too. Then only the exit status tells whether the snapshot is complete. Run this as the user who runs the node, or with sudo.

                    Example:
                      conclave operator snapshot save conclave.snapshot --data-dir /var/lib/conclave
                    """)
        }

        @Argument(help: "The snapshot's file.")
        var file: String
        @Option(help: "Output: text or json.")
        var format = OutputFormat.text
        @Option(help: "Directory of a node that runs on this machine. (or CONCLAVE_DATA_DIR; default: the package's)")
        var dataDir: String?
        @Option(help: "File with the node's seal key. (default: DATA-DIR/seal.key, or the package's)")
        var sealKeyFile: String?
        @Flag(
            name: .customLong("local"),
            help: "Save this node's data without checking that it is up to date: for a cluster without a majority.")
        var isLocal = false

        var nodeDirectory: DataDirectory? { get throws { try DataDirectory(flag: dataDir) } }
        var outputFile: String? { file }

        func run() async throws {
            let target = try SnapshotTarget(file)
            let directory = try DataDirectory(flag: dataDir)
            let client = AdminClient(directory: directory)
            let keyring = try client.keyring(keyFile: try directory.sealKeyFile(flag: sealKeyFile))
            let seals = try client.send(ListRootSealsRequest())
            let keysRotatedError = CommandFailure(
                "the cluster got new keys just as the snapshot began, so it is not saved; try again")
            guard seals.allSatisfy(keyring.matchesRootKey) else { throw keysRotatedError }
            let progress = ProgressLine("Saving the snapshot")
            defer { progress.end() }
            do {
                switch target {
                case .file(let path):
                    let writer = try BackupWriter(path: path, keyring: keyring, seals: seals)
                    var byteCount = 0
                    try client.sendRequest(SnapshotRequest(isLocal: isLocal)) { piece in
                        try writer.write(Array(piece))
                        byteCount += piece.count
                        progress.update("Saving the snapshot: \(byteCount >> 20) MiB")
                    }
                    progress.update("Checking the snapshot")
                    let report = SnapshotReport(try writer.finish(seal: nil, schema: Main.schema), file: file)
                    progress.end()
                    FileHandles.print(report.text(format, "Saved and checked:"))
                case .stream(let output):
                    let snapshotSocket = try client.beginRequest(SnapshotRequest(isLocal: isLocal))
                    let report = SnapshotReport(
                        try Backup.send(
                            snapshot: snapshotSocket.descriptor, to: output, keyring: keyring, seals: seals,
                            schema: Main.schema),
                        file: file)
                    progress.end()
                    // Report on standard error, because the snapshot may have gone to standard output.
                    _ = FileHandles.write(report.text(format, "Sent and checked:"), to: STDERR_FILENO)
                }
            } catch SnapshotError.unknownKey {
                throw keysRotatedError
            } catch let error as SnapshotError where error == .truncated || error == .notASnapshot {
                throw CommandFailure(
                    "the snapshot broke off: the node ended, or nobody took the next piece for 30 seconds; look at the node's log, then try again"
                )
            }
        }
    }

    struct Inspect<Main: Program>: AsyncParsableCommand, NodeFilesCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "inspect", abstract: "Verify a whole snapshot, and show what it holds.",
                discussion: "Example:\n  conclave operator snapshot inspect conclave.snapshot --seal-key-file seal.key")
        }

        @OptionGroup var arguments: SnapshotArguments
        @OptionGroup var seal: SealOptions

        var readsOperatorFiles: Bool { true }
        /// The package's directory, if the snapshot is to be opened with its key.
        var nodeDirectory: DataDirectory? {
            get throws {
                guard !seal.isKeyFileOverridden, let directory = try? DataDirectory(flag: nil),
                    let packagedKey = directory.packagedSealKeyFile
                else { return nil }
                let key = try DataDirectory.explicitSealKeyFile(flag: seal.sealKeyFile) ?? packagedKey
                return DataDirectory.isSameFile(key, packagedKey) ? directory : nil
            }
        }

        func run() async throws {
            let path =
                try DataDirectory.explicitSealKeyFile(flag: seal.sealKeyFile) ?? nodeDirectory?.packagedSealKeyFile
            guard path != nil || seal.isKeyFileOverridden else {
                throw CommandFailure("no seal key: give --seal-key-file, CONCLAVE_SEAL_KEY_FILE, --shares or --seal")
            }
            let snapshot = try await arguments.source.fetch(into: EnvironmentVariables.text("TMPDIR") ?? "/tmp")
            defer { withExtendedLifetime(snapshot) {} }
            let report = try await snapshot.verified(by: seal, sealKeyFile: path ?? "seal.key", schema: Main.schema)
                .report
            FileHandles.print(report.text(arguments.format, "Whole:"))
        }
    }
}
