internal import API
internal import AuditRecords
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import Keyring
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Notifications
internal import Operator
internal import Processes
internal import State
internal import Synchronization
internal import Telemetry
internal import struct Raft.NodeID

/// Runs a node whose state is damaged until the state is repaired. It answers admin requests and health checks, and
/// sends notifications, but serves no clients.
final class NodeRepair: Sendable {
    private static let pollInterval = Swift.Duration.milliseconds(250)
    /// The delay after a failed attempt for which a peer had to create a snapshot.
    private static let backoff = Swift.Duration.seconds(30)
    /// How long to wait before reporting the repair as blocked: links take time to open, and peers take time to compare
    /// their states.
    private static let blockedGracePeriod = Swift.Duration.seconds(3)

    private static let recurringDamageReason =
        "this is the second time within a day, so its disk or memory is probably failing (to let it try again, delete its file 'state-damage' "
        + "and restart it)"

    private let directory: DataDirectory
    private let configuration: ClusterMember.Configuration
    private let damageRecord: DamageRecord
    private let findings: FindingRegistry
    private let announcer: DamageAnnouncer
    private let logger: Logger
    private let isOnlyMember: Bool
    private let blockedReason = Mutex<String?>(nil)
    /// The peer that an operator has selected as the source of the repair, if any.
    private let forcedSource = Mutex<NodeID?>(nil)
    private let links = Mutex<RepairLinks?>(nil)

    init(
        _ damageRecord: DamageRecord, in directory: DataDirectory, _ configuration: ClusterMember.Configuration,
        findings: FindingRegistry, announcer: DamageAnnouncer, logger: Logger
    )
        throws
    {
        self.damageRecord = damageRecord
        self.directory = directory
        self.configuration = configuration
        self.findings = findings
        self.announcer = announcer
        self.logger = logger
        isOnlyMember = try !KnownNodesFile.read(directory.knownNodesFile).contains {
            $0.state == .active && $0.id != configuration.node.id
        }
        forcedSource.withLock { $0 = damageRecord.chosenSource.map(NodeID.init) }
    }

    /// Replaces the state, however long that takes.
    ///
    /// - Returns: The audit record of the repair; nil if the node is asked to stop first.
    func run(keyring: Keyring, region: String, _ processEvents: ProcessEvents) async throws -> AuditRecord? {
        let environment = RepairLinks.Environment(
            eventLoop: MultiThreadedEventLoopGroup.singleton.next(), logger: logger
        ) { processEvents.stop(.node($0)) }
        let repair = try await StateRepair(configuration, damageCause: damageRecord.cause, links: environment)
        // Closing the links ends a wait for a peer's snapshot.
        let closeLinksTask = Task { [links = repair.links] in
            while !processEvents.isStopping, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(50)) }
            await links.close()
        }
        links.withLock { $0 = repair.links }
        let announceTask = Task { await announcer.run { await self.findingsToAnnounce() } }
        let source = await recover(by: repair, processEvents) { [directory] in
            try directory.openStore(keyring: keyring, region: region, schema: Conclave.schema, at: $0)
        }
        announceTask.cancel()
        closeLinksTask.cancel()
        await closeLinksTask.value
        await announceTask.value
        guard let source else { return nil }
        try activateNewState(from: source)
        findings.update([], by: "repair", at: WallClock.now)
        logger.notice("the state is repaired", metadata: ["source": "\(source)"])
        return AuditRecord(
            AuditFields(.act, KernelAuditAction.stateRepaired, ["source": "\(source)", "cause": damageRecord.cause])
                .with(.ok),
            at: WallClock.milliseconds)
    }

    /// Returns nothing while a sound peer answers, since the sound nodes then announce the damage.
    private func findingsToAnnounce() async -> [Finding] {
        await peers().contains { $0.problem == nil } ? [] : [stateDamagedFinding]
    }

    /// Prefers a peer's state. If no peer can help, tries the node's own state file and log, once.
    private func recover(by repair: StateRepair, _ processEvents: ProcessEvents, open: (String) throws -> StateStore)
        async
        -> DamageRecord.Source?
    {
        func makeStore() throws -> StateStore {
            try Self.remove(directory.newStateDirectory)
            return try open(directory.newStateDirectory)
        }
        func recoverFromLocalData() -> DamageRecord.Source? {
            let hasFile = PrivateFile.exists(directory.stateDirectory + "/data.mdb")
            if hasFile, (try? open(directory.stateDirectory)).map(repair.canResume) == true { return .ownFile }
            return (try? makeStore()).map(repair.canResume) == true ? .ownLog : nil
        }
        let start = ContinuousClock.now
        var nextAttempt = start
        var lastForcedNode = NodeID?.none
        var hasTriedLocalData = false
        while !processEvents.isStopping {
            if let received = repair.links.takeChosenSource() { forcedSource.withLock { $0 = received } }
            let forcedNode = forcedSource.withLock { $0 }
            if let reason = refusal(isForcedByOperator: forcedNode != nil) {
                updateStatus(blockedReason: reason, in: repair.links)
                // Keep querying the peers, so that they learn this node's address and it learns theirs.
                _ = await repair.links.sourceCandidates()
            } else if .now >= nextAttempt || forcedNode != lastForcedNode {
                lastForcedNode = forcedNode
                do { return .node(try await repair.fetch(from: forcedNode, into: makeStore).raw) } catch {
                    if isOnlyMember || error.needsBackoff || .now - start > Self.blockedGracePeriod {
                        if forcedNode == nil, !exchange(&hasTriedLocalData, with: true),
                            let source = recoverFromLocalData()
                        {
                            return source
                        }
                        updateStatus(blockedReason: error.reason, in: repair.links)
                    }
                    try? Self.remove(directory.newStateDirectory)
                    nextAttempt = .now + (error.needsBackoff ? Self.backoff : Self.pollInterval)
                }
            }
            findings.update([stateDamagedFinding] + announcer.findings, by: "repair", at: WallClock.now)
            try? await Task.sleep(for: Self.pollInterval)
        }
        return nil
    }

    /// Returns the reason not to attempt a repair at all, or nil.
    private func refusal(isForcedByOperator: Bool) -> String? {
        if PrivateFile.exists(directory.logConflictFile) {
            return
                "it has a log conflict, and may hold the only copy of confirmed writes, so salvage its directory and replace the node"
        }
        if !isOnlyMember, let certificate = try? Certificate(pem: configuration.identity.certificatePEM),
            !certificate.isValid(at: WallClock.seconds)
        {
            return
                "its certificate has expired or is not valid yet, and cannot be extended without a state, so check the clock, and if that is right, replace the node"
        }
        return damageRecord.isRecurring && !isForcedByOperator ? Self.recurringDamageReason : nil
    }

    private func updateStatus(blockedReason text: String, in links: RepairLinks) {
        links.setBlockedReason(text)
        guard blockedReason.withLock({ exchange(&$0, with: text) }) != text else { return }
        logger.error(
            "the state cannot be repaired yet",
            metadata: ["reason": "\(text)", "advice": "\(stateDamagedFinding.advice)"])
    }

    /// Swaps in the repaired state. The damage record is updated last, so a crash in between only repeats the repair.
    private func activateNewState(from source: DamageRecord.Source) throws {
        if source != .ownFile {
            // The state directory is missing if an earlier attempt already moved it aside, or if it was lost.
            if PrivateFile.exists(directory.stateDirectory) {
                try Self.remove(directory.damagedStateDirectory)
                try DurableFile.rename(directory.stateDirectory, to: directory.damagedStateDirectory)
            }
            try DurableFile.rename(directory.newStateDirectory, to: directory.stateDirectory)
        }
        // The `state-repaired` finding is reported for as long as this directory exists, so create it even if there is
        // no file to keep.
        _ = try DurableFile.makeDirectory(directory.damagedStateDirectory)
        if source != .ownFile { try Self.remove(directory.divergenceMarkerFile) }
        var repaired = damageRecord
        repaired.recordRepair(from: source, at: WallClock.now)
        try repaired.write(in: directory)
    }

    private static func remove(_ path: String) throws {
        if PrivateFile.exists(path) { try FileManager.default.removeItem(atPath: path) }
    }

    // MARK: Admin requests and health checks

    private var stateDamagedFinding: Finding {
        var finding = Finding.stateDamaged(
            on: configuration.node.id.raw, cause: damageRecord.cause, blockedReason: blockedReason.withLock { $0 },
            isOnlyMember: isOnlyMember)
        finding.since = Timestamp(millisecondsSince1970: damageRecord.foundAt)
        return finding
    }

    var responder: OpsResponder {
        OpsResponder(
            health: {
                OpsResponder.Health(
                    canServe: false, line: #"{"status":"unavailable","role":"damaged","leader":null,"state":"damaged"}"#
                )
            },
            metrics: { [findings] in
                var page = MetricsPage()
                findings.addMetrics(to: &page)
                return page
            })
    }

    func answer(_ line: Data) async -> AdminHandler.Response {
        let id = configuration.node.id.raw
        switch Conclave.adminRequests.parse(line) {
        case is FindingsRequest:
            return AdminHandler.Response(json: StatusReport(findings: [stateDamagedFinding] + announcer.findings))
        case is VerifyStatesRequest:
            let peers = await peers().map {
                ($0.peer.raw, $0.problem.map { "it \($0)" } ?? "it answers, so run the command there")
            }
            return .verification(ofDamagedNode: id, cause: damageRecord.cause, otherNodes: peers)
        case let repair as RepairStatesRequest:
            let (source, isConfirmed) = (repair.source, repair.isConfirmed)
            guard let peer = await peers().first(where: { $0.peer.raw == source }) else {
                return AdminHandler.Response(
                    error: source == id ? "node \(id) is damaged itself" : "there is no node \(source)")
            }
            if let problem = peer.problem { return AdminHandler.Response(error: "node \(source) \(problem)") }
            if isConfirmed { forcedSource.withLock { $0 = peer.peer } }
            return .repair(ofDamagedNode: id, from: source, isConfirmed: isConfirmed)
        default:
            return AdminHandler.Response(
                error: "the state file of this node is damaged; 'conclave status' says what to do")
        }
    }

    private func peers() async -> [(peer: NodeID, problem: String?)] {
        await links.withLock { $0 }?.sourceCandidates() ?? []
    }
}
