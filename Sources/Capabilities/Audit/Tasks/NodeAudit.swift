package import API
package import AuditRecords
package import AuditTrail
internal import CommandLine
internal import Crypto
package import Keyring
package import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
package import Operator
internal import Processes
package import Raft
package import State
internal import Synchronization
internal import Telemetry

/// What a node does for its trail beside the calls. Each job is a task of its own, as each may wait for long: for the disk, the cluster, or a sink.
package final class NodeAudit: Sendable {
    private let trail: Trail
    package let recorder: CallRecorder
    let follower: SwitchFollower
    let forwarders: [Forwarder]

    private let member: ClusterMember
    private let store: StateStore
    private let logger: Logger
    private let anchoredCount = Atomic<UInt64>(0)
    private let byteCounts = Mutex((packed: 0, unpacked: 0))
    private let tasks = Mutex<[Task<Void, Never>]>([])
    /// Has the head anchored now.
    private let bell = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    /// - Parameter opening: The records of how the node's keys were opened.
    package init(
        _ trail: Trail, _ settings: AuditSettings, opening: [AuditRecord], beside copier: TrailCopier, in directory: DataDirectory, logger: Logger
    ) async {
        let (member, store) = (copier.member, copier.store)
        (self.trail, self.member, self.store, self.logger) = (trail, member, store, logger)
        recorder = CallRecorder(trail, keeping: settings.retention, cluster: AuditHandler(copier: copier))
        forwarders = settings.sinks.map { Forwarder(to: $0, from: trail, in: directory) }
        follower = SwitchFollower(trail, settings, opening: opening, member: member, store: store, logger: logger)
        start { await self.watch() }
        if trail.recording.isOn { await follower.start(after: nil) }
        start { await self.follower.run() }
        start { await DamageWatch(trail: trail, node: member.node.id, store: store, logger: logger).run() }
        start { await self.anchor() }
        start { await self.tidy(to: settings.retention) }
        for forwarder in forwarders { start { await forwarder.run(node: self.member.node.id.raw, region: self.store.scope.region, logger: logger) } }
    }

    private func start(_ job: @escaping @Sendable () async -> Void) { tasks.withLock { $0.append(Task { await job() }) } }

    /// Call it before the node serves. If no majority says soon that the trail is off, the node records its calls until one does.
    package func learnSwitch() async { await follower.hurry { trail.recording.isOn || !trail.recording.coversCalls } }

    /// After the last call, and before the node is closed. The last head is anchored if the cluster does that within half a second,
    /// and the last records are archived if the store takes them within five.
    func close() async {
        for counted in recorder.takeCounted() { trail.note(counted) }
        if trail.recording.isOn { _ = try? await trail.note(AuditFields(.act, "StopLogging").with(.ok)).get() }
        bell.continuation.yield()
        for forwarder in forwarders { forwarder.hurry() }
        func isUnanchored() -> Bool { anchoredCount.load(ordering: .relaxed) < trail.head.count }
        for turn in 0..<500 where (turn < 50 && isUnanchored()) || forwarders.contains(where: \.isGathering) {
            // A sleeping task would never wake under libfaketime, by which tests move a node's clock.
            try? await MultiThreadedEventLoopGroup.singleton.any().scheduleTask(in: .milliseconds(10)) {}.futureResult.get()
        }
        for task in tasks.withLock({ $0 }) { task.cancel() }
        trail.close()
    }

    /// Waits for nothing but the clock.
    private func watch() async {
        var (term, refusingSeconds): (Term?, Int) = (nil, 0)
        repeat {
            trail.watch()
            follower.look()
            for counted in recorder.takeCounted() { trail.note(counted) }
            let facts = member.node.board.facts
            if trail.recording.isOn, let leader = facts.leader, facts.term != term {
                term = facts.term
                trail.note(AuditFields(.act, "LeaderChanged", ["leader": "\(leader)", "term": "\(facts.term.raw)"]).with(.ok))
                    .whenComplete { _ in self.bell.continuation.yield() }
            } else {
                bell.continuation.yield()
            }
            // Not each second: the other nodes may be no better off.
            refusingSeconds = trail.refusesCalls ? refusingSeconds + 1 : 0
            if refusingSeconds % 10 == 1, facts.role == .leader, facts.membership.membership.voters.count > 1 {
                logger.warning("this node hands the leadership over, because it cannot write its audit trail")
                Task { await member.handOver() }
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    private func anchor() async {
        var anchoring = Anchoring(trail, member, store)
        // Also while the trail is off: the last records are anchored, and the last debts paid.
        for await _ in bell.stream where member.node.board.featureLevel >= .v0_5 && trail.isInUse {
            do {
                let (loss, hasMore) = try await anchoring.step()
                anchoredCount.store(anchoring.anchored.count, ordering: .relaxed)
                if hasMore { bell.continuation.yield() }
                guard let loss else { continue }
                trail.noteDamage()
                logger.error("records of the audit trail were changed or removed before this node started", metadata: ["records": "\(loss)"])
                trail.note(AuditFields(.act, "AuditRecordsLost", ["from": "\(loss.lowerBound)", "through": "\(loss.upperBound)"]).with(.failed))
            } catch {
                // Others tell of a cluster that takes no writes, and a metric shows what waits.
                logger.debug("the audit trail is not anchored", metadata: ["error": "\(error)"])
            }
        }
    }

    private func tidy(to retention: Retention) async {
        var (wasFailing, last): (Bool, (count: UInt64, needed: UInt64, hour: Int64?)?) = (false, nil)
        repeat {
            // The anchored record stays, so that the next start finds it.
            let anchored = member.node.board.featureLevel >= .v0_5 ? countInState : .max
            let clock = member.node.clock
            let hour: Int64? = clock.verdict == .confirmed ? WallClock.seconds / 3_600 : nil
            // While the trail is off, its files stay as they are, and are only measured.
            let isOn = trail.recording.isOn
            let now = (count: trail.head.count, needed: isOn ? forwarders.map(\.next).reduce(anchored, min) : 0, hour: hour)
            if let last, last == now { continue }
            do {
                try await blocking { [self] in
                    func isConfirmed(_ time: Int64) -> Bool { clock.verdict(on: Timestamp(millisecondsSince1970: time)) == .confirmed }
                    // Deleting goes on where there is no room for packing.
                    let packing = Result { if isOn { try trail.pack(with: try store.level() >= .v0_8 ? .zstd : .zlib, isConfirmed: isConfirmed) } }
                    let left = try trail.prune(
                        to: retention, keepingFrom: now.needed, on: MultiThreadedEventLoopGroup.singleton.any(), isConfirmed: isConfirmed)
                    let unpacked = try trail.unpackedByteCount()
                    byteCounts.withLock { $0 = (left, unpacked) }
                    try packing.get()
                }
                (wasFailing, last) = (false, now)
            } catch {
                if !wasFailing { logger.warning("the audit trail is using its reserved space", metadata: ["error": "\(error)"]) }
                wasFailing = true
            }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    private var countInState: UInt64 { (try? store.auditAnchor(of: member.node.id).head.count) ?? 0 }

    func addMetrics(to page: inout MetricsPage) {
        let count = trail.head.count
        page.add("conclave_audit_records_total", .counter, "Records that this node has ever written to its audit trail.", count)
        page.add("conclave_audit_failing", .gauge, "1 while the audit trail cannot be written.", trail.isFailing ? 1 : 0)
        page.add("conclave_audit_missed_records_total", .counter, "Records that could not be written.", trail.missedCount)
        page.add("conclave_audit_counted_calls_total", .counter, "Refused calls beyond their share of the trail.", recorder.countedCallCount)
        let (packed, unpacked) = byteCounts.withLock { $0 }
        page.add("conclave_audit_bytes", .gauge, "Size of all files of the audit trail, with its reserve.", packed + unpacked)
        page.add("conclave_audit_compressed_bytes", .gauge, "Size of the trail's compressed files, which audit-keep-bytes limits.", packed)
        page.add("conclave_audit_unanchored_records", .gauge, "Records that the cluster does not know of yet.", count - min(count, countInState))
        page.add(
            "conclave_audit_unforwarded_records", .gauge, "Records that the syslog server, the sink or the archive has not confirmed.",
            forwarders.map { (labels: [("to", $0.sink.name)], value: count + 1 - min(count + 1, $0.next)) })
    }
}

extension Trail {
    package convenience init(
        of node: NodeID, in directory: DataDirectory, _ settings: AuditSettings, store: StateStore, keyring: Keyring, logger: Logger
    ) throws {
        let (key, anchored) = (keyring.trailKey(of: node), try store.auditAnchor(of: node).head.count)
        try self.init(
            path: directory.auditDirectory, key: key, anchored: anchored, failureMode: settings.failureMode,
            recording: try Recording(of: node, settings, store: store), logger: logger, clock: { WallClock.now.millisecondsSince1970 })
    }
}
