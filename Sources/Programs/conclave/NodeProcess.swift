internal import API
internal import Access
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import Backups
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPServer
internal import Keyring
internal import Kubernetes
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Operator
internal import PeerLinks
internal import Processes
internal import Replicas
internal import Seals
internal import State
internal import TLS
internal import Telemetry

internal import struct Raft.Membership
internal import struct Raft.NodeID

/// Runs a node from startup to shutdown.
struct NodeProcess {
    let settings: ServeSettings
    let directory: DataDirectory
    let logger: Logger
    private let certificate = ServedCertificate()
    private let clientTrust = ClientTrust()
    private let apiListener = APIListenerState()
    let findings: FindingRegistry

    init(_ settings: ServeSettings) {
        self.settings = settings
        directory = DataDirectory(path: settings.dataDirectory)
        let level = settings.logLevel
        logger = Logger(label: "conclave") { _ in JSONLogHandler(logLevel: level) }
        // With short schedules, a finding's grace period is capped at five seconds, which still outlasts one failed
        // check of the snapshot directory.
        findings = FindingRegistry(logger: logger, gracePeriodMax: settings.allowsShortSchedules ? .seconds(5) : nil)
    }

    /// Opens the data directory, serves until asked to stop, and shuts down.
    func run() async throws {
        let processEvents = ProcessEvents()
        ProcessRestart.preallocateArguments()
        let unknownVariables = EnvironmentVariables.unknownNames(
            among: EnvironmentVariables.names, settings: ServeSettings.names
        ).map { Logger.MetadataValue.string($0) }
        if !unknownVariables.isEmpty {
            logger.warning(
                "environment variables that are not settings are ignored",
                metadata: ["variables": .array(unknownVariables)])
        }
        // Validate the Helm chart's plan and the certificate before the node joins or opens anything.
        _ = try ChartPlan.fromEnvironment()
        if let files = settings.certificateFiles {
            _ = try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
        }
        if !directory.hasNode, !settings.joinAddresses.isEmpty {
            let join = NodeJoin(settings: settings, directory: directory, logger: logger, processEvents: processEvents)
            guard try await join.run() else { return logger.notice("stopped") }
        } else {
            try directory.lock()
        }
        for file in [directory.apiAddressFile, directory.opsAddressFile] { unlink(file) }
        guard case (let keyring, var startupRecords)? = try await openKeyring(processEvents) else {
            return logger.notice("stopped")
        }
        let region = try directory.region()
        let identity = try NodeIdentity.read(from: directory.identityFile, keyring: keyring)
        try directory.repairCAFile(identity.authorityPEM)
        guard
            let store = try await openVerifiedStore(keyring, region, identity, processEvents, records: &startupRecords)
        else {
            if processEvents.stopCause == .closed { try ProcessRestart.restartNow() }
            if case .node(let reason) = processEvents.stopCause { throw CommandFailure(description: reason) }
            return logger.notice("stopped")
        }
        let data = try NodeData(
            directory: directory, store: store, node: identity.node, reserveFreeByteCount: settings.reserveFreeByteCount
        )
        let taskCounter = EventLoopTaskCounter()
        // This group is never shut down, since a DNS lookup for a peer may finish after everything else.
        let nodeGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: taskCounter)
        // The region listener, the audit trail and the closer are needed as soon as the first peer message arrives,
        // which is before capabilities start.
        let regionListener = RegionListener(store: store, group: MultiThreadedEventLoopGroup.singleton)
        let trail = try settings.audit.map {
            try Trail(of: identity.node, in: directory, $0, store: store, keyring: keyring, logger: logger)
        }
        let closer = NodeCloser(
            closeMarker: CloseMarker(of: directory), store: store, trail: trail, process: processEvents, logger: logger)
        // If auditing is known to be on, write the startup records now, since startup may still fail.
        let isAuditOn = trail?.recording.isOn == true
        for record in startupRecords where isAuditOn { _ = trail?.append(record, on: nodeGroup.next()) }
        let member: ClusterMember
        do {
            member = try await startMember(
                data, identity, regionListener, trail, closer, on: nodeGroup.next(), processEvents)
        } catch let
            damage as StateDamage
        {
            // Only the log can reveal that an otherwise intact state is too old.
            try recordDamage(damage)
            try ProcessRestart.restartNow()
        }
        let copier = TrailCopier(
            clusterMember: member, store: store, trail: trail, in: directory, retention: settings.auditRetention,
            reserveByteCount: settings.reserveFreeByteCount, logger: logger)
        let audit = await startAudit(trail, isAuditOn ? [] : startupRecords, copier)
        var earlyComponents: [any Sendable] = [
            regionListener, closer, SealKeyProvider(keyFile: settings.sealKeyFile, clusterID: keyring.clusterID),
            settings.backups,
        ]
        earlyComponents.append(copier)
        if let audit { earlyComponents.append(audit) }
        let node = NodeContext(
            member: member, store: store, directory: directory, trail: trail,
            counters: RequestCounters(services: Conclave.services),
            statusFlags: Conclave.statusFlags, findings: findings, dependencies: earlyComponents, logger: logger)
        try await runCapabilities(node, identity, audit, taskCounter, processEvents)
        await member.close()
        if processEvents.stopCause == .closed { try ProcessRestart.restartNow() }
        if case .node = processEvents.stopCause {
            // Best effort: without the marker file, the other nodes report the removal again at the next start.
            if try store.node(identity.node)?.state != .active {
                try? TextFile.write("", to: directory.removedMarkerFile)
            }
            try setAsideRemovedNodeData()
        }
        logger.notice("stopped")
    }

    /// Starts the capabilities and listeners, serves until asked to stop, and closes them.
    private func runCapabilities(
        _ node: NodeContext, _ identity: NodeIdentity, _ audit: NodeAudit?, _ taskCounter: EventLoopTaskCounter,
        _ processEvents: ProcessEvents
    ) async throws {
        let capabilities = Conclave.capabilities.map { $0.init(on: node) }
        let handler = AdminHandler(node, capabilities: capabilities)
        let admin = try await AdminServer.start(
            at: directory.adminSocket, group: MultiThreadedEventLoopGroup.singleton, shortcut: node.answerWhileDiskHangs
        ) {
            await handler.answer($0, on: $1)
        }
        let findingMonitor = FindingMonitor(node, capabilities: capabilities, certificate: certificate)
        let budget = FileDescriptorBudget(settings, logger: logger)
        let pages = OpsPages(
            node: node, capabilities: capabilities, certificate: certificate, api: apiListener, work: taskCounter)
        let opsServer = try await startOpsServer(
            OpsResponder(health: { pages.health }, metrics: { pages.metrics }), budget)
        if let clusterRecord = try await waitForClusterRecord(node.store, with: identity, processEvents) {
            await audit?.waitForSwitchState()
            let services = makeServices(node, capabilities, audit?.recorder, budget)
            let housekeeping = Housekeeping { services.everySecond() }
            let member = node.member
            let leaderTasks: [any LeaderTask] = [
                Migrator(logger: logger), Rekeyer(member, logger: logger), CARotator(member, logger: logger),
            ]
            await member.node.lead(with: capabilities.flatMap { $0.serve(services) } + leaderTasks)
            node.startServing(services)
            findingMonitor.triggerRound()
            try await serveClients(node, services, clusterRecord, budget, processEvents)
            await member.node.lead(with: [])
            housekeeping.close()
        } else {
            logStopReason(processEvents)
        }
        unlink(directory.opsAddressFile)
        await opsServer?.shutdown(grace: .seconds(1))
        await admin.close()
        await findingMonitor.close()
        for capability in capabilities.reversed() { await capability.close() }
    }

    /// Creates the node's single ``Services``, whose caches are shared by API calls, admin requests and leader tasks.
    private func makeServices(
        _ node: NodeContext, _ capabilities: [any Capability], _ recorder: CallRecorder?, _ budget: FileDescriptorBudget
    ) -> Services {
        let log = node.member.node
        let clock = node.member.node.clock
        let components = capabilities.flatMap { $0.makeComponents() } + [AdminQueryContext(on: node)]
        return Services(
            state: ReplicatedState(
                store: node.store, log: log, applier: log.applier, components: components, logger: logger),
            offering: Conclave.services, requestsPerSecondMax: settings.requestsPerSecondMax,
            watchersMax: budget.watchersMax,
            allowsShortSchedules: settings.allowsShortSchedules, recorder: recorder, clock: { clock.now })
    }

    /// - Returns: The keyring and the audit records of how it was unsealed; nil if the node is asked to stop first.
    private func openKeyring(_ processEvents: ProcessEvents) async throws -> (keyring: Keyring, records: [AuditRecord])?
    {
        let sealedKeyring = try SealedKeyring(path: directory.keyringFile)
        let keyProvider = SealKeyProvider(keyFile: settings.sealKeyFile, clusterID: sealedKeyring.clusterID)
        let closeMarker = CloseMarker(of: directory)
        if !closeMarker.state.isClosed, let keyring = try await keyProvider.openWithFileSeals(sealedKeyring) {
            return (keyring, [])
        }
        let sealedNode = SealedNode(
            sealedKeyring, keyProvider: keyProvider, closeMarker: closeMarker, findings: findings, logger: logger)
        let admin = try await AdminServer.start(at: directory.adminSocket, group: MultiThreadedEventLoopGroup.singleton)
        {
            Conclave.isKnownRequest($0) ? await sealedNode.answer($0, on: $1) : .unknownRequest
        }
        // Start this after the admin socket, so that a script can unseal the node as soon as /health reports "sealed".
        let opsServer = try await startOpsServer(sealedNode.responder, FileDescriptorBudget(settings, logger: .quiet))
        // Ignore a port conflict here; the node reports it once it is unsealed.
        let peerListener = try? await SealedNodeListener(
            host: settings.peerHost, port: settings.peerPort, on: MultiThreadedEventLoopGroup.singleton.next())
        let unsealResult = try await sealedNode.waitUntilOpened(processEvents)
        await peerListener?.close()
        unlink(directory.opsAddressFile)
        await opsServer?.shutdown(grace: .seconds(1))
        await admin.close()
        return unsealResult
    }

    private func startAudit(_ trail: Trail?, _ startupRecords: [AuditRecord], _ copier: TrailCopier) async -> NodeAudit?
    {
        guard let trail, let settings = settings.audit else {
            if Glibc.access(directory.auditDirectory, F_OK) == 0 {
                logger.warning(
                    "this node has kept an audit trail, and now answers calls without a record; remove the setting audit"
                )
            }
            return nil
        }
        return await NodeAudit(
            trail, settings, startupRecords: startupRecords, copier: copier, in: directory, logger: logger)
    }

    private func startMember(
        _ data: NodeData, _ identity: NodeIdentity, _ regionListener: RegionListener, _ trail: Trail?,
        _ closer: NodeCloser,
        on eventLoop: any EventLoop,
        _ processEvents: ProcessEvents
    ) async throws -> ClusterMember {
        if let ownRecord = try data.store.node(identity.node), ownRecord.state != .active,
            try !canStillVote(identity.node, data.store)
        {
            try setAsideRemovedNodeData()
            throw CommandFailure(
                description:
                    "node \(identity.node) was removed from the cluster and cannot come back; join again with an empty data directory"
            )
        }
        var configuration = memberConfiguration(data.settings, identity)
        configuration.keyringFile = directory.keyringFile
        configuration.logConflictFile = directory.logConflictFile
        configuration.outvotedFile = directory.outvotedFile
        if settings.allowsShortSchedules { configuration.verificationInterval = .seconds(5) }
        configuration.onDamage = { restart(after: $0, source: $1, processEvents) }
        configuration.joinAddresses = settings.joinAddresses
        configuration.protocols = regionListener.channelInitializers
        configuration.crossClusterProtocol = regionListener.linkProtocol
        configuration.closeNode = { closer.close($0) }
        configuration.updateClientTrust = { [clientTrust, directory] in try await clientTrust.apply($0, in: directory) }
        configuration.node.trail = trail
        configuration.auditQueryHandler = { await TrailRequest.answer($0, from: trail) }
        configuration.findingsQueryHandler = { [findings] in findings.encoded }
        let logger = logger
        return try await Self.startListener("peer-listen", settings.peerHost, settings.peerPort) {
            try await ClusterMember.start(
                configuration, store: data.store, eventLoop: eventLoop, logger: logger,
                fatal: { message in
                    logger.critical("the node stops at once", metadata: ["error": "\(message)"])
                    // Use `_exit` rather than `exit`: nothing may run after this, and above all nothing may be
                    // acknowledged.
                    _exit(1)
                },
                // May be called several times, since each peer can report it.
                ended: { processEvents.stop(.node($0)) })
        }
    }

    func memberConfiguration(_ node: NodeSettings, _ identity: NodeIdentity) -> ClusterMember.Configuration {
        ClusterMember.Configuration(
            node: node, identity: identity, identityFile: directory.identityFile,
            knownNodesFile: directory.knownNodesFile,
            upgradeHoldFile: directory.upgradeHoldFile, listenHost: settings.peerHost, listenPort: settings.peerPort,
            peerAddress: settings.peerAdvertise, version: Release.version)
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

    /// Under the Helm chart, moves a removed node's data aside: nobody empties the volume by hand, and the cluster may
    /// scale up again.
    private func setAsideRemovedNodeData() throws {
        guard try ChartPlan.fromEnvironment() != nil else { return }
        let path = try PodVolume(directory).moveRemovedNodeAside()
        logger.notice("the data of the removed node is set aside", metadata: ["directory": "\(path)"])
    }

    /// Logs why the node stops. Call it after the last log line about serving clients, or a removed node would appear
    /// to keep running.
    private func logStopReason(_ processEvents: ProcessEvents) {
        if case .node(let reason) = processEvents.stopCause {
            return logger.notice("the node stops", metadata: ["reason": "\(reason)"])
        }
        if processEvents.stopCause == .closed { return logger.warning("an operator closes the cluster") }
        logger.notice("stopping: another node takes the lead if this one has it; requests that have begun are finished")
    }

    /// Starts a listener, and turns a bind or DNS failure into an error that names the address and its setting.
    static func startListener<Server>(
        _ setting: String, _ host: String, _ port: Int, _ start: () async throws -> Server
    ) async throws -> Server {
        do {
            return try await start()
        } catch let error as IOError {
            throw CommandFailure(
                description:
                    "cannot listen on port \(port) of '\(host)' (\(setting)): \(String(cString: strerror(error.errnoCode)))"
            )
        } catch is SocketAddressError.UnknownHost {
            throw CommandFailure(
                description: "cannot listen at '\(host)' (\(setting)): no address of this name can be found")
        }
    }

    /// Returns the cluster record from which the API certificate is issued. A node that has just joined first waits
    /// until it has applied its own admission, since earlier entries may name a CA that has been dropped.
    ///
    /// - Returns: Nil if the node is asked to stop first, which always happens to a removed node.
    private func waitForClusterRecord(_ store: StateStore, with identity: NodeIdentity, _ processEvents: ProcessEvents)
        async throws -> ClusterRecord?
    {
        var hasLogged = false
        while !processEvents.isStopping {
            let ownRecord = try store.node(identity.node)
            if ownRecord?.state == .active, let record = try store.clusterRecord() { return record }
            if !hasLogged {
                logger.notice(
                    ownRecord == nil
                        ? "catching up with the cluster before clients are served"
                        : "this node is being removed; it serves no clients, and votes until the removal is complete")
            }
            hasLogged = true
            try await Task.sleep(for: .milliseconds(50))
        }
        return nil
    }

    private func serveClients(
        _ node: NodeContext, _ services: Services, _ clusterRecord: ClusterRecord, _ budget: FileDescriptorBudget,
        _ processEvents: ProcessEvents
    ) async throws {
        let member = node.member
        let store = node.store
        let counters = node.counters
        let region = node.store.scope.region
        let issuedAt = try await member.certificateTime()
        let tls = TLSContextBox(
            try TLSContext.api(credential: try refreshCredential(clusterRecord, store, at: issuedAt)))
        let server = try await Self.startListener("listen", settings.host, settings.port) {
            try await HTTPServer.start(
                serverConfiguration(budget), tls: tls, responder: makeResponder(services, counters, region),
                logger: logger)
        }
        clientTrust.setListener(
            ClientTrust.Listener(server: server, certificate: settings.certificateFiles == nil ? certificate : nil) {
                clusterRecord in
                guard let now = member.node.clock.trustedNow else {
                    throw CommandFailure(description: "no majority confirms this node's clock")
                }
                tls.replace(
                    with: try TLSContext.api(
                        credential: try refreshCredential(clusterRecord, store, at: now.millisecondsSince1970 / 1_000)))
            })
        apiListener.isListening = true
        enableRestartAfterCrash()
        if !processEvents.isStopping { try announceAPIAddress(server, member) }

        // Renew as soon as the clock is confirmed: after months without power, a certificate issued with an unconfirmed
        // clock has already expired.
        member.node.clock.whenConfirmed { processEvents.runHourlyWork() }
        await renewCertificate(until: processEvents, tls, clusterRecord, store, member.node.clock, issuedAt: issuedAt)

        apiListener.isListening = false
        logStopReason(processEvents)
        unlink(directory.apiAddressFile)
        let isClosing = processEvents.stopCause == .closed
        if !isClosing { await member.resignLeadership() }
        // Shutdown closes idle connections, which can race with a client's request. A pod has left its Service by now,
        // so let its clients move to other nodes first.
        if processEvents.stopCause == .signal, (try? ChartPlan.fromEnvironment()) != nil {
            await server.retireConnections(idleGrace: .seconds(3))
        }
        await server.shutdown(grace: isClosing ? .zero : .seconds(Int64(settings.shutdownGraceSeconds)))
    }

    func startOpsServer(_ responder: OpsResponder, _ budget: FileDescriptorBudget) async throws -> HTTPServer? {
        guard let address = settings.opsAddress else { return nil }
        var configuration = HTTPServer.Configuration()
        configuration.host = address.host
        configuration.port = address.port
        configuration.connectionsMax = budget.opsConnectionsMax
        let server = try await Self.startListener("ops-listen", address.host, address.port) {
            try await HTTPServer.start(
                configuration, tls: nil, responder: responder, group: MultiThreadedEventLoopGroup.singleton,
                logger: logger)
        }
        try TextFile.write(
            SocketAddress.text(address.host, server.address.port ?? address.port) + "\n", to: directory.opsAddressFile)
        return server
    }

    private func makeResponder(_ services: Services, _ counters: RequestCounters, _ region: String) -> SiteResponder {
        let keys = AccessKeyCache(services, logger: logger)
        let hosts: @Sendable () -> [String] = { [certificate] in certificate.hosts }
        let api = APIResponder(services: services, counters: counters, knownHosts: hosts, logger: logger) { service in
            RequestVerifier(region: region, service: service, acceptsPresigned: true) {
                keys.find($0, sessionToken: $1)
            }
        }
        return SiteResponder(fallback: api, services, knownHosts: hosts)
    }

    /// Waits for the stop request, renewing the certificate in the meantime.
    private func renewCertificate(
        until processEvents: ProcessEvents, _ tls: TLSContextBox, _ clusterRecord: ClusterRecord, _ store: StateStore,
        _ clock: ClusterClock, issuedAt: Int64
    ) async {
        var issuedAt = issuedAt
        for await event in processEvents.events {
            let now = WallClock.now
            let seconds = now.millisecondsSince1970 / 1_000
            switch event {
            case .stop: return
            case .reload: break
            case .hour:
                if settings.certificateFiles != nil
                    || (issuedAt..<issuedAt + NodeCertificate.renewalSeconds).contains(seconds)
                {
                    continue
                }
            }
            guard settings.certificateFiles != nil || clock.verdict(on: now) == .confirmed else {
                logger.warning(
                    "no certificate is issued until a majority confirms this node's clock; the old one stays in use")
                continue
            }
            do {
                tls.replace(
                    with: try TLSContext.api(
                        credential: try refreshCredential(
                            try store.clusterRecord() ?? clusterRecord, store, at: seconds)))
                issuedAt = seconds
                logger.notice("new connections get the new certificate")
            } catch {
                logger.error(
                    "the certificate cannot be replaced; the old one stays in use", metadata: ["error": "\(error)"])
            }
        }
    }

    /// Loads or issues the API's certificate and key, and records the certificate as the one being served.
    private func refreshCredential(_ record: ClusterRecord, _ store: StateStore, at seconds: Int64) throws -> Credential
    {
        let credential = try makeCredential(record, store, at: seconds)
        try certificate.update(credential)
        return credential
    }

    private func makeCredential(_ record: ClusterRecord, _ store: StateStore, at seconds: Int64) throws -> Credential {
        if let files = settings.certificateFiles {
            return try NodeCertificate.load(certificateFile: files.certificate, keyFile: files.key)
        }
        let names = try CertificateNames.read(directory, additionalNames: settings.apiHosts)
        return try NodeCertificate.issue(names: names, record: record, store: store, now: seconds)
    }

    private func serverConfiguration(_ budget: FileDescriptorBudget) -> HTTPServer.Configuration {
        var configuration = HTTPServer.Configuration()
        configuration.host = settings.host
        configuration.port = settings.port
        configuration.eventLoopCount = settings.eventLoopCount
        configuration.connectionsMax = budget.clientConnectionsMax
        configuration.longPollConnections = budget.dedicatedWatcherCount
        return configuration
    }

    private func announceAPIAddress(_ server: HTTPServer, _ member: ClusterMember) throws {
        guard let port = server.address.port else {
            throw CommandFailure(description: "'\(settings.host)' is not an Internet address")
        }
        let text = SocketAddress.text(settings.host, port)
        logger.notice(
            "serving the Secrets Manager API",
            metadata: ["address": "\(text)", "event_loops": "\(settings.eventLoopCount)"])
        if let address = settings.apiAddress(port: port) { member.announce(apiAddress: address) }
        try TextFile.write(text + "\n", to: directory.apiAddressFile)
    }
}
