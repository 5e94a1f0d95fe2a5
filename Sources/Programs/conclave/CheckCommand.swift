internal import ArgumentParser
internal import Audit
internal import ClusterIdentity
internal import CommandLine
internal import Dispatch
internal import Keyring
internal import Operator
internal import S3
internal import Seals

/// `conclave operator check`: tests whether a node can start with these settings. Changes nothing, so it is safe while the node
/// runs.
struct CheckCommand: AsyncParsableCommand, NodeFilesCommand, Sendable {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Check whether a node can start with these settings, and list the settings given.",
        discussion: """
            Takes the options of 'conclave serve', and reads the files that they name: certificates, the seal key, and the keys of the data directory. \
            Without them, it checks the package's configuration. \
            A faulty file for S3 or for an audit receiver only causes a warning, since the node starts without it. \
            With HTTPS_PROXY, it tries the route to each KMS seal. One that answers only without the proxy belongs in NO_PROXY: \
            that is an error if the node has no other seal, and else a warning. \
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

    func run() async throws {
        let source = try settingsSource()
        let settings = try ServeSettings(source)
        try await checkStartupFiles(settings)
        warnAboutOptionalFiles()
        let configuredSettings = ServeSettings.names.compactMap { name in
            source.rawSetting(name).map { Setting(setting: name, value: $0.text, from: $0.origin) }
        }
        switch format {
        case .json: FileHandles.print(JSONText.line(configuredSettings))
        case .text:
            FileHandles.print(
                TextTable.text(
                    ["SETTING", "VALUE", "FROM"], configuredSettings.map { [$0.setting, $0.value, $0.from] }))
        }
        for name in EnvironmentVariables.unknownNames(among: EnvironmentVariables.names, settings: ServeSettings.names)
        {
            FileHandles.printToStandardError("The variable \(name) is not a setting and is ignored.")
        }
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

    /// Gives up on files that hang. Their faults are not errors, since systemd starts a node only if this command succeeds.
    private func warnAboutOptionalFiles() {
        let finished = DispatchSemaphore(value: 0)
        DispatchQueue(label: "conclave.check").async {
            if let source = try? settingsSource() { Self.warnAboutOptionalFiles(source) }
            finished.signal()
        }
        guard finished.wait(timeout: .now() + .seconds(Self.optionalFilesTimeoutSeconds)) == .timedOut else { return }
        FileHandles.printToStandardError(
            "Warning: the node starts, but a file for S3 or for an audit receiver hangs; move it to a local disk")
    }

    private static func warnAboutOptionalFiles(_ source: SettingsSource) {
        if ["snapshot-url", "audit-archive-url"].contains(where: { source.rawSetting($0) != nil }) {
            do { try S3Settings(source).checkFiles() } catch {
                FileHandles.printToStandardError("Warning: the node starts, but cannot use S3: \(error)")
            }
        }
        do { try AuditCapability.checkReceiverFiles(in: source) } catch {
            FileHandles.printToStandardError("Warning: the node starts, but cannot forward its audit trail: \(error)")
        }
    }

    /// Reads and validates everything that a node reads at startup before it changes anything.
    private func checkStartupFiles(_ settings: ServeSettings) async throws {
        if let files = settings.certificateFiles {
            let credential = try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
            let certificate = ServedCertificate()
            try certificate.update(credential, advertisedHost: settings.advertisedHost)
            if let finding = certificate.nameFinding(subject: "this node") {
                FileHandles.printToStandardError("Warning: \(finding.text) \(finding.advice)")
            }
        }
        guard settings.port == 0 || (settings.host, settings.port) != (settings.peerHost, settings.peerPort) else {
            throw CommandFailure("listen and peer-listen are the same address; give each a port of its own")
        }
        let directory = DataDirectory(path: settings.dataDirectory)
        guard directory.hasNode || settings.joinAddresses.isEmpty else {
            _ = try NodeJoin.loadCredential(settings)
            if PrivateFile.exists(settings.sealKeyFile) { _ = try SealKey(keyFile: settings.sealKeyFile) }
            return
        }
        try directory.checkHasNode()
        try directory.checkUpgradeHold()
        try directory.checkCanRestrictToOwner()
        let sealedKeyring = try SealedKeyring(path: directory.keyringFile)
        _ = try directory.region()
        try IncarnationCounter.check(path: directory.incarnationFile)
        if CloseMarker(of: directory).state.isClosed, !shares.hasShareSource {
            return FileHandles.printToStandardError("The node is closed; it waits for 'conclave operator open'.")
        }
        var keyring = try shares.key(for: sealedKeyring.labels).map { try sealedKeyring.open(with: $0) }
        let keyProvider = SealKeyProvider(keyFile: settings.sealKeyFile, clusterID: sealedKeyring.clusterID)
        if keyring == nil { keyring = try await keyProvider.openAtStart(sealedKeyring, from: directory.keyringFile) }
        try await keyProvider.checkRoutes(to: sealedKeyring.labels, isOpen: keyring != nil)
        // This is not an error: the node must start before it can be unsealed.
        guard let keyring else {
            return FileHandles.printToStandardError(
                "No file opens the node's keys; at its start it waits for one of its other seals.")
        }
        _ = try NodeIdentity.read(from: directory.identityFile, keyring: keyring)
    }
}
