internal import API
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Operator
internal import Processes
internal import Raft
internal import State
internal import Synchronization
internal import Telemetry

/// Runs a node's background audit jobs. Each has its own task, because each may wait a long time for the disk, the
/// cluster or a sink.
final class NodeAudit: Sendable {
    private let trail: Trail
    let recorder: CallRecorder
    let switchMonitor: AuditSwitchMonitor
    /// One for each sink, for this node's own records.
    let forwarders: [Forwarder]
    /// One for each sink, for the records that their own node cannot forward.
    let copyForwarders: [Forwarder]
    /// Nil until the first housekeeping pass has found a record.
    let history = Mutex<TrailHistory?>(nil)

    private let retention: Retention
    private let ownQueues: [OwnRecordsQueue]
    private let clusterMember: ClusterMember
    private let store: StateStore
    private let logger: Logger
    private let anchoredCount = Atomic<UInt64>(0)
    /// The sizes of the trail's compressed (`packed`) and uncompressed files, for metrics.
    private let byteCounts = Mutex((packed: 0, unpacked: 0))
    private let tasks = Mutex<[Task<Void, Never>]>([])
    /// Wakes the task that anchors the trail's head.
    private let anchorWakeups = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// - Parameter startupRecords: The audit records of how the node's keys were opened at startup.
    init(
        _ trail: Trail, _ settings: AuditSettings, startupRecords: [AuditRecord], copier: TrailCopier,
        logger: Logger
    ) async {
        let clusterMember = copier.clusterMember
        let store = copier.store
        self.trail = trail
        self.clusterMember = clusterMember
        self.store = store
        self.logger = logger
        recorder = CallRecorder(trail, retention: settings.retention, clusterTrails: AuditHandler(copier: copier))
        retention = settings.retention
        let ownQueues = settings.sinks.map { OwnRecordsQueue(for: $0.name, from: trail, copier: copier) }
        self.ownQueues = ownQueues
        forwarders = zip(settings.sinks, ownQueues).map {
            Forwarder(to: $0, from: $1, batching: $0.batching, trail: trail)
        }
        // Copies that are forwarded do not grow, so waiting would not fill a batch.
        copyForwarders = settings.sinks.map {
            Forwarder(
                to: $0, from: CopiedRecordsQueue(sinkName: $0.name, copier: copier),
                batching: Batching(countMax: $0.batching.countMax, interval: .zero), trail: trail)
        }
        switchMonitor = AuditSwitchMonitor(
            trail, settings, startupRecords: startupRecords, clusterMember: clusterMember, store: store, logger: logger)
        startTask { await self.runTicker() }
        if trail.recording.isOn { await switchMonitor.startRecording(after: nil) }
        startTask { await self.switchMonitor.run() }
        startTask { await DamageMonitor(trail: trail, node: clusterMember.node.id, store: store, logger: logger).run() }
        startTask { await self.runAnchoring(copier: copier) }
        startTask { await self.runHousekeeping(retention: settings.retention) }
        for forwarder in forwarders + copyForwarders {
            startTask { await forwarder.run(region: store.scope.region, logger: logger) }
        }
    }

    private func startTask(_ job: @escaping @Sendable () async -> Void) {
        tasks.withLock { $0.append(Task { await job() }) }
    }

    /// Waits up to two seconds to learn whether the trail is on. Call this before the node serves. If no majority
    /// confirms in that time that the trail is off, the node records its calls until one does.
    func waitForSwitchState() async {
        await switchMonitor.poll { trail.recording.isOn || !trail.recording.isRecordingCalls }
    }

    /// Call this after the last API call and before the node closes. Waits up to half a second for the last head to be
    /// anchored, and up to five seconds for the last records to be archived.
    func close() async {
        for summary in recorder.takeSummaries() { trail.recordEvent(summary) }
        if trail.recording.isOn {
            _ = try? await trail.recordEvent(AuditFields(.act, AuditCapabilityAction.stopLogging).with(.ok)).get()
        }
        anchorWakeups.continuation.yield()
        for forwarder in forwarders { forwarder.flushForShutdown() }
        func isUnanchored() -> Bool { anchoredCount.load(ordering: .relaxed) < trail.head.count }
        for iteration in 0..<500
        where (iteration < 50 && isUnanchored()) || forwarders.contains(where: \.hasPendingBatch) {
            // Avoids Task.sleep, which never wakes under libfaketime; tests use that to move a node's clock.
            try? await MultiThreadedEventLoopGroup.singleton.any().scheduleTask(in: .milliseconds(10)) {}.futureResult
                .get()
        }
        for task in tasks.withLock({ $0 }) { task.cancel() }
        trail.close()
    }

    /// Runs the once-a-second duties. It never waits for the disk or the cluster.
    private func runTicker() async {
        var lastRecordedTerm: Term? = nil
        var refusingSeconds: Int = 0
        await PeriodicTask("watch its audit trail", store, logger).run(every: .seconds(1)) {
            trail.checkForStall()
            switchMonitor.triggerCheck()
            for summary in recorder.takeSummaries() { trail.recordEvent(summary) }
            let raftStatus = clusterMember.node.board.facts
            if trail.recording.isOn, let leader = raftStatus.leader, raftStatus.term != lastRecordedTerm {
                lastRecordedTerm = raftStatus.term
                recordAndAnchorLeaderChange(to: leader, in: raftStatus.term)
            } else {
                anchorWakeups.continuation.yield()
            }
            // Hand over the leadership only every ten seconds, since the other nodes may be unable to write their
            // trails too.
            refusingSeconds = trail.refusesCalls ? refusingSeconds + 1 : 0
            if refusingSeconds % 10 == 1 { handOverLeadership() }
        }
    }

    private func recordAndAnchorLeaderChange(to leader: NodeID, in term: Term) {
        let fields = AuditFields(
            .act, AuditCapabilityAction.leaderChanged, ["leader": "\(leader)", "term": "\(term.raw)"])
        trail.recordEvent(fields.with(.ok)).whenComplete { _ in self.anchorWakeups.continuation.yield() }
    }

    /// Does nothing unless this node leads and another voter can take over.
    private func handOverLeadership() {
        let raftStatus = clusterMember.node.board.facts
        guard raftStatus.role == .leader, raftStatus.membership.membership.voters.count > 1 else { return }
        logger.warning("this node hands the leadership over, because it cannot write its audit trail")
        Task { await clusterMember.resignLeadership() }
    }

    /// Whether `audit-failing` or `audit-damaged` already reports why work on the trail's files fails.
    private var hasTrailFinding: Bool { (trail.recording.isOn && trail.isFailing) || trail.damage.isKnown }

    /// How many of the trail's records another node's copy has, or every sink. Nil if pending records need not wait
    /// for that, because there is no sink or no other node.
    private func survivingCount(copier: TrailCopier) -> UInt64? {
        guard let firstUnforwarded = ownQueues.map(\.nextRecord).min(), let copiedCount = copier.longestCopyCount
        else { return nil }
        return max(copiedCount + 1, firstUnforwarded) - 1
    }

    private func runAnchoring(copier: TrailCopier) async {
        var anchoring = Anchoring(trail, copier.copies, clusterMember, store)
        let task = PeriodicTask("anchor its audit trail", store, logger)
        // This also runs while the trail is off, to anchor the last records and clear the last pending ones.
        for await _ in anchorWakeups.stream where trail.isInUse {
            do {
                try await anchoring.recoverEarlyAnswers()
                let (lostRecords, hasMore) = try await anchoring.synchronize(
                    survivingCount: survivingCount(copier: copier))
                task.recordSuccess()
                anchoredCount.store(anchoring.lastAnchoredHead.count, ordering: .relaxed)
                if hasMore { anchorWakeups.continuation.yield() }
                guard let lostRecords else { continue }
                trail.reportDamage()
                logger.error(
                    "records of the audit trail were changed or removed before this node started",
                    metadata: ["records": "\(lostRecords)"])
                trail.recordEvent(
                    AuditFields(
                        .act, AuditCapabilityAction.auditRecordsLost,
                        ["from": "\(lostRecords.lowerBound)", "through": "\(lostRecords.upperBound)"]
                    ).with(.failed))
            } catch {
                if !hasTrailFinding, !Task.isCancelled { task.recordFailure(error) }
            }
        }
    }

    private func runHousekeeping(retention: Retention) async {
        var previousInputs: (count: UInt64, needed: UInt64, hour: Int64?, prunesByAge: Bool)? = nil
        // Retries without backoff, since the trail uses its reserved space until a pass succeeds.
        let task = PeriodicTask("make room for its audit trail", store, logger, retryDelayMax: .seconds(1))
        await task.run(every: .seconds(1)) {
            // Keep the anchored record, so that the next startup can find it.
            let anchoredRecord = anchoredCountInState
            let hour: Int64? = clusterMember.node.clock.verdict == .confirmed ? WallClock.seconds / 3_600 : nil
            // While the trail is off, its files are only measured, not compressed or deleted.
            let isOn = trail.recording.isOn
            // Skip the pass unless one of these has changed. `needed` is the first record that must be kept.
            let inputs = (
                count: trail.head.count, needed: isOn ? ownQueues.map(\.nextRecord).reduce(anchoredRecord, min) : 0,
                hour: hour, prunesByAge: mayPruneByAge(at: WallClock.milliseconds)
            )
            if let previousInputs, previousInputs == inputs { return }
            do {
                try await runBlocking { [self] in
                    try compressAndPrune(to: retention, keepingFrom: inputs.needed, compresses: isOn)
                }
                previousInputs = inputs
            } catch {
                if !hasTrailFinding { throw error }
            }
        }
    }

    /// One housekeeping pass. Blocks on the disk.
    private func compressAndPrune(to retention: Retention, keepingFrom firstNeededRecord: UInt64, compresses: Bool)
        throws
    {
        func isConfirmed(_ time: Int64) -> Bool {
            clusterMember.node.clock.verdict(on: Timestamp(millisecondsSince1970: time)) == .confirmed
        }
        // Pruning must still run if compression fails for lack of space.
        let compressionResult = Result {
            if compresses {
                try trail.compressClosedFiles(
                    isTimeTrusted: isConfirmed,
                    ageStart: {
                        store.steadyClock.latestTime(Timestamp(millisecondsSince1970: $0)).millisecondsSince1970
                    })
                try trail.preallocateSpares()
            }
        }
        let remainingByteCount = try trail.prune(
            to: retention, keepingFrom: firstNeededRecord, on: MultiThreadedEventLoopGroup.singleton.any(),
            isTimeTrusted: isConfirmed, mayPruneByAge: mayPruneByAge)
        let uncompressedByteCount = try trail.uncompressedByteCount()
        byteCounts.withLock { $0 = (remainingByteCount, uncompressedByteCount) }
        // A file that cannot be read is reported as audit-damaged.
        let measured = try? TrailHistory(
            of: trail, compressedByteCount: remainingByteCount, after: history.withLock { $0 })
        history.withLock { $0 = measured }
        try compressionResult.get()
    }

    /// False if the state cannot be read, so that pruning by size still runs.
    private func mayPruneByAge(at time: Int64) -> Bool {
        (try? store.permissions(at: Timestamp(millisecondsSince1970: time)).pruneByAge.isAllowed) ?? false
    }

    private var anchoredCountInState: UInt64 { (try? store.auditAnchor(of: clusterMember.node.id).head.count) ?? 0 }

    func addMetrics(to page: inout MetricsPage) {
        let count = trail.head.count
        page.add(
            "conclave_audit_records_total", .counter, "Records that this node has ever written to its audit trail.",
            count)
        page.add(
            "conclave_audit_failing", .gauge, "1 while the audit trail cannot be written.", trail.isFailing ? 1 : 0)
        page.add(
            "conclave_audit_missed_records_total", .counter, "Records that could not be written.", trail.missedCount)
        page.add(
            "conclave_audit_counted_calls_total", .counter, "Refused calls beyond their share of the trail.",
            recorder.summarizedCallCount)
        let (compressedByteCount, uncompressedByteCount) = byteCounts.withLock { $0 }
        page.add(
            "conclave_audit_bytes", .gauge, "Size of all files of the audit trail, with its reserve.",
            compressedByteCount + uncompressedByteCount
        )
        page.add(
            "conclave_audit_compressed_bytes", .gauge,
            "Size of the trail's compressed files, which audit-keep-bytes limits.", compressedByteCount)
        let now = WallClock.milliseconds
        let history = history.withLock { $0 }
        page.add(
            "conclave_audit_history_seconds", .gauge, "Age of the oldest record in this node's own audit trail.",
            history?.seconds(at: now) ?? 0)
        page.add(
            "conclave_audit_needed_bytes", .gauge,
            "While size cuts the trail short, the audit-keep-bytes that would hold audit-keep-days; otherwise 0.",
            history?.neededByteCount(for: retention, at: now) ?? 0)
        page.add(
            "conclave_audit_unanchored_records", .gauge, "Records after this node's last anchor.",
            count - min(count, max(anchoredCountInState, anchoredCount.load(ordering: .relaxed))))
        page.add(
            "conclave_audit_unforwarded_records", .gauge,
            "Records that the syslog server, the sink or the archive has not confirmed.",
            ownQueues.map { (labels: [("to", $0.sinkName)], value: count + 1 - min(count + 1, $0.nextRecord)) })
    }
}

extension Trail {
    convenience init(of node: StartingNode, _ settings: AuditSettings) throws {
        try self.init(
            path: node.directory.auditDirectory, key: node.store.keyring.trailKey(of: node.id),
            anchoredCount: try node.store.auditAnchor(of: node.id).head.count, failureMode: settings.failureMode,
            recording: try RecordingState(of: node.id, settings, store: node.store), logger: node.logger,
            clock: { WallClock.now.millisecondsSince1970 })
    }
}
