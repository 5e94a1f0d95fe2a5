internal import Access
internal import ArgumentParser
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Glibc
internal import Keyring
internal import Logging
internal import Operator
internal import Processes
internal import SecretReader
internal import State
internal import Telemetry

extension NodeSetup {
    /// Checks a machine that has no node, and plans the steps that create one. Returns the node's settings.
    func planNewNode(_ plan: inout SetupPlan) async throws -> [String: String] {
        let founding = options.role == .create ? try checkFounding() : nil
        let token = options.role == .join ? try readNodeToken() : nil
        try planDataDirectory(&plan)
        var requested = try RequestedSettings(
            flags: options.settings.settingValues, host: options.host,
            isIPv6Only: options.host.map { !MachineChecks.resolves($0, family: AF_INET) } ?? false,
            inherited: token?.details.settings ?? [:], configured: file.operatorSettings)
        requested.sizeAuditTrail(freeByteCount: try MachineChecks.freeByteCount(in: directory.path))
        // These name the operator's files, since their copies do not exist yet.
        let given = requested.defaults.merging(file.operatorSettings) { $1 }.merging(requested.required) { $1 }
        let settings = try ServeSettings(SettingsSource(flags: given))
        guard let peerAddress = settings.peerAdvertise, let apiAddress = settings.apiAddress(port: settings.port) else {
            throw CommandFailure("the node has no address that others can dial; give --host")
        }
        try planCopies(of: &requested, among: given, &plan)
        let newFile = try file.adding(requested.required, defaults: requested.defaults)
        let ownCA = try options.readCABundle() ?? token?.details.ca
        try planOwnCA(ownCA, settings: given, &plan)
        if let files = settings.certificateFiles {
            try MachineChecks.checkCertificate(files, ca: ownCA, names: [apiAddress.host] + settings.tlsNames)
        }
        try await MachineChecks.checkOwnName(peerAddress.host)
        try await MachineChecks.checkPorts(settings)
        if token != nil { try await MachineChecks.checkAnyIsReachable(settings.joinAddresses) }
        try MachineChecks.checkDisk(settings)
        MachineChecks.checkClock()
        if given["proxy-protocol-from"] != nil, given["ops-listen"] == nil {
            FileHandles.warn("the load balancer has no port for its health check; give --ops-listen 0.0.0.0:9100")
        }
        try planBackupPlace(given, &plan)
        try await MachineChecks.checkBucket(given, isRequired: token == nil)
        try planConfiguration(newFile, &plan)
        if let token {
            planJoin(with: token, &plan)
        } else if let founding, let region = options.region {
            plan.add("Create a cluster for the region \(region) in \(directory.path)") {
                try SetupProgress.update { $0 = SetupProgress(phase: .preparing, founding: founding, region: region) }
                try service.conclave([
                    "operator", "init", "--no-root-key", "--region=\(region)", "--account=\(founding.account)",
                    "--data-dir=\(directory.path)", "--seal-key-file=\(sealKeyFile)", "--listen=\(apiAddress)",
                    "--peer-listen=\(peerAddress)",
                ])
            }
        } else {
            try planRestore(settings: given, api: apiAddress, peer: peerAddress, &plan)
        }
        return newFile.settings
    }

    /// Keeps a later phase, so that a failed join or restore does not make a wiped node look new.
    var phaseOfNewNode: SetupProgress.Phase { (progress?.phase ?? .preparing) == .preparing ? .preparing : .starting }

    private func checkFounding() throws -> SetupProgress.Founding {
        guard (progress?.phase ?? .preparing) == .preparing else {
            throw CommandFailure(
                "this machine was a node, and '\(directory.path)' has lost its data; mount its disk, rejoin "
                    + "with --join, or use --restore. To create a new, empty cluster instead, first delete '\(PackageFiles.progress)'"
            )
        }
        guard file.operatorSettings["join"] == nil else {
            throw CommandFailure(
                "'\(PackageFiles.configuration)' names a cluster to join; use --join, or remove that line")
        }
        try SettingParser.checkNewRegion(options.region ?? "")
        let founding = SetupProgress.Founding(
            account: options.account ?? AccountNumber.random(), shareCount: options.shareCount ?? 5,
            shareThreshold: options.shareThreshold ?? 3)
        guard let account = AccountID(founding.account), account != .nobody else {
            throw CommandFailure("'\(founding.account)' is not an account: give 12 digits")
        }
        guard ShareSet.split(.random(), into: founding.shareCount, threshold: founding.shareThreshold) != nil else {
            throw CommandFailure(
                "--share-threshold must be at least 2 and at most --share-count, which is at most \(ShareSet.countMax)")
        }
        return founding
    }

    private func readNodeToken() throws -> SetupToken {
        let token = try options.readToken()
        guard token.details.settings != nil else {
            throw CommandFailure("this token is for --runner; \(SetupToken.advice(for: .node))")
        }
        try token.checkTime(now: WallClock.seconds)
        return token
    }

    private func planDataDirectory(_ plan: inout SetupPlan) throws {
        guard !service.isActive else {
            throw CommandFailure(
                "the service runs, but '\(directory.path)' holds no node; first run: sudo systemctl stop conclave")
        }
        // `operator init` renames its draft last, so a cluster that still has it has never served.
        let draft = directory.keyringFile + ".draft"
        if progress?.phase == .preparing, progress?.founding != nil, PrivateFile.exists(draft) {
            let leftovers = ["state", "log", "snapshots", "identity", "incarnation"].map { "\(directory.path)/\($0)" }
            plan.add("Remove the unfinished cluster of the interrupted run") {
                // That run's `operator init` may still hold the lock, and finish.
                let script = #"test -e "$0" && rm -rf -- "$@" "$0""#
                try service.runAsUser(
                    ["flock", "--timeout=30", DirectoryLock.file(in: directory.path), "sh", "-c", script, draft]
                        + leftovers)
            }
        } else if progress?.restore != nil, PrivateFile.exists(DirectoryLock.file(in: directory.path)),
            !PrivateFile.exists(directory.knownNodesFile)
        {
            // A restore starts only in an empty directory, and writes the keyring last. No node has run here.
            plan.add("Remove the unfinished restore of the interrupted run") {
                let script =
                    #"test -e "$0/keyring" || find "$0/" -mindepth 1 -maxdepth 1 ! -name lost+found ! -name '*.key' "#
                    + "-exec rm -rf -- {} +"
                try service.runAsUser(
                    [
                        "flock", "--timeout=30", DirectoryLock.file(in: directory.path), "sh", "-c", script,
                        directory.path,
                    ])
            }
        } else {
            try directory.checkHasNoNode()
        }
        guard !SystemdService.hides(directory.path) else { throw Self.hiddenDirectoryError(directory.path) }
        if PrivateFile.exists(directory.path) {
            try planWriteAccess(to: directory.path, mayChangeOwner: true, &plan)
        } else {
            plan.add("Create \(directory.path)") {
                guard mkdir(directory.path, 0o700) == 0, lchown(directory.path, service.user, service.group) == 0 else {
                    throw CommandFailure(attempt: "create '\(directory.path)'")
                }
            }
        }
        if sealKeyFile == PackageFiles.sealKey, !PrivateFile.exists(sealKeyFile) {
            try plan.addFile(
                .random(count: 32), at: sealKeyFile, mode: 0o640, group: service.group, summary: "Create \(sealKeyFile)"
            )
        }
    }

    private func planJoin(with token: SetupToken, _ plan: inout SetupPlan) {
        plan.add("Join the cluster of the region \(token.details.region)") {
            try SetupProgress.update { $0 = SetupProgress(phase: phaseOfNewNode) }
            try service.conclave(["setup", "--join-step"], input: token.secret)
        }
    }

    /// Joins with the token on standard input. Joining before the unit starts shows a refusal to the operator, and
    /// keeps the token off the disk.
    static func joinAsServiceUser() async throws {
        let values = try ConfigurationFile.read().settings.merging(["seal-key-file": PackageFiles.sealKey]) { own, _ in
            own
        }
        let settings = try ServeSettings(SettingsSource(flags: values))
        guard let token = JoinToken(textFormat: try ValueInput.read(STDIN_FILENO, named: "the token")) else {
            throw CommandFailure("the token admits no node; \(SetupToken.advice(for: .node))")
        }
        let join = NodeJoin(
            settings: settings, directory: DataDirectory(path: settings.dataDirectory),
            logger: Logger(label: "conclave") { _ in SwiftLogNoOpLogHandler() }, processEvents: ProcessEvents(),
            token: token)
        do {
            guard try await join.run() else { throw CommandFailure("the join was interrupted") }
        } catch let failure as NodeJoin.Failure
            where [.refused(.tokenUnknown), .refused(.tokenExpired)].contains(failure.cause)
        {
            throw CommandFailure(
                "the token is used up, revoked or expired; \(SetupToken.advice(for: .node))\n"
                    + "If you have neither used nor revoked it, look for an unknown node in 'sudo conclave cluster status'."
            )
        }
    }
}
