internal import API
internal import Access
internal import AuditRecords
internal import AuditTrail
internal import ClusterIdentity
internal import CommandLine
internal import Glibc
internal import Keyring
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Operator
internal import PeerLinks
internal import Processes
internal import State
internal import Telemetry

internal import struct Raft.Membership
internal import struct Raft.NodeID

/// Runs a node from startup to shutdown.
struct NodeProcess {
    let settings: ServeSettings
    let directory: DataDirectory
    let logger: Logger
    let findings: FindingRegistry
    /// A node is ready once its admin socket answers. Waiting for a seal or a majority would block the machine's boot.
    let systemd: SystemdNotifier
    let processEvents = ProcessEvents()
    let certificate = ServedCertificate()
    let clientTrust = ClientTrust()
    let apiListener = APIListenerState()

    init(_ settings: ServeSettings) {
        self.settings = settings
        directory = DataDirectory(path: settings.dataDirectory)
        let level = settings.logLevel
        logger = Logger(label: "conclave") { _ in JSONLogHandler(logLevel: level) }
        systemd = SystemdNotifier(logger: logger)
        // The `short-schedules` setting caps the delay before a health problem is reported at five seconds. That is
        // still long enough that one failed check of the snapshot directory is not reported.
        findings = FindingRegistry(logger: logger, gracePeriodMax: settings.allowsShortSchedules ? .seconds(5) : nil)
    }

    /// Opens the data directory, serves until asked to stop, and shuts down.
    func run() async throws {
        ProcessRestart.preallocateArguments()
        if let notice = Release.quickBuildNotice { logger.warning("\(notice)") }
        warnOfUnknownVariables()
        logDroppedConnections()
        // Validate the certificate before the node joins or opens anything.
        if let files = settings.certificateFiles {
            _ = try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
        }
        try directory.checkUpgradeHold()
        guard try await joinOrLockDirectory(), case (let keyring, var startupRecords)? = try await openKeyring() else {
            return logger.notice("stopped")
        }
        let region = try directory.region()
        let identity = try NodeIdentity.read(from: directory.identityFile, keyring: keyring)
        try directory.repairCAFile(identity.authorityPEM)
        guard let store = try await openVerifiedStore(keyring, region, identity, records: &startupRecords) else {
            if processEvents.stopCause == .closed { try ProcessRestart.restartNow() }
            if case .node(let reason) = processEvents.stopCause { throw CommandFailure(reason) }
            return logger.notice("stopped")
        }

        let taskCounter = EventLoopTaskCounter()
        let (node, starts) = try await start(identity, store, startupRecords, taskCounter)
        try await serve(node, starts, identity, taskCounter)
        for capability in node.capabilities.reversed() { await capability.close() }
        if node.capabilities.isEmpty { node.trail?.close() }
        await node.member.close()

        if processEvents.stopCause == .closed { try ProcessRestart.restartNow() }
        if case .node = processEvents.stopCause { try recordRemoval() }
        logger.notice("stopped")
    }

    private func warnOfUnknownVariables() {
        let unknownVariables = EnvironmentVariables.unknownNames(
            among: EnvironmentVariables.names, settings: ServeSettings.names
        ).map { Logger.MetadataValue.string($0) }
        if !unknownVariables.isEmpty {
            logger.warning(
                "environment variables that are not settings are ignored",
                metadata: ["variables": .array(unknownVariables)])
        }
    }

    /// - Returns: False if the node is asked to stop before it has joined.
    private func joinOrLockDirectory() async throws -> Bool {
        if !directory.hasNode, !settings.joinAddresses.isEmpty {
            systemd.report("joining the cluster")
            let join = NodeJoin(settings: settings, directory: directory, logger: logger, processEvents: processEvents)
            guard try await join.run() else { return false }
        } else {
            try directory.lock()
        }
        for file in [directory.apiAddressFile, directory.opsAddressFile] { unlink(file) }
        return true
    }

    /// - Returns: The keyring and the audit records of how it was unsealed; nil if the node is asked to stop first.
    private func openKeyring() async throws -> (keyring: Keyring, records: [AuditRecord])? {
        let unsealer = try Conclave.unsealer.init(
            in: directory, sealKeyFile: settings.sealKeyFile, findings: findings, logger: logger)
        if let keyring = try await unsealer.openWithoutWaiting() { return (keyring, []) }
        return try await withAdminListeners(unsealer.responder, status: "sealed; run 'conclave status'") {
            line, channel in
            Conclave.adminRequests.parse(line) != nil ? await unsealer.answer(line, on: channel) : .unknownRequest
        } during: {
            // Ignore a port conflict here; the node reports it once it is unsealed.
            let peerListener = try? await SealedNodeListener(
                host: settings.peerHost, port: settings.peerPort, on: MultiThreadedEventLoopGroup.singleton.next())
            let opened = try await unsealer.waitUntilOpened(processEvents)
            await peerListener?.close()
            return opened
        }
    }

    /// Runs each capability's `startEarly`, which must precede peer traffic, and then starts the cluster member.
    ///
    /// - Returns: The node, and the last step of each capability's start.
    private func start(
        _ identity: NodeIdentity, _ store: StateStore, _ startupRecords: [AuditRecord],
        _ taskCounter: EventLoopTaskCounter
    ) async throws -> (NodeContext, [ConfiguredCapability.Start]) {
        let data = try NodeData(
            directory: directory, store: store, node: identity.node, reserveFreeByteCount: settings.reserveFreeByteCount
        )
        // This group is never shut down, since a DNS lookup for a peer may finish after everything else.
        let nodeGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: taskCounter)
        var startingNode = StartingNode(
            id: identity.node, store: store, directory: directory, settings: settings.shared,
            eventLoop: nodeGroup.next(), processEvents: processEvents, startupRecords: startupRecords,
            member: runningMemberConfiguration(data.settings, identity, store.keyring), logger: logger)
        let starts = try settings.capabilities.map { try $0.startEarly(&startingNode) }

        let member: ClusterMember
        do {
            try refuseIfRemoved(identity.node, store)
            member = try await startMember(startingNode)
        } catch let damage as StateDamage {
            // Opening the Raft log can show that it no longer has the entries that follow the stored state. The earlier
            // verification of the store cannot detect that.
            try recordDamage(damage)
            try ProcessRestart.restartNow()
        }

        let node = NodeContext(
            member: member, store: store, directory: directory, trail: startingNode.member.node.trail,
            counters: RequestCounters(services: Conclave.services), auditActions: Conclave.auditActions,
            findingCatalog: FindingCatalog(Conclave.findingCodes), findings: findings, certificate: certificate,
            logger: logger)
        return (node, starts)
    }

    private func startMember(_ node: StartingNode) async throws -> ClusterMember {
        let logger = logger
        do {
            return try await Self.startListener("peer-listen", settings.peerHost, settings.peerPort) {
                try await ClusterMember.start(
                    node.member, store: node.store, eventLoop: node.eventLoop, logger: logger,
                    fatal: { message in
                        logger.critical("the node stops at once", metadata: ["error": "\(message)"])
                        // Use `_exit` rather than `exit`: nothing may run after this, and above all nothing may be
                        // acknowledged.
                        _exit(1)
                    },
                    // May be called several times, since each peer can report that this node was removed.
                    ended: { [processEvents] in processEvents.stop(.node($0)) })
            }
        } catch PeerTransportError.tls where !node.member.identity.isIntact {
            throw CommandFailure(
                "'\(directory.identityFile)' holds a damaged certificate; put back a copy, or \(NodeIdentity.replacementAdvice)"
            )
        }
    }

    /// The part of the configuration that a repair needs too.
    func memberConfiguration(_ node: NodeSettings, _ identity: NodeIdentity) -> ClusterMember.Configuration {
        ClusterMember.Configuration(
            node: node, identity: identity, identityFile: directory.identityFile,
            knownNodesFile: directory.knownNodesFile,
            upgradeHoldFile: directory.upgradeHoldFile, listenHost: settings.peerHost, listenPort: settings.peerPort,
            peerAddress: settings.peerAdvertise, version: Release.version)
    }

    private func runningMemberConfiguration(_ node: NodeSettings, _ identity: NodeIdentity, _ keyring: Keyring)
        -> ClusterMember.Configuration
    {
        var configuration = memberConfiguration(node, identity)
        configuration.keyringFile = directory.keyringFile
        configuration.clockJumpFile = settings.acceptsClockJumps ? nil : directory.clockJumpFile
        configuration.logConflictFile = directory.logConflictFile
        configuration.divergenceMarkerFile = directory.divergenceMarkerFile
        if settings.allowsShortSchedules { configuration.verificationInterval = .seconds(5) }
        configuration.onDamage = { restart(after: $0, source: $1) }
        configuration.joinAddresses = settings.joinAddresses
        configuration.updateClientTrust = { [clientTrust, directory] in
            try await clientTrust.apply($0, in: directory, keyring: keyring)
        }
        configuration.apiCertificate = { [certificate] in certificate.report }
        configuration.findingsQueryHandler = { [findings] in await findings.encoded(refreshing: $0) }
        return configuration
    }

    // MARK: Removed nodes

    private func refuseIfRemoved(_ node: NodeID, _ store: StateStore) throws {
        guard let record = try store.node(node) else { return }
        // A peer's report that this node's own state does not confirm must not cost it its vote later.
        if record.state == .active { unlink(directory.removedMarkerFile) }
        guard record.state != .active, try !canStillVote(node, store) else { return }
        try recordRemoval()
        throw CommandFailure(
            "node \(node) was removed from the cluster and cannot come back; join again with an empty data directory")
    }

    /// A removed node keeps voting until the membership change commits, since the others may need its vote for that
    /// very change.
    private func canStillVote(_ node: NodeID, _ store: StateStore) throws -> Bool {
        guard !PrivateFile.exists(directory.removedMarkerFile), let storedMembership = try store.committedMembership()
        else {
            return false
        }
        return Membership(encoded: storedMembership.encoded)?.contains(node) == true
    }

    private func recordRemoval() throws {
        // Best effort: without the marker file, the other nodes report the removal again at the next start.
        try? TextFile.write("", to: directory.removedMarkerFile)
        guard let path = try settings.shared.orchestrator?.moveRemovedNodeAside(in: directory) else { return }
        logger.notice("the data of the removed node is set aside", metadata: ["directory": "\(path)"])
    }
}
