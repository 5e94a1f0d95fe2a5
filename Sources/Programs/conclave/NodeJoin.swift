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
internal import Processes
internal import Telemetry

/// The first start of a node that joins a cluster: it requests admission from a member and writes the grant to its data
/// directory.
///
/// Crash-safe: the next start repeats the request with the same key and gets the same grant.
struct NodeJoin {
    /// Maximum attempts while the join fails with a retryable error.
    private static let attemptsMax = 30
    private static let retryInterval = Swift.Duration.seconds(2)

    struct Failure: Error, CustomStringConvertible {
        let cause: JoinError
        var description: String { "cannot join: \(cause)" }
    }

    let settings: ServeSettings
    let directory: DataDirectory
    let logger: Logger
    let processEvents: ProcessEvents
    /// Replaces the credential that the settings name.
    var token: JoinToken?

    /// - Returns: False if the node was asked to stop before it was admitted.
    func run() async throws -> Bool {
        guard try await waitForCAFile() else { return false }
        // Validate the operator's input before creating anything.
        if token == nil { _ = try Self.loadCredential(settings) }
        let joiningNode = try describeNode()
        // Never undo the directory setup: a failed attempt leaves its key for the next one.
        _ = try NodeDirectorySetup(in: directory, sealKeyFile: settings.sealKeyFile)
        if !PrivateFile.exists(settings.sealKeyFile) { try SealKey.createKeyFile(at: settings.sealKeyFile) }
        let seal = try SealKey(keyFile: settings.sealKeyFile)
        let key = try PendingJoinKey.loadOrMake(path: directory.pendingJoinKeyFile, seal: seal)
        guard let grant = try await requestGrant(key, joiningNode) else { return false }
        // The keyring file marks the directory as holding a node, so it is renamed into place last.
        let draftKeyringFile = directory.keyringFile + ".draft"
        unlink(draftKeyringFile)
        let keyring = try Keyring.importFromJoin(grant.keyring, seal: seal, path: draftKeyringFile)
        try NodeIdentity(grant, key: key).write(to: directory.identityFile, keyring: keyring)
        try KnownNodesFile.write(grant.nodes, to: directory.knownNodesFile)
        try TextFile.write(grant.region + "\n", to: directory.regionFile)
        try TextFile.write(grant.authorityPEM, to: directory.caFile)
        try CertificateNames.write([], to: directory)
        try TextFile.write("", to: directory.inheritNamesMarkerFile)
        try DurableFile.rename(draftKeyringFile, to: directory.keyringFile)
        try PendingJoinKey.remove(path: directory.pendingJoinKeyFile)
        logger.notice("joined the cluster", metadata: ["node": "\(grant.node)", "cluster": "\(grant.clusterID)"])
        return true
    }

    private func requestGrant(_ key: PrivateKey, _ node: JoiningNode) async throws -> JoinGrant? {
        var attempt = 1
        while true {
            guard try await waitForCAFile() else { return nil }
            // Re-read on every attempt: a pod's token is valid for only minutes, and Kubernetes refreshes the file.
            let credential = try token.map(JoinPass.token) ?? Self.loadCredential(settings)
            let client = JoinClient(
                pass: credential, key: key, node: node, group: MultiThreadedEventLoopGroup.singleton, logger: logger)
            do throws(JoinError) {
                return try await client.join(settings.joinAddresses, now: WallClock.now)
            } catch {
                // A pod retries without limit, since exiting would only make Kubernetes restart it with growing
                // backoff.
                guard error.mayPass, attempt < Self.attemptsMax || credential.isOfPod else {
                    throw Failure(cause: error)
                }
                logger.notice("cannot join yet; retrying", metadata: ["reason": "\(error)"])
                attempt += 1
                guard try await sleepBeforeRetry() else { return nil }
            }
        }
    }

    /// Waits until the cluster's CA file is mounted. After the Helm chart is reinstalled, the kubelet may give the old
    /// ConfigMap to the init container and the new, empty one to the node.
    ///
    /// - Returns: False if the node was asked to stop.
    private func waitForCAFile() async throws -> Bool {
        guard settings.shared.orchestrator != nil, let file = settings.joinCAFile else { return true }
        while access(file, F_OK) != 0 {
            logger.notice("the cluster's CA is not mounted yet; waiting", metadata: ["file": "\(file)"])
            guard try await sleepBeforeRetry() else { return false }
        }
        return true
    }

    /// - Returns: False if the node was asked to stop.
    private func sleepBeforeRetry() async throws -> Bool {
        let retryTime = ContinuousClock.now + Self.retryInterval
        while ContinuousClock.now < retryTime {
            if processEvents.isStopping { return false }
            try await Task.sleep(for: .milliseconds(50))
        }
        return true
    }

    /// Loads the credential for joining: a join token, or a pod's service-account token.
    ///
    /// - Throws: ``CommandFailure`` or `KeyringError` if the credential is missing or invalid.
    static func loadCredential(_ settings: ServeSettings) throws -> JoinPass {
        guard settings.joinTokenFile == nil, EnvironmentVariables.text(EnvironmentVariables.joinToken) == nil,
            let file = settings.joinIdentityFile
        else {
            return .token(try loadJoinToken(settings))
        }
        guard let caFile = settings.joinCAFile else {
            throw CommandFailure(
                "a pod that joins must know its cluster: give join-authority-file; a member makes it with: conclave cluster authority"
            )
        }
        let token = try PrivateFile.readText(file)
        guard (1...JoinProtocol.podTokenBytesMax).contains(token.count) else {
            throw CommandFailure("'\(file)' has no token of a pod")
        }
        guard let pem = try? TextFile.readPEM(caFile),
            let caCertificates = try? Certificate.bundle(pem: ClientCABundle.removingOtherRegions(from: pem))
        else {
            throw CommandFailure(
                "'\(caFile)' has no certificate in PEM; a member makes it with: conclave cluster authority")
        }
        return .pod(token: token, authorities: Set(caCertificates.map(\.sha256)))
    }

    private static func loadJoinToken(_ settings: ServeSettings) throws -> JoinToken {
        let text: SecretBytes
        if let file = settings.joinTokenFile {
            text = try PrivateFile.readText(file)
        } else if let variable = EnvironmentVariables.secret(EnvironmentVariables.joinToken) {
            text = variable
        } else {
            throw CommandFailure(
                """
                no join token: put one into \(EnvironmentVariables.joinToken) or a file (--join-token-file); \
                a member makes it with: conclave cluster token create
                """)
        }
        guard let token = JoinToken(textFormat: text) else {
            let origin =
                settings.joinTokenFile.map { "the content of '\($0)'" }
                ?? "the value of \(EnvironmentVariables.joinToken)"
            throw CommandFailure(
                "\(origin) is not a join token; a member makes one with: conclave cluster token create")
        }
        return token
    }

    private func describeNode() throws -> JoiningNode {
        // Port 0 lets the system choose. Send a placeholder; the real port is announced to the cluster once it is
        // known.
        func portOrPlaceholder(_ port: Int) -> Int { port == 0 ? 1 : port }
        guard
            let peerAddress = settings.peerAdvertise
                ?? NodeAddress(host: settings.peerHost, port: UInt16(portOrPlaceholder(settings.peerPort))),
            let apiAddress = settings.apiAddress(port: portOrPlaceholder(settings.port))
        else {
            throw CommandFailure("'\(settings.peerHost)' or '\(settings.host)' is not an address that others can dial")
        }
        return JoiningNode(peerAddress: peerAddress, apiAddress: apiAddress, version: Release.version)
    }
}
