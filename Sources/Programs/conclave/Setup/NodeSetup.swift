internal import ArgumentParser
internal import CommandLine
internal import Crypto
internal import Files
internal import Operator
internal import Telemetry

/// Sets up a node, or continues where an earlier run stopped.
struct NodeSetup {
    let options: SetupCommand
    let service: SystemdService
    /// The configuration and the progress before this run.
    let file: ConfigurationFile
    let progress: SetupProgress?
    let directory: DataDirectory

    var sealKeyFile: String { file.settings["seal-key-file"] ?? PackageFiles.sealKey }

    init(options: SetupCommand) throws {
        self.options = options
        service = try SystemdService("conclave")
        file = try ConfigurationFile.read()
        progress = try SetupProgress.read()
        directory = try file.dataDirectory
    }

    func run() async throws {
        let isNew = !directory.hasNode
        let isUnfinished = isNew || (progress?.phase ?? .done) != .done
        let isFounding = isNew ? options.role == .create : progress?.founding != nil
        if isFounding, !options.isDryRun { try MachineChecks.checkOutputIsKept() }
        var plan = SetupPlan()
        let settings = isNew ? try await planNewNode(&plan) : try checkExistingNode(&plan)
        let node = InstalledNode(service: service, directory: directory, settings: settings)
        if !node.hasOwnCertificate { try planCAExport(of: node, isUnfinished: isUnfinished, &plan) }
        if isUnfinished || !service.isActive || !service.isEnabled {
            plan.add("Enable and start conclave.service, and wait until the node serves") {
                if isUnfinished { try SetupProgress.update { $0.phase = .starting } }
                try service.enableAndStart()
                try await node.waitUntilServing()
            }
        } else if !options.isDryRun {
            try await node.waitUntilServing()
        }
        if !isNew, options.tokenFile != nil { try checkTokenIsOfCluster(of: node) }
        if !isNew, progress?.unshownRootKeys.isEmpty == false {
            plan.add("Deactivate the root key of the interrupted run") { try node.disableUnshownRootKeys() }
        }
        var result = SetupResult()
        let makesToken = options.next != .nothing && (isUnfinished || options.next != nil)
        if makesToken {
            plan.add("Create a token, if another machine is to follow") {
                result.token = try await node.makeToken(for: options.next, account: options.account)
            }
        }
        if isFounding {
            plan.add("Let the first account see the whole cluster") {
                guard let account = try SetupProgress.read()?.founding?.account else { return }
                try node.run("cluster", "account", "set", account)
            }
            plan.add("Create the root access key and the shares" + (isNew ? "" : ", which replace any shown before")) {
                result.keys = try SetupProgress.read()?.founding.map(node.makeFirstKeys)
            }
        }
        guard !options.isDryRun else { return plan.show(options.format) }
        if isFounding || makesToken { try FileHandles.makeOutputPrivate() }
        try await plan.perform()
        let members = try node.members()
        if let predecessor = members.predecessor {
            FileHandles.warn(
                "the lost node \(predecessor.id) had this address; remove it with: "
                    + node.commandLine("cluster replace --node \(predecessor.id) --with \(members.node)"))
        }
        if isUnfinished {
            result.newNode = SetupResult.NewNode(
                settings: settings, sealKeyFile: sealKeyFile,
                isSealKeyBesideData: MachineChecks.isSameFileSystem(sealKeyFile, directory.path),
                restore: try SetupProgress.read()?.restore)
        }
        try result.show(options.format, members: members, caFile: node.caFile)
        if isUnfinished { try SetupProgress.update { $0 = SetupProgress(phase: .done) } }
    }

    /// Refuses flags that describe another node than the existing one, and returns its settings.
    private func checkExistingNode(_ plan: inout SetupPlan) throws -> [String: String] {
        var wanted = try RequestedSettings(
            flags: options.settings.settingValues, host: options.host, configured: file.settings
        ).required
        for (name, copy) in Self.copies where file.settings[name] == copy {
            if let original = wanted[name], Self.isCopy(copy, upToDateWith: original) { wanted[name] = copy }
        }
        if let name = ConfigurationFile.firstDifference(of: wanted, from: file.settings) {
            throw CommandFailure(
                "this machine is a node already, and its \(name) is not '\(wanted[name] ?? "")'; to change that, "
                    + "edit '\(PackageFiles.configuration)' and run: sudo systemctl restart conclave")
        }
        if let region = options.region, try region != directory.region() {
            throw CommandFailure(
                "this machine is a node of another region than \(region) already; a region cannot be renamed")
        }
        if options.role == .join, file.settings["join"] == nil {
            throw CommandFailure("this machine has a cluster of its own; \(startOverAdvice)")
        }
        if options.role == .restore, progress?.restore == nil {
            throw CommandFailure("this machine is a node already, so nothing is restored; \(startOverAdvice)")
        }
        if let restore = progress?.restore, options.restore.moment != nil,
            options.restore.earlierMoment != restore.moment
        {
            throw CommandFailure(
                "an earlier run has restored the state of '\(restore.moment ?? "latest")'; \(startOverAdvice)")
        }
        try planOwnCA(try options.readCABundle(), settings: file.settings, &plan)
        return file.settings
    }

    private func checkTokenIsOfCluster(of node: InstalledNode) throws {
        guard let cluster = try? node.members().clusterId else {
            return FileHandles.warn("this machine is a node already, so the token is not used")
        }
        guard try options.readToken().details.cluster == cluster else {
            throw CommandFailure("this machine is a node of another cluster than the token's; \(startOverAdvice)")
        }
    }

    private var startOverAdvice: String {
        "setup deletes no data, so stop the service and move '\(directory.path)' away first"
    }

    private func planCAExport(of node: InstalledNode, isUnfinished: Bool, _ plan: inout SetupPlan) throws {
        let path = PackageFiles.ca
        func isCurrent() -> Bool { node.caFile != nil && (try? TextFile.read(path)) == (try? node.clientCA()) }
        if directory.hasNode, isCurrent() { return }
        guard isUnfinished || node.caFile == nil else {
            return FileHandles.warn(
                "'\(path)' is not the cluster's current CA; to renew it, delete it and run setup again")
        }
        if node.caFile != nil, node.settings.values.contains(path) {
            throw CommandFailure("a setting uses '\(path)', where setup puts the cluster's CA; rename that file")
        }
        let backup = "\(path).\(WallClock.seconds)"
        plan.add(
            "Write the CA certificate for clients to \(path)"
                + (node.caFile == nil ? "" : "; keep a different one as \(backup)")
        ) {
            if isCurrent() { return }
            if node.caFile != nil { try DurableFile.rename(path, to: backup) }
            try PackageFiles.write(node.run("cluster", "authority"), to: path)
        }
    }
}
