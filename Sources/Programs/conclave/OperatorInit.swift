internal import Access
internal import ArgumentParser
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Files
internal import Glibc
internal import Keyring
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Operator
internal import State
internal import Telemetry

internal import struct Raft.NodeID

/// `conclave operator init`: creates a new cluster's keys, certificate authority, account and first access key.
struct OperatorInit: AsyncParsableCommand, NodeFilesCommand {
    static let configuration = CommandConfiguration(
        commandName: "init",
        abstract: "Create a cluster and its first node: keys, certificates, the account and its root access key.",
        discussion: """
            Prints the root access key once; it is stored encrypted and cannot be shown again. To choose the key yourself, give \
            --access-key-id and put its secret into the environment variable \(EnvironmentVariables.secretAccessKey): never on a command line, \
            where other users of the host could read it.

            Example:
              conclave operator init --region us-east-1 --data-dir /var/lib/conclave
            """)

    @Option(
        help: "Directory for everything the node stores; it is created. (or CONCLAVE_DATA_DIR; default: the package's)")
    var dataDir: String?

    @Option(help: "The cluster's region name, as in AWS: us-east-1.")
    var region: String

    @Option(help: "The account, 12 digits. Chosen at random if not given.")
    var account: String?

    @Option(help: "Access key id of the account's root. Chosen at random if not given.")
    var accessKeyID: String?

    @Flag(
        help:
            "Make no root access key: 'conclave operator account root-key' does it later. For platforms that keep what a program prints."
    )
    var noRootKey = false

    @Option(
        help:
            "File of the 32-byte seal key, made unless it is there; put it on another disk than the data. (default: DATA-DIR/seal.key, or the package's)"
    )
    var sealKeyFile: String?

    @OptionGroup var firstNode: FirstNodeOptions

    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    var nodeDirectory: DataDirectory? { get throws { try DataDirectory(flag: dataDir) } }
    var printsCredential: Bool { !noRootKey }

    func run() async throws {
        let account = try accountID()
        if noRootKey, accessKeyID != nil {
            throw CommandFailure("--no-root-key makes no key that --access-key-id could name; give one of them")
        }
        let key = try noRootKey ? nil : accessKey(of: account)
        try SettingParser.checkNewRegion(region)
        let node = try firstNode.parse()
        let directory = try DataDirectory(flag: dataDir)
        let sealPath = try directory.sealKeyFile(flag: sealKeyFile)
        try directory.checkHasNoNode()
        // A package or platform may have provided the seal key, possibly in a read-only location.
        let hasExistingSealKey = PrivateFile.exists(sealPath)
        if hasExistingSealKey { _ = try SealKey(keyFile: sealPath) }
        let setup = try NodeDirectorySetup(in: directory, sealKeyFile: sealPath)
        let undo: @Sendable () -> Void = {
            setup.undo()
            if !hasExistingSealKey { unlink(sealPath) }
        }
        do {
            if !hasExistingSealKey { try SealKey.createKeyFile(at: sealPath) }
            // The keyring file marks the directory as initialised, so it is renamed into place last.
            let draftKeyringFile = directory.keyringFile + ".draft"
            let keyring = try Keyring.create(
                clusterID: Keyring.randomIdentifier(), seal: try SealKey(keyFile: sealPath), path: draftKeyringFile)
            try CertificateNames.write(node.certificateNames, to: directory)
            try TextFile.write(region + "\n", to: directory.regionFile)
            try await writeState(account, key, keyring, directory, node, undo: undo)
            try DurableFile.rename(draftKeyringFile, to: directory.keyringFile)
            let startCommand = directory.startCommand(
                sealKeyFile: sealPath, api: node.apiAddress, peers: node.peerAddress)
            let advice = """
                Copy the seal key, '\(sealPath)', to a safe place on another machine: without it, nobody can open the data or a snapshot.
                Start the node with: \(startCommand)
                """
            try report(account, key, keyring: keyring, directory: directory, advice: advice)
        } catch {
            undo()
            throw error
        }
    }

    // MARK: Input

    private func accountID() throws(CommandFailure) -> AccountID {
        let number = account ?? AccountNumber.random()
        guard let id = AccountID(number) else {
            throw CommandFailure("'\(number)' is not an account: give 12 digits")
        }
        return id
    }

    private func accessKey(of account: AccountID) throws -> AccessKey {
        guard let accessKeyID else { return .random(account: account.description, generation: 1) }
        guard AccessKey.isWellFormed(id: accessKeyID) else {
            throw CommandFailure(
                "'\(accessKeyID)' is not an access key id: give 16 to 128 letters and digits that do not begin with ASIA"
            )
        }
        guard let secret = EnvironmentVariables.secret(EnvironmentVariables.secretAccessKey) else {
            throw CommandFailure("put the secret of '\(accessKeyID)' into \(EnvironmentVariables.secretAccessKey)")
        }
        guard AccessKey.isWellFormed(secret: secret.bytes) else {
            throw CommandFailure(
                "the value of \(EnvironmentVariables.secretAccessKey) is not a secret access key: "
                    + "it must be 40 characters of A-Z, a-z, 0-9, / and +")
        }
        return AccessKey(
            secret: secret, of: Principal(rootOf: account.description, accessKeyID: accessKeyID), generation: 1)
    }

    // MARK: State

    /// Runs the new node briefly, so that its first entries go through the Raft log like any others.
    private func writeState(
        _ account: AccountID, _ key: AccessKey?, _ keyring: Keyring, _ directory: DataDirectory, _ firstNode: FirstNode,
        undo: @escaping @Sendable () -> Void
    ) async throws {
        let authority = try ClusterAuthority.make(keyring: keyring, now: WallClock.seconds)
        try TextFile.write(authority.authorityPEM, to: directory.caFile)
        let nodeKey = try PrivateKey.generateP256()
        let firstNodeRecord = try firstNode.registryEntry(key: nodeKey)
        let store = try directory.openStore(keyring: keyring, region: region, schema: Conclave.schema)
        let data = try NodeData(directory: directory, store: store, node: NodeID(1), reserveFreeByteCount: 0)
        var logger = Logger(label: "conclave")
        logger.logLevel = .warning
        let group = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let node = try await Node.start(
            data.settings, store: data.store, eventLoop: group.next(), logger: logger,
            fatal: { message in
                undo()
                FileHandles.printToStandardError(message)
                _exit(1)
            })
        try await node.beginAtNewestLevel()
        var commands: [Command] = [.setAuditSwitch(SetAuditSwitch(isOn: true, by: nil)), .createAccount]
        if let key {
            let wrappedSecret = keyring.wrapCredential(key.secret, accessKeyID: key.id, account: key.principal.account)
            commands.append(.putAccessKey(PutAccessKey(id: key.id, wrappedSecret: wrappedSecret, isActive: true)))
        }
        commands.append(
            .cluster(
                .createCluster(
                    CreateCluster(
                        authorityPEM: authority.authorityPEM, sealedAuthorityKey: authority.sealedKey,
                        firstNode: firstNodeRecord)
                )))
        let state = StateHandle(store: store, log: node, visibility: node.applier) { WallClock.now }
        for command in commands {
            let outcome = try await state.propose(command, in: account)
            if case .failed(let failure) = outcome {
                throw CommandFailure("the cluster cannot be made: \(failure)")
            }
        }
        await state.waitUntilVisible()
        guard let record = try data.store.clusterRecord() else { preconditionFailure("it was made and is visible") }
        let identity = try NodeIdentity(
            first: NodeID(1), key: nodeKey, of: record, keyring: keyring, now: WallClock.seconds)
        try identity.write(to: directory.identityFile, keyring: keyring)
        await node.close()
        try await group.shutdownGracefully()
    }

    // MARK: Output

    private func report(
        _ account: AccountID, _ key: AccessKey?, keyring: Keyring, directory: DataDirectory, advice: String
    ) throws(CommandFailure) {
        var fields = [("cluster_id", keyring.clusterID), ("region", region), ("account", account.description)]
        if let key { fields.append(("access_key_id", key.id)) }
        fields.append(("ca_file", directory.caFile))
        guard let key else { return reportWithoutKey(fields, advice: advice) }
        let textBeforeSecret: String
        let textAfterSecret: String
        switch format {
        case .json:
            textBeforeSecret =
                "{" + fields.map { "\"\($0)\":\"\(JSONEscape.escaped($1))\"," }.joined() + "\"secret_access_key\":\""
            textAfterSecret = "\"}\n"
        case .text:
            textBeforeSecret =
                fields.map { $0.padding(to: 18) + $1 + "\n" }.joined() + "secret_access_key".padding(to: 18)
            textAfterSecret = "\n\nThe secret access key is shown this once.\n\(advice)\n"
        }
        // The secret's characters need no escaping.
        do { try FileHandles.printCredential(SecretBytes(textBeforeSecret, key.secret, textAfterSecret)) } catch {
            throw CommandFailure("the root access key cannot be shown (\(error)), so nothing was made")
        }
    }

    private func reportWithoutKey(_ fields: [(name: String, value: String)], advice: String) {
        switch format {
        case .json:
            FileHandles.print(JSONText.line(Dictionary(uniqueKeysWithValues: fields.map { ($0.name, $0.value) })))
        case .text:
            FileHandles.print(fields.map { $0.name.padding(to: 18) + $0.value + "\n" }.joined() + "\n\(advice)\n")
        }
    }
}

extension String {
    /// Pads with spaces to `count` characters, adding at least one.
    fileprivate func padding(to count: Int) -> String {
        self + String(repeating: " ", count: max(1, count - self.count))
    }
}
