internal import API
internal import Access
internal import ClusterIdentity
internal import CommandLine
internal import Encodings
internal import Glibc
internal import HTTPServer
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Operator
internal import Processes
internal import State
internal import TLS
internal import Telemetry

/// Serves operators and clients on a node that has started.
extension NodeProcess {
    /// Returns once the node is asked to stop, and its listeners are closed.
    func serve(
        _ node: NodeContext, _ starts: [ConfiguredCapability.Start], _ identity: NodeIdentity,
        _ taskCounter: EventLoopTaskCounter
    ) async throws {
        func startCapabilities() async throws -> FindingMonitor {
            for start in starts { node.add(await start(node)) }
            try await node.startVerifyingFiles(including: settings.startupFiles)
            return FindingMonitor(node, certificate: certificate)
        }
        var findingMonitor = try node.store.level() < .oldestServed ? nil : try await startCapabilities()
        let handler = AdminHandler(node, requestTypes: Conclave.adminRequests)
        let admin = try await AdminServer.start(
            at: directory.adminSocket, group: MultiThreadedEventLoopGroup.singleton, shortcut: node.answerWhileDiskHangs
        ) {
            await handler.answer($0, on: $1)
        }
        let budget = FileDescriptorBudget(settings, logger: logger)
        let pages = OpsPages(node: node, certificate: certificate, api: apiListener, work: taskCounter)
        let opsServer = try await startOpsServer(
            OpsResponder(health: { pages.health }, metrics: { pages.metrics }), budget)
        if findingMonitor == nil, try await waitForServedLevel(node) { findingMonitor = try await startCapabilities() }
        if let clusterRecord = try await waitForClusterRecord(node.store, with: identity) {
            // The first call may build an index, which must not block an event loop. Calls report a failure themselves.
            _ = try? await runBlocking { try node.store.permissions() }
            let services = makeServices(node, budget)
            var leaderTasks: [any LeaderTask] = []
            for capability in node.capabilities { leaderTasks += await capability.serve(services) }
            leaderTasks += [
                Migrator(logger: logger), Rekeyer(node.member, logger: logger), CARotator(node.member, logger: logger),
            ]
            let heapTrimmer = HeapTrimmer()
            let housekeeping = Housekeeping {
                services.everySecond()
                heapTrimmer.everySecond()
                if apiListener.isListening { systemd.report(pages.statusLine) }
            }
            await node.member.node.lead(with: leaderTasks)
            node.startServing(services)
            findingMonitor?.triggerRound()
            try await serveClients(node, services, clusterRecord, budget, pages)
            await node.member.node.lead(with: [])
            housekeeping.close()
        } else {
            logStopReason()
        }
        unlink(directory.opsAddressFile)
        await opsServer?.shutdown(grace: .seconds(1))
        await admin.close()
        await findingMonitor?.close()
    }

    /// Waits until the state has the oldest level at which a node serves. Until then, only Raft and `apply` run: old data
    /// waits for the leader to raise the level, and a new node for its first entries.
    ///
    /// - Returns: False if the node is asked to stop first.
    private func waitForServedLevel(_ node: NodeContext) async throws -> Bool {
        defer { findings.update([], by: "start", at: WallClock.now) }
        var nextReport = ContinuousClock.now + .milliseconds(500)
        while try node.store.level() < .oldestServed {
            guard !processEvents.isStopping else { return false }
            if .now >= nextReport, let reason = try? await node.reasonToWait() {
                findings.update([reason], by: "start", at: WallClock.now)
                systemd.report(reason.text, isReady: true)
                nextReport = .now + .seconds(1)
            }
            try await Task.sleep(for: .milliseconds(20))
        }
        return true
    }

    /// Returns the cluster record from which the API certificate is issued. A node that has just joined first waits
    /// until it has applied its own admission, since earlier entries may name a CA that has been dropped.
    ///
    /// - Returns: Nil if the node is asked to stop first, which always happens to a removed node.
    private func waitForClusterRecord(_ store: StateStore, with identity: NodeIdentity)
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
            systemd.report(ownRecord == nil ? "catching up with the cluster" : "being removed", isReady: true)
            hasLogged = true
            try await Task.sleep(for: .milliseconds(50))
        }
        return nil
    }

    /// Creates the node's single ``Services``, whose caches are shared by API calls, admin requests and leader tasks.
    private func makeServices(_ node: NodeContext, _ budget: FileDescriptorBudget) -> Services {
        let log = node.member.node
        let clock = node.member.node.clock
        let components = node.capabilities.flatMap { $0.makeComponents() } + [AdminQueryContext(on: node)]
        let services = Services(
            state: ReplicatedState(
                store: node.store, log: log, applier: log.applier, components: components, logger: logger),
            offering: Conclave.services, requestsPerSecondMax: settings.requestsPerSecondMax,
            watchersMax: budget.watchersMax, allowsShortSchedules: settings.allowsShortSchedules, clock: { clock.now })
        precondition(node.trail == nil || services.recorder != nil, "a node with an audit trail must record its calls")
        return services
    }

    private func serveClients(
        _ node: NodeContext, _ services: Services, _ clusterRecord: ClusterRecord, _ budget: FileDescriptorBudget,
        _ pages: OpsPages
    ) async throws {
        let apiCertificate = try await APICertificate(
            for: node, clusterRecord, settings: settings, served: certificate)
        let server = try await Self.startListener("listen", settings.host, settings.port) {
            try await HTTPServer.start(
                serverConfiguration(budget), tls: apiCertificate.tls,
                responder: makeResponder(services, node.counters, node.store.scope.region, pages), logger: logger)
        }
        node.setAPIServer(server)
        clientTrust.setListener(
            ClientTrust.Listener(server: server, certificate: settings.certificateFiles == nil ? certificate : nil) {
                try apiCertificate.reissue()
            })
        await registerAPIAddress(of: server, with: node.member)
        apiListener.isListening = true
        enableRestartAfterCrash()
        if !processEvents.isStopping { try announceAPIAddress(server) }
        // A node that waits for nobody is ready only now, so that a port conflict fails the unit's start.
        systemd.report(pages.statusLine, isReady: true)
        await apiCertificate.renew(until: processEvents)
        await stopServing(server, node.member)
    }

    private func stopServing(_ server: HTTPServer, _ member: ClusterMember) async {
        apiListener.isListening = false
        logStopReason()
        unlink(directory.apiAddressFile)
        let isClosing = processEvents.stopCause == .closed
        if !isClosing { await member.resignLeadership() }
        // Shutdown closes idle connections, which can race with a client's request.
        if processEvents.stopCause == .signal, let orchestrator = settings.shared.orchestrator {
            await server.retireConnections(idleGrace: orchestrator.idleConnectionGrace)
        }
        await server.shutdown(grace: isClosing ? .zero : .seconds(Int64(settings.shutdownGraceSeconds)))
    }

    /// Logs why the node stops. Call it after the last log line about serving clients, or a removed node would appear
    /// to keep running.
    private func logStopReason() {
        systemd.report("stopping")
        if case .node(let reason) = processEvents.stopCause {
            return logger.notice("the node stops", metadata: ["reason": "\(reason)"])
        }
        if processEvents.stopCause == .closed { return logger.warning("an operator closes the cluster") }
        logger.notice("shutting down: handing over any leadership, and finishing open requests")
    }

    private func makeResponder(_ services: Services, _ counters: RequestCounters, _ region: String, _ pages: OpsPages)
        -> SiteResponder
    {
        let keys = AccessKeyCache(services, logger: logger)
        let hosts: @Sendable () -> [String] = { [certificate] in certificate.hosts }
        let api = APIResponder(
            services: services, counters: counters, knownHosts: hosts, health: { pages.nodeHealth }, logger: logger
        ) { service in
            RequestVerifier(region: region, service: service, acceptsPresigned: true) {
                keys.find($0, sessionToken: $1)
            }
        }
        return SiteResponder(fallback: api, services, knownHosts: hosts)
    }

    private func serverConfiguration(_ budget: FileDescriptorBudget) -> HTTPServer.Configuration {
        var configuration = HTTPServer.Configuration()
        configuration.host = settings.host
        configuration.port = settings.port
        configuration.eventLoopCount = settings.eventLoopCount
        configuration.connectionsMax = budget.clientConnectionsMax
        configuration.longPollConnections = budget.dedicatedWatcherCount
        if !settings.trustedProxies.isEmpty {
            configuration.isTrustedProxy = { [proxies = settings.trustedProxies] text in
                IPAddress(text).map { address in proxies.contains { $0.contains(address) } } ?? false
            }
        }
        return configuration
    }

    /// Registers the address before the node reports that it serves, since sign-ins and tokens list the registered
    /// addresses. The wait is short, because a node without a majority must start too. The listener answers meanwhile.
    private func registerAPIAddress(of server: HTTPServer, with member: ClusterMember) async {
        guard !processEvents.isStopping, let port = server.address.port, let address = settings.apiAddress(port: port)
        else { return }
        // Error ignored: the node tries again every second, and reports a lasting failure as `task-failing`.
        _ = await NodeContext.withTimeout(.seconds(2)) { try await member.register(apiAddress: address) }
    }

    private func announceAPIAddress(_ server: HTTPServer) throws {
        guard let port = server.address.port else {
            throw CommandFailure("'\(settings.host)' is not an Internet address")
        }
        let text = SocketAddress.text(settings.host, port)
        logger.notice(
            "serving the Secrets Manager API",
            metadata: ["address": "\(text)", "event_loops": "\(settings.eventLoopCount)"])
        try TextFile.write(text + "\n", to: directory.apiAddressFile)
    }
}
