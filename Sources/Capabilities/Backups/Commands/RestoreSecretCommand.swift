internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Keyring
internal import Operator
internal import S3
internal import Seals
internal import Secrets
internal import State

extension SnapshotCommands {
    struct RestoreSecret<Main: Program>: AsyncParsableCommand {
        static var configuration: CommandConfiguration {
            CommandConfiguration(
                commandName: "restore-secret", abstract: "Restore one secret from a snapshot into the running cluster.",
                discussion: """
                    The secret keeps its versions, labels, tags, description and policy, and under its own name its old ARN. A secret \
                    that exists is never changed: give --as to have both. The snapshot must be of this cluster; one from before a rotation of the \
                    keys takes a seal of its time. Run this as the user who runs the node.

                    Example:
                      conclave operator snapshot restore-secret shop/db --from conclave.snapshot --data-dir /var/lib/conclave
                    """)
        }

        @Argument(help: "The secret's name; or its ARN, where several accounts have one of that name.")
        var name: String
        @Option(name: .customLong("from"), help: ArgumentHelp(SnapshotSource.help))
        var file: String
        @Option(name: .customLong("as"), help: "Restore the secret under this name.")
        var newName: String?
        @OptionGroup var seal: SealOptions
        @OptionGroup var node: LocalNodeOptions
        @OptionGroup(title: S3Options.title) var s3: S3Options

        func run() async throws {
            let directory = try DataDirectory(flag: node.dataDir)
            let keyFile = try directory.sealKeyFile(flag: seal.sealKeyFile)
            let keyring = try AdminClient(directory: directory).keyring(keyFile: keyFile)
            let targetName = try newName.map { text throws(CommandFailure) in
                guard let name = SecretName(text) else {
                    throw CommandFailure(description: "'\(text)' (--as) cannot be the name of a secret")
                }
                return name
            }
            let snapshot = try await SnapshotSource(text: file, s3: s3).fetch(
                of: keyring.clusterID, into: directory.path, keepingFree: NodeData.reserveFreeByteCountDefault)
            defer { withExtendedLifetime(snapshot) {} }
            let backup = try await openBackup(snapshot.path, for: keyring, keyFile: keyFile)
            let progress = ProgressLine("Reading the snapshot")
            defer { progress.end() }
            let store = try StateStore.scratch(
                backup, in: directory.path, keepingFree: NodeData.reserveFreeByteCountDefault, schema: Main.schema
            ).store
            let savedSecret = try findSecret(in: store, from: snapshot.address)
            let status = try node.status().status
            // During a rotation the keyring has two sets of keys, and only the node knows which is in use.
            if keyring.terms.count > 1, let keys = status.keys { keyring.activate(term: keys.term) }
            let restoration = SecretRestoration(
                secret: savedSecret, name: targetName ?? savedSecret.record.name, from: backup.keyring,
                keyring: keyring,
                level: FeatureLevel(rawValue: status.level ?? 0)
            ) { mutation in
                let answer = try node.sendRequest(RestoreRequest.propose(mutation: Data(mutation.encode())))
                return try Outcome(decoding: answer.bytes, schema: store.schema)
            }
            progress.update("Writing the secret")
            let (arn, restoredVersionCount) = try restoration.run()
            progress.end()
            let lostVersionCount = savedSecret.record.versions.count - restoredVersionCount
            let remark = lostVersionCount == 0 ? "" : "Left out \(lostVersionCount) more, whose KMS key is deleted.\n"
            FileHandles.print(
                node.format == .json
                    ? JSONText.line(
                        RestoreResult(
                            arn: arn.description, versions: restoredVersionCount,
                            lost: lostVersionCount == 0 ? nil : lostVersionCount))
                    : "Restored '\(arn.name.rawValue)' with \(restoredVersionCount) version\(restoredVersionCount == 1 ? "" : "s"): \(arn)\n\(remark)"
            )
        }

        /// Opens the snapshot with the given seal, with one of this node's seals, or else with the cluster's current
        /// keys.
        private func openBackup(_ path: String, for keyring: Keyring, keyFile: String) async throws -> Backup {
            let sealedKeyrings = try Backup.keyrings(path: path)
            if let otherClusterID = sealedKeyrings.map(\.clusterID).first(where: { $0 != keyring.clusterID }) {
                throw CommandFailure(
                    description:
                        "'\(file)' is of cluster \(otherClusterID), and this one is \(keyring.clusterID); restore it as a cluster of its own, "
                        + "and copy the secret from there")
            }
            if seal.isKeyFileOverridden {
                return try Backup(path: path, seal: try await seal.key(for: sealedKeyrings, keyFile: keyFile))
            }
            let key = await SealKeyProvider(keyFile: keyFile, clusterID: keyring.clusterID).key(
                among: keyring.seals, opening: sealedKeyrings)
            return try Backup(path: path, seal: key, fallback: keyring)
        }

        private func findSecret(in store: StateStore, from file: String) throws -> WholeSecret {
            let matches: [WholeSecret]
            switch SecretIdentifier(name, in: store.scope) {
            case .name(let name): matches = try store.wholeSecrets(named: name)
            case .arn(let arn):
                matches = try [store.wholeSecret(SecretKey(account: arn.account, name: arn.name))].compactMap { $0 }
                    .filter { $0.arn == arn }
            case .partialARN(let account, let name):
                matches = try [store.wholeSecret(SecretKey(account: account, name: name))].compactMap { $0 }
            case .elsewhere, .invalid: matches = []
            }
            guard let secret = matches.first else {
                throw CommandFailure(description: "'\(file)' has no secret '\(name)'")
            }
            guard matches.count == 1 else {
                throw CommandFailure(
                    description: "'\(file)' has a secret '\(name)' in \(matches.count) accounts; give the ARN of one: "
                        + matches.map(\.arn.description).joined(separator: ", "))
            }
            return secret
        }

        private struct RestoreResult: Encodable {
            let arn: String
            let versions: Int
            /// The number of versions left out because their KMS key is deleted; nil if there are none.
            let lost: Int?
        }
    }
}
