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
internal import Operator
internal import Processes
internal import State
internal import Synchronization
internal import Telemetry
internal import struct Raft.NodeID

/// A node whose state is damaged, until it has a sound one. It answers its operator and health checks; for clients it is down.
final class NodeRepair: Sendable {
    private static let pause = Swift.Duration.milliseconds(250)
    /// After an attempt for which a peer has made a snapshot.
    private static let backoff = Swift.Duration.seconds(30)
    /// Links take a moment to open, and the peers another to compare their states.
    private static let blockedGrace = Swift.Duration.seconds(3)

    private static let recurrence =
        "this is the second time within a day, so its disk or memory is probably failing (to let it try again, delete its file 'state-damage' "
        + "and restart it)"

    private let directory: DataDirectory
    private let configuration: ClusterMember.Configuration
    private let record: DamageRecord
    private let findings: FindingBoard
    private let logger: Logger
    private let isAlone: Bool
    private let blockedReason = Mutex<String?>(nil)
    private let chosenSource = Mutex<NodeID?>(nil)
    private let links = Mutex<RepairLinks?>(nil)

    init(_ record: DamageRecord, in directory: DataDirectory, _ configuration: ClusterMember.Configuration, findings: FindingBoard, logger: Logger)
        throws
    {
        (self.record, self.directory, self.configuration, self.findings, self.logger) = (record, directory, configuration, findings, logger)
        isAlone = try !KnownNodes.read(directory.knownNodesFile).contains { $0.state == .active && $0.id != configuration.node.id }
        chosenSource.withLock { $0 = record.chosenSource.map(NodeID.init) }
    }

    /// Replaces the state, however long that takes.
    ///
    /// - Returns: The record for the audit trail; nil when the node is to stop before.
    func run(keyring: Keyring, region: String, _ process: ProcessEvents) async throws -> AuditRecord? {
        let environment = RepairLinks.Environment(eventLoop: MultiThreadedEventLoopGroup.singleton.next(), logger: logger) { process.stop(.node($0)) }
        let repair = try await StateRepair(configuration, damage: record.cause, links: environment)
        // Closing the links ends a wait for a peer's snapshot.
        let stopper = Task { [links = repair.links] in
            while !process.isStopping, !Task.isCancelled { try? await Task.sleep(for: .milliseconds(50)) }
            await links.close()
        }
        links.withLock { $0 = repair.links }
        let source = await recover(by: repair, process) { [directory] in
            try directory.openStore(keyring: keyring, region: region, schema: Conclave.schema, at: $0)
        }
        stopper.cancel()
        await stopper.value
        guard let source else { return nil }
        try activateNewState(from: source)
        findings.note([], by: "repair", at: WallClock.now)
        logger.notice("the state is repaired", metadata: ["source": "\(source)"])
        return AuditRecord(AuditFields(.act, "StateRepaired", ["source": "\(source)", "cause": record.cause]).with(.ok), at: WallClock.milliseconds)
    }

    /// Prefers a peer's state. What the node has itself is tried once, when no peer helps.
    private func recover(by repair: StateRepair, _ process: ProcessEvents, open: (String) throws -> StateStore) async -> DamageRecord.Source? {
        func makeStore() throws -> StateStore {
            try Self.remove(directory.newStateDirectory)
            return try open(directory.newStateDirectory)
        }
        let start = ContinuousClock.now
        var (nextAttempt, lastChoice, hasTriedOwn) = (start, NodeID?.none, false)
        while !process.isStopping {
            if let told = repair.links.takeChosenSource() { chosenSource.withLock { $0 = told } }
            let chosen = chosenSource.withLock { $0 }
            if let reason = refusal(isChosen: chosen != nil) {
                note(blockedReason: reason, in: repair.links)
                // The peers learn this node's address from its questions, and it learns theirs.
                _ = await repair.links.candidates()
            } else if .now >= nextAttempt || chosen != lastChoice {
                lastChoice = chosen
                do { return .node(try await repair.fetch(from: chosen, into: makeStore).raw) } catch {
                    if isAlone || error.needsBackoff || .now - start > Self.blockedGrace {
                        if chosen == nil, !exchange(&hasTriedOwn, with: true) {
                            let hasFile = PrivateFile.exists(directory.stateDirectory + "/data.mdb")
                            if hasFile, (try? open(directory.stateDirectory)).map(repair.canResume) == true { return .ownFile }
                            if (try? makeStore()).map(repair.canResume) == true { return .ownLog }
                        }
                        note(blockedReason: error.text, in: repair.links)
                    }
                    try? Self.remove(directory.newStateDirectory)
                    nextAttempt = .now + (error.needsBackoff ? Self.backoff : Self.pause)
                }
            }
            findings.note([finding], by: "repair", at: WallClock.now)
            try? await Task.sleep(for: Self.pause)
        }
        return nil
    }

    /// Why this node does not even try.
    private func refusal(isChosen: Bool) -> String? {
        if PrivateFile.exists(directory.logConflictFile) {
            return "it has a log conflict, and may hold the only copy of confirmed writes, so salvage its directory and replace the node"
        }
        if !isAlone, let certificate = try? Certificate(pem: configuration.identity.certificatePEM), certificate.notAfter < WallClock.seconds {
            return "its certificate has expired and cannot be extended without a state, so replace the node"
        }
        return record.isRecurring && !isChosen ? Self.recurrence : nil
    }

    private func note(blockedReason text: String, in links: RepairLinks) {
        links.setBlockedReason(text)
        guard blockedReason.withLock({ exchange(&$0, with: text) }) != text else { return }
        logger.error("the state cannot be repaired yet", metadata: ["reason": "\(text)", "advice": "\(finding.advice)"])
    }

    /// The verdict stays until the end, so a crash in between only repeats the repair.
    private func activateNewState(from source: DamageRecord.Source) throws {
        if source != .ownFile {
            // Without a state, an earlier attempt has already set it aside, or it was lost.
            if PrivateFile.exists(directory.stateDirectory) {
                try Self.remove(directory.damagedStateDirectory)
                try DurableFile.rename(directory.stateDirectory, to: directory.damagedStateDirectory)
            }
            try DurableFile.rename(directory.newStateDirectory, to: directory.stateDirectory)
        }
        // The finding lasts as long as this directory, also where there is no file to keep.
        _ = try DurableFile.makeDirectory(directory.damagedStateDirectory)
        if source != .ownFile { try Self.remove(directory.outvotedFile) }
        var repaired = record
        repaired.noteRepair(from: source, at: WallClock.now)
        try repaired.write(in: directory)
    }

    private static func remove(_ path: String) throws { if PrivateFile.exists(path) { try FileManager.default.removeItem(atPath: path) } }

    // MARK: The operator

    private var finding: Finding {
        var finding = Finding.stateDamaged(
            on: configuration.node.id.raw, cause: record.cause, blockedReason: blockedReason.withLock { $0 }, isAlone: isAlone)
        finding.since = Timestamp(millisecondsSince1970: record.foundAt)
        return finding
    }

    var responder: OpsResponder {
        OpsResponder(
            health: { OpsResponder.Health(canServe: false, line: #"{"status":"unavailable","role":"damaged","leader":null,"state":"damaged"}"#) },
            metrics: { [findings] in
                var page = MetricsPage()
                findings.addMetrics(to: &page)
                return page
            })
    }

    func answer(_ line: Data) async -> AdminHandler.Answer {
        let id = configuration.node.id.raw
        switch ClusterRequest(line: line) {
        case .findings: return AdminHandler.Answer(json: StatusReport(findings: [finding]))
        case .verify:
            let peers = await peers().map { ($0.peer.raw, $0.problem.map { "it \($0)" } ?? "it answers, so run the command there") }
            return .verification(ofDamagedNode: id, cause: record.cause, others: peers)
        case .repairStates(let source, let isConfirmed):
            guard let peer = await peers().first(where: { $0.peer.raw == source }) else {
                return AdminHandler.Answer(error: source == id ? "node \(id) is damaged itself" : "there is no node \(source)")
            }
            if let problem = peer.problem { return AdminHandler.Answer(error: "node \(source) \(problem)") }
            if isConfirmed { chosenSource.withLock { $0 = peer.peer } }
            return .repair(ofDamagedNode: id, from: source, isConfirmed: isConfirmed)
        default: return AdminHandler.Answer(error: "the state file of this node is damaged; 'conclave status' says what to do")
        }
    }

    private func peers() async -> [(peer: NodeID, problem: String?)] {
        await links.withLock { $0 }?.candidates() ?? []
    }
}
