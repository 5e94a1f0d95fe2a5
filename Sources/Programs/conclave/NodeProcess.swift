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

/// A node from its start to its stop.
struct NodeProcess {
    let settings: ServeSettings
    let directory: DataDirectory
    let logger: Logger
    private let certificate = ServedCertificate()
    private let clientTrust = ClientTrust()
    private let api = APIPresence()
    let findings: FindingBoard

    init(_ settings: ServeSettings) {
        self.settings = settings
        directory = DataDirectory(path: settings.dataDirectory)
        let level = settings.logLevel
        logger = Logger(label: "conclave") { _ in JSONLogHandler(logLevel: level) }
        // Five seconds still outlast one failed check of the snapshot directory.
        findings = FindingBoard(logger: logger, graceMax: settings.takesShortSchedules ? .seconds(5) : nil)
    }

    /// Opens the data, serves until a signal asks for the stop, and closes the data.
    func run() async throws {
        let process = ProcessEvents()
        ProcessRestart.prepare()
        let slips = Variables.unknown(among: Variables.names, settings: ServeSettings.names).map { Logger.MetadataValue.string($0) }
        if !slips.isEmpty { logger.warning("environment variables that are no settings are ignored", metadata: ["variables": .array(slips)]) }
        // Before the node joins or opens anything.
        _ = try ChartPlan.given()
        if let files = settings.certificateFiles { _ = try NodeCertificate.load(certificate: files.certificate, key: files.key) }
        if !directory.holdsNode, !settings.joinAddresses.isEmpty {
            let join = NodeJoin(settings: settings, directory: directory, logger: logger, process: process)
            guard try await join.run() else { return logger.notice("stopped") }
        } else {
            try directory.lock()
        }
        for file in [directory.addressFile, directory.opsAddressFile] { unlink(file) }
        guard case (let keyring, var opening)? = try await openKeyring(process) else { return logger.notice("stopped") }
        let region = try directory.region()
        let identity = try NodeIdentity.read(from: directory.identityFile, keyring: keyring)
        try directory.mendAuthorityCertificate(identity.authorityPEM)
        guard let store = try await openVerifiedStore(keyring, region, identity, process, records: &opening) else {
            if process.stopCause == .closed { try ProcessRestart.now() }
            if case .node(let reason) = process.stopCause { throw CommandFailure(description: reason) }
            return logger.notice("stopped")
        }
        let data = try NodeData(directory: directory, store: store, node: identity.node, reserveFreeByteCount: settings.reserveFreeByteCount)
        let work = EventLoopWork()
        // Never shut down: the look-up of a peer's name may end after everything else.
        let nodeGroup = MultiThreadedEventLoopGroup(numberOfThreads: 1, metricsDelegate: work)
        // These three are needed from the first message of a peer on, before a capability can start.
        let regions = RegionListener(store: store, group: MultiThreadedEventLoopGroup.singleton)
        let trail = try settings.audit.map { try Trail(of: identity.node, in: directory, $0, store: store, keyring: keyring, logger: logger) }
        let closer = NodeCloser(closing: Closing(of: directory), store: store, trail: trail, process: process, logger: logger)
        // At once if the trail is known to be on: the start may still fail.
        let isOn = trail?.recording.isOn == true
        for record in opening where isOn { _ = trail?.append(record, on: nodeGroup.next()) }
        let member: ClusterMember
        do { member = try await start(data, identity, regions, trail, closer, on: nodeGroup.next(), process) } catch let damage as StateDamage {
            // Only the log can tell that a sound state is too old.
            try record(damage)
            try ProcessRestart.now()
        }
        let copier = TrailCopier(
            member: member, store: store, trail: trail, in: directory, retention: settings.auditRetention,
            reserveByteCount: settings.reserveFreeByteCount, logger: logger)
        let audit = await startAudit(trail, isOn ? [] : opening, copier)
        var prepared: [any Sendable] = [regions, closer, SealKeys(keyFile: settings.sealKeyFile, clusterID: keyring.clusterID), settings.backups]
        prepared.append(copier)
        if let audit { prepared.append(audit) }
        let node = NodeContext(
            member: member, store: store, directory: directory, trail: trail, counters: RequestCounters(services: Conclave.services),
            flags: Conclave.statusFlags, findings: findings, prepared: prepared, logger: logger)
        try await run(node, identity, audit, work, process)
        await member.close()
        if process.stopCause == .closed { try ProcessRestart.now() }
        if case .node = process.stopCause {
            // Best effort: without the file, the other nodes tell it again at its next start.
            if try store.node(identity.node)?.state != .active { try? TextFile.write("", to: directory.removedMarkerFile) }
            try makeRoomForNextNode()
        }
        logger.notice("stopped")
    }

    /// Starts the capabilities and the listeners, serves until the stop, and closes them.
    private func run(
        _ node: NodeContext, _ identity: NodeIdentity, _ audit: NodeAudit?, _ work: EventLoopWork, _ process: ProcessEvents
    ) async throws {
        let capabilities = Conclave.capabilities.map { $0.init(on: node) }
        let handler = AdminHandler(node, capabilities: capabilities)
        let admin = try await AdminServer.start(at: directory.adminSocket, group: MultiThreadedEventLoopGroup.singleton, shortcut: node.rescue) {
            await handler.answer($0, on: $1)
        }
        let watch = FindingWatch(node, capabilities: capabilities, certificate: certificate)
        let shares = OpenFileShares(settings, logger: logger)
        let pages = OpsPages(node: node, capabilities: capabilities, certificate: certificate, api: api, work: work)
        let ops = try await startOps(OpsResponder(health: { pages.health }, metrics: { pages.metrics }), shares)
        if let record = try await clusterRecord(node.store, with: identity, process) {
            await audit?.learnSwitch()
            let services = makeServices(node, capabilities, audit?.recorder, shares)
            let housekeeping = Housekeeping { services.everySecond() }
            let member = node.member
            let tasks: [any LeaderTask] = [Migrator(logger: logger), Rekeyer(member, logger: logger), AuthorityRotator(member, logger: logger)]
            await member.node.lead(with: capabilities.flatMap { $0.serve(services) } + tasks)
            node.open(services)
            watch.hurry()
            try await serveClients(node, services, record, shares, process)
            await member.node.lead(with: [])
            housekeeping.close()
        } else {
            explainStop(process)
        }
        unlink(directory.opsAddressFile)
        await ops?.shutdown(grace: .seconds(1))
        await admin.close()
        await watch.close()
        for capability in capabilities.reversed() { await capability.close() }
    }

    /// The one ``Services`` of the node: calls, the operator's requests and the leader's tasks share its caches.
    private func makeServices(_ node: NodeContext, _ capabilities: [any Capability], _ recorder: CallRecorder?, _ shares: OpenFileShares) -> Services
    {
        let (log, clock) = (node.member.node, node.member.node.clock)
        let components = capabilities.flatMap { $0.makeComponents() } + [LookDesk(on: node)]
        return Services(
            state: ReplicatedState(store: node.store, log: log, applier: log.applier, components: components, logger: logger),
            offering: Conclave.services, requestsPerSecondMax: settings.requestsPerSecondMax, watchersMax: shares.watchers,
            takesShortSchedules: settings.takesShortSchedules, recorder: recorder, clock: { clock.now })
    }

    /// - Returns: The keys, and what the audit trail shall say of how they were opened; nil when the node is to stop before.
    private func openKeyring(_ process: ProcessEvents) async throws -> (keyring: Keyring, records: [AuditRecord])? {
        let sealed = try SealedKeyring(path: directory.keyringFile)
        let (keys, closing) = (SealKeys(keyFile: settings.sealKeyFile, clusterID: sealed.clusterID), Closing(of: directory))
        if !closing.state.isClosed, let keyring = try await keys.openByFiles(sealed) { return (keyring, []) }
        let node = SealedNode(sealed, keys: keys, closing: closing, findings: findings, logger: logger)
        let admin = try await AdminServer.start(at: directory.adminSocket, group: MultiThreadedEventLoopGroup.singleton) {
            Conclave.knowsRequest($0) ? await node.answer($0, on: $1) : .unknownRequest
        }
        // Second, so that a script can open the node as soon as /health says "sealed".
        let ops = try await startOps(node.responder, OpenFileShares(settings, logger: .quiet))
        // If the port is taken, the open node says so.
        let peers = try? await SealedListener(host: settings.peerHost, port: settings.peerPort, on: MultiThreadedEventLoopGroup.singleton.next())
        let opened = try await node.wait(process)
        await peers?.close()
        unlink(directory.opsAddressFile)
        await ops?.shutdown(grace: .seconds(1))
        await admin.close()
        return opened
    }

    private func startAudit(_ trail: Trail?, _ opening: [AuditRecord], _ copier: TrailCopier) async -> NodeAudit? {
        guard let trail, let settings = settings.audit else {
            if Glibc.access(directory.auditDirectory, F_OK) == 0 {
                logger.warning("this node has kept an audit trail, and now answers calls without a record; remove the setting audit")
            }
            return nil
        }
        return await NodeAudit(trail, settings, opening: opening, beside: copier, in: directory, logger: logger)
    }

    private func start(
        _ data: NodeData, _ identity: NodeIdentity, _ regions: RegionListener, _ trail: Trail?, _ closer: NodeCloser, on eventLoop: any EventLoop,
        _ process: ProcessEvents
    ) async throws -> ClusterMember {
        if let own = try data.store.node(identity.node), own.state != .active, try !mayStillVote(identity.node, data.store) {
            try makeRoomForNextNode()
            throw CommandFailure(
                description: "node \(identity.node) was removed from the cluster and cannot come back; join again with an empty data directory")
        }
        var configuration = memberConfiguration(data.settings, identity)
        configuration.keyringFile = directory.keyringFile
        configuration.logConflictFile = directory.logConflictFile
        configuration.outvotedFile = directory.outvotedFile
        if settings.takesShortSchedules { configuration.verificationInterval = .seconds(5) }
        configuration.onDamage = { restart(after: $0, source: $1, process) }
        configuration.joinAddresses = settings.joinAddresses
        configuration.protocols = regions.protocols
        configuration.guests = regions.guests
        configuration.close = { closer.close($0) }
        configuration.updateClients = { [clientTrust, directory] in try await clientTrust.follow($0, in: directory) }
        configuration.node.trail = trail
        configuration.answerAudit = { await TrailQuestion.answer($0, from: trail) }
        configuration.answerFindings = { [findings] in findings.encoded }
        let logger = logger
        return try await Self.listening("peer-listen", settings.peerHost, settings.peerPort) {
            try await ClusterMember.start(
                configuration, store: data.store, eventLoop: eventLoop, logger: logger,
                fatal: { sentence in
                    logger.critical("the node stops at once", metadata: ["error": "\(sentence)"])
                    // Not `exit`: nothing may run, and above all nothing may be acknowledged, after this.
                    _exit(1)
                },
                // Each peer may say so.
                ended: { process.stop(.node($0)) })
        }
    }

    func memberConfiguration(_ node: NodeSettings, _ identity: NodeIdentity) -> ClusterMember.Configuration {
        ClusterMember.Configuration(
            node: node, identity: identity, identityFile: directory.identityFile, knownNodesFile: directory.knownNodesFile,
            upgradeHoldFile: directory.upgradeHoldFile, listenHost: settings.peerHost, listenPort: settings.peerPort,
            peerAddress: settings.peerAdvertise, version: Release.version)
    }

    /// A removed node votes until the membership has changed, and the others may need its vote for that very change.
    private func mayStillVote(_ node: NodeID, _ store: StateStore) throws -> Bool {
        guard !PrivateFile.exists(directory.removedMarkerFile), let stored = try store.committedMembership() else { return false }
        return Membership(encoded: stored.encoded)?.contains(node) == true
    }

    /// After the node's removal. Under the Helm chart nobody empties its volume by hand, and the cluster may grow again.
    private func makeRoomForNextNode() throws {
        guard try ChartPlan.given() != nil else { return }
        let place = try PodVolume(directory).setNodeAside()
        logger.notice("the data of the removed node is set aside", metadata: ["directory": "\(place)"])
    }

    /// Said once nothing else is said of serving clients, or a node that was removed would seem to go on.
    private func explainStop(_ process: ProcessEvents) {
        if case .node(let reason) = process.stopCause { return logger.notice("the node stops", metadata: ["reason": "\(reason)"]) }
        if process.stopCause == .closed { return logger.warning("an operator closes the cluster") }
        logger.notice("stopping: another node takes the lead if this one has it; requests that have begun are finished")
    }

    /// Says which address it is that the system does not give.
    static func listening<Server>(_ setting: String, _ host: String, _ port: Int, _ start: () async throws -> Server) async throws -> Server {
        do {
            return try await start()
        } catch let error as IOError {
            throw CommandFailure(
                description: "cannot listen on port \(port) of '\(host)' (\(setting)): \(String(cString: strerror(error.errnoCode)))")
        } catch is SocketAddressError.UnknownHost {
            throw CommandFailure(description: "cannot listen at '\(host)' (\(setting)): no address of this name can be found")
        }
    }

    /// What the API's certificate is issued from; a node that has just joined waits until it has caught up with its own admission, as earlier
    /// entries may name an authority that was dropped. Nil when the node is to stop before, as a removed node always is.
    private func clusterRecord(_ store: StateStore, with identity: NodeIdentity, _ process: ProcessEvents) async throws -> ClusterRecord? {
        var isSaid = false
        while !process.isStopping {
            let own = try store.node(identity.node)
            if own?.state == .active, let record = try store.clusterRecord() { return record }
            if !isSaid {
                logger.notice(
                    own == nil
                        ? "catching up with the cluster before clients are served"
                        : "this node is being removed; it serves no clients, and votes until the removal is complete")
            }
            isSaid = true
            try await Task.sleep(for: .milliseconds(50))
        }
        return nil
    }

    private func serveClients(
        _ node: NodeContext, _ services: Services, _ record: ClusterRecord, _ shares: OpenFileShares, _ process: ProcessEvents
    ) async throws {
        let (member, store, counters, region) = (node.member, node.store, node.counters, node.store.scope.region)
        let issuedAt = try await member.certificateTime()
        let tls = TLSContextBox(try TLSContext.api(credential: try credential(record, store, at: issuedAt)))
        let server = try await Self.listening("listen", settings.host, settings.port) {
            try await HTTPServer.start(
                serverConfiguration(shares), tls: tls, responder: responder(services, counters, region), logger: logger)
        }
        clientTrust.open(
            ClientTrust.Listener(server: server, certificate: settings.certificateFiles == nil ? certificate : nil) { record in
                guard let now = member.node.clock.trustedNow else { throw CommandFailure(description: "no majority confirms this node's clock") }
                tls.replace(with: try TLSContext.api(credential: try credential(record, store, at: now.millisecondsSince1970 / 1_000)))
            })
        api.isListening = true
        enableRestartAfterCrash()
        if !process.isStopping { try announce(server, member) }

        // After months without power, the certificate that was issued without a confirmed clock has already expired.
        member.node.clock.whenConfirmed { process.runHourlyWork() }
        await serve(until: process, tls, record, store, member.node.clock, issuedAt: issuedAt)

        api.isListening = false
        explainStop(process)
        unlink(directory.addressFile)
        let isClosing = process.stopCause == .closed
        if !isClosing { await member.handOver() }
        // A shutdown closes idle connections, perhaps just as a client sends. A pod has left its Service by now, so its clients can move on first.
        if process.stopCause == .signal, (try? ChartPlan.given()) != nil { await server.retireConnections(idleGrace: .seconds(3)) }
        await server.shutdown(grace: isClosing ? .zero : .seconds(Int64(settings.shutdownGraceSeconds)))
    }

    func startOps(_ responder: OpsResponder, _ shares: OpenFileShares) async throws -> HTTPServer? {
        guard let address = settings.opsAddress else { return nil }
        var configuration = HTTPServer.Configuration()
        configuration.host = address.host
        configuration.port = address.port
        configuration.connectionsMax = shares.ops
        let server = try await Self.listening("ops-listen", address.host, address.port) {
            try await HTTPServer.start(
                configuration, tls: nil, responder: responder, group: MultiThreadedEventLoopGroup.singleton, logger: logger)
        }
        try TextFile.write(SocketAddress.text(address.host, server.address.port ?? address.port) + "\n", to: directory.opsAddressFile)
        return server
    }

    private func responder(_ services: Services, _ counters: RequestCounters, _ region: String) -> SiteResponder {
        let keys = AccessKeyDirectory(services, logger: logger)
        let hosts: @Sendable () -> [String] = { [certificate] in certificate.hosts }
        let api = APIResponder(services: services, counters: counters, knownHosts: hosts, logger: logger) { service in
            RequestVerifier(region: region, service: service, acceptsPresigned: true) { keys.find($0, sessionToken: $1) }
        }
        return SiteResponder(before: api, services, knownHosts: hosts)
    }

    /// Waits for the stop; renews the certificate meanwhile.
    private func serve(
        until process: ProcessEvents, _ tls: TLSContextBox, _ record: ClusterRecord, _ store: StateStore, _ clock: ClusterClock, issuedAt: Int64
    ) async {
        var issuedAt = issuedAt
        for await event in process.events {
            let now = WallClock.now
            let seconds = now.millisecondsSince1970 / 1_000
            switch event {
            case .stop: return
            case .reload: break
            case .hour: if settings.certificateFiles != nil || (issuedAt..<issuedAt + NodeCertificate.renewalSeconds).contains(seconds) { continue }
            }
            guard settings.certificateFiles != nil || clock.verdict(on: now) == .confirmed else {
                logger.warning("no certificate is issued until a majority confirms this node's clock; the old one stays in use")
                continue
            }
            do {
                tls.replace(with: try TLSContext.api(credential: try credential(try store.clusterRecord() ?? record, store, at: seconds)))
                issuedAt = seconds
                logger.notice("new connections get the new certificate")
            } catch {
                logger.error("the certificate cannot be replaced; the old one stays in use", metadata: ["error": "\(error)"])
            }
        }
    }

    private func credential(_ record: ClusterRecord, _ store: StateStore, at seconds: Int64) throws -> Credential {
        let credential = try makeCredential(record, store, at: seconds)
        try certificate.note(credential)
        return credential
    }

    private func makeCredential(_ record: ClusterRecord, _ store: StateStore, at seconds: Int64) throws -> Credential {
        if let files = settings.certificateFiles { return try NodeCertificate.load(certificate: files.certificate, key: files.key) }
        let names = try CertificateNames.read(directory, more: settings.apiHosts)
        return try NodeCertificate.issue(names: names, record: record, store: store, now: seconds)
    }

    private func serverConfiguration(_ shares: OpenFileShares) -> HTTPServer.Configuration {
        var configuration = HTTPServer.Configuration()
        configuration.host = settings.host
        configuration.port = settings.port
        configuration.eventLoopCount = settings.eventLoopCount
        configuration.connectionsMax = shares.clients
        configuration.longPollConnections = shares.watcherConnections
        return configuration
    }

    private func announce(_ server: HTTPServer, _ member: ClusterMember) throws {
        guard let port = server.address.port else { throw CommandFailure(description: "'\(settings.host)' is not an Internet address") }
        let text = SocketAddress.text(settings.host, port)
        logger.notice("serving the Secrets Manager API", metadata: ["address": "\(text)", "event_loops": "\(settings.eventLoopCount)"])
        if let address = settings.apiAddress(port: port) { member.announce(apiAddress: address) }
        try TextFile.write(text + "\n", to: directory.addressFile)
    }
}
