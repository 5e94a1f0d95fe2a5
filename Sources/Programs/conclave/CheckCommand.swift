internal import ArgumentParser
internal import Audit
internal import ClusterIdentity
internal import CommandLine
internal import Dispatch
internal import Keyring
internal import Operator
internal import S3
internal import Seals
internal import Synchronization

/// `conclave operator check`: tests whether a node can start with these settings, and use them all. Changes nothing, so it
/// is safe while the node runs.
struct CheckCommand: AsyncParsableCommand, NodeFilesCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Check whether a node can start with these settings and use them all, and list the settings given.",
        discussion: """
            Takes the options of 'conclave serve', and reads the files that they name: certificates, the seal key, and the keys of the data directory. \
            Without them, it checks the package's configuration. \
            With HTTPS_PROXY, it tries the route to each KMS seal. The exit status is 1 for whatever the node could not use, \
            even if it would start: a faulty file for S3 or for an audit receiver, a certificate without the node's name, or a \
            KMS that answers only without the proxy, and so belongs in NO_PROXY. \
            Nothing is changed, and the node may run meanwhile. The state and the log are not read: 'conclave cluster verify' checks those.

            Example:
              conclave operator check --config /etc/conclave/conclave.yaml
            """)

    private static let optionalFilesTimeoutSeconds = 5

    @OptionGroup var flags: ServeFlags
    @OptionGroup var shares: ShareOptions

    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    private struct Setting: Encodable {
        let setting: String
        let value: String
        let from: String
    }

    var readsOperatorFiles: Bool { shares.namesFiles }
    var nodeDirectory: DataDirectory? {
        get throws { try settingsSource().rawSetting("data-dir").map { DataDirectory(path: $0.text) } }
    }

    func run() async throws { try await run(failsIfNodeStarts: true) }

    /// - Parameter failsIfNodeStarts: Whether a fault that the node starts with is an error, instead of a warning.
    func run(failsIfNodeStarts: Bool) async throws {
        let source = try settingsSource()
        let settings = try ServeSettings(source)
        let faults = try await checkStartupFiles(settings) + optionalFileFaults()
        let given = ServeSettings.names.compactMap { name in
            source.rawSetting(name).map { Setting(setting: name, value: $0.text, from: $0.origin) }
        }
        let table = TextTable.text(["SETTING", "VALUE", "FROM"], given.map { [$0.setting, $0.value, $0.from] })
        // This shell's variables need not be the node's, so an unknown one is no fault.
        let warnings = EnvironmentVariables.unknownNames(
            among: EnvironmentVariables.names, settings: ServeSettings.names
        )
        .map { "The variable \($0) is not a setting and is ignored." }
        let fails = failsIfNodeStarts && !faults.isEmpty
        try CommandReport(
            given, verbatim: ColouredText(table), warnings: warnings + (fails ? [] : faults),
            failure: fails ? CommandFailure(faults.joined(separator: "\n")) : nil
        ).print(as: format)
    }

    /// Checks the package's configuration if nothing names another, or a directory.
    private func settingsSource() throws -> SettingsSource {
        var flags = flags
        if flags.configurationPath == nil, try flags.source().rawSetting("data-dir") == nil,
            PrivateFile.exists(PackagedNode.configurationFile)
        {
            flags.config = PackagedNode.configurationFile
        }
        return try flags.source()
    }

    /// Gives up on files that hang, since systemd starts a node only once its check has ended.
    private func optionalFileFaults() -> [String] {
        let faults = Mutex<[String]>([])
        let finished = DispatchSemaphore(value: 0)
        DispatchQueue(label: "conclave.check").async {
            if let found = try? Self.optionalFileFaults(in: settingsSource()) { faults.withLock { $0 = found } }
            finished.signal()
        }
        guard finished.wait(timeout: .now() + .seconds(Self.optionalFilesTimeoutSeconds)) == .success else {
            return ["the node starts, but a file for S3 or for an audit receiver hangs; move it to a local disk"]
        }
        return faults.withLock { $0 }
    }

    private static func optionalFileFaults(in source: SettingsSource) -> [String] {
        var faults: [String] = []
        if ["snapshot-url", "audit-archive-url"].contains(where: { source.rawSetting($0) != nil }) {
            do { try S3Settings(source).checkFiles() } catch {
                faults.append("the node starts, but cannot use S3: \(error)")
            }
        }
        do { try AuditCapability.checkReceiverFiles(in: source) } catch {
            faults.append("the node starts, but cannot forward its audit trail: \(error)")
        }
        return faults
    }

    /// Reads and validates everything that a node reads at startup before it changes anything.
    ///
    /// - Returns: The faults that do not stop the start.
    private func checkStartupFiles(_ settings: ServeSettings) async throws -> [String] {
        var faults: [String] = []
        if let files = settings.certificateFiles {
            let credential = try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
            let certificate = ServedCertificate()
            try certificate.update(credential, advertisedHost: settings.advertisedHost)
            if let finding = certificate.nameFinding(subject: "this node") {
                faults.append("\(finding.text) \(finding.advice)")
            }
        }
        guard settings.port == 0 || (settings.host, settings.port) != (settings.peerHost, settings.peerPort) else {
            throw CommandFailure("listen and peer-listen are the same address; give each a port of its own")
        }
        let directory = DataDirectory(path: settings.dataDirectory)
        guard directory.hasNode || settings.joinAddresses.isEmpty else {
            _ = try NodeJoin.loadCredential(settings)
            if PrivateFile.exists(settings.sealKeyFile) { _ = try SealKey(keyFile: settings.sealKeyFile) }
            return faults
        }
        try directory.checkHasNode()
        try directory.checkUpgradeHold()
        try directory.checkCanRestrictToOwner()
        let sealedKeyring = try SealedKeyring(path: directory.keyringFile)
        _ = try directory.region()
        try IncarnationCounter.check(path: directory.incarnationFile)
        if CloseMarker(of: directory).state.isClosed, !shares.hasShareSource {
            FileHandles.printToStandardError("The node is closed; it waits for 'conclave operator open'.")
            return faults
        }
        var keyring = try shares.key(for: sealedKeyring.labels).map { try sealedKeyring.open(with: $0) }
        let keyProvider = SealKeyProvider(keyFile: settings.sealKeyFile, clusterID: sealedKeyring.clusterID)
        if keyring == nil { keyring = try await keyProvider.openAtStart(sealedKeyring, from: directory.keyringFile) }
        faults += try await keyProvider.routeProblems(to: sealedKeyring.labels, isOpen: keyring != nil)
        // This is not an error: the node must start before it can be unsealed.
        guard let keyring else {
            FileHandles.printToStandardError(
                "No file opens the node's keys; at its start it waits for one of its other seals.")
            return faults
        }
        _ = try NodeIdentity.read(from: directory.identityFile, keyring: keyring)
        return faults
    }
}
