internal import API
internal import Node
internal import Raft
internal import State
internal import Synchronization
internal import Threads

/// Runs the checks of the kernel and of all capabilities every two seconds, each in its own task, and records their
/// findings. `conclave status` has them run at once.
///
/// Periodic rounds start on a thread that touches neither the disk nor the state, so a hanging disk or check can
/// still be reported.
package final class FindingMonitor: Sendable {
    struct Check: Sendable {
        let name: String
        let run: @Sendable () async throws -> [Finding]
    }

    /// The node properties that the monitor's thread reads. None of these closures blocks.
    struct NodeProbe: Sendable {
        let id: UInt64
        let now: @Sendable () -> Timestamp
        let isServing: @Sendable () -> Bool
        let isDiskHanging: @Sendable () -> Bool
        var isDiskSlow: @Sendable () -> Bool = { false }
    }

    /// A finished run of a check.
    private struct Run {
        let startedAt: ContinuousClock.Instant
        let endedAt: ContinuousClock.Instant
        let failure: String?

        /// When a request may start the check again. The pause limits the load of polling. It grows with the check's
        /// cost, up to a time that still fits into the request's deadline.
        var repeatableAt: ContinuousClock.Instant {
            let pause: Swift.Duration = (endedAt - startedAt) * 4
            return endedAt + min(max(pause, .milliseconds(100)), .milliseconds(500))
        }
    }

    private struct CheckProgress {
        var runningSince: [String: ContinuousClock.Instant] = [:]
        var lastRuns: [String: Run] = [:]
        /// The checks that have finished or timed out at least once.
        var reportedChecks: Set<String> = []
        /// The checks that have succeeded at least once. Only these get a grace period when they fail, since the others
        /// have no earlier result to show.
        var succeededChecks: Set<String> = []
        var isClosed = false
    }

    private static let intervalMilliseconds = 2_000

    private let registry: FindingRegistry
    private let node: NodeProbe
    private let checks: [Check]
    private let checkTimeout: Swift.Duration
    private let isRevertUnchecked: @Sendable () -> Bool
    private let progress = Mutex(CheckProgress())
    private let timer = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Starts the monitor's thread, with the checks of the kernel and of the node's capabilities.
    package convenience init(_ node: NodeContext, certificate: ServedCertificate) {
        let member = node.member
        let commitHistory = CommitHistory()
        let probe = NodeProbe(
            id: member.node.id.raw, now: { member.node.clock.now }, isServing: { (try? node.services()) != nil },
            isDiskHanging: { member.isDiskHanging }, isDiskSlow: { member.isDiskSlow })
        let kernelChecks = [
            Check(name: "Nodes") { try await node.clusterFindings(commitHistory) },
            Check(name: "State") { try await node.stateFindings() },
            Check(name: "Timeline") {
                try Finding.inactiveRole(in: node.store) + Finding.returnedMembers(in: node.store)
            },
            Check(name: "Revert") { try Finding.revert(in: node.store) },
            Check(name: "Throttling") {
                try node.services().admission.throttledCallers.persistentlyThrottled().map(Finding.throttled)
            },
            Check(name: "Tasks") {
                TaskFindings(node: probe.id, registry: node.findings).check(node.store.taskFailures)
            },
            Check(name: "Connections") { Finding.droppedConnections(onNode: probe.id) },
            Check(name: "Certificate") {
                try certificate.findings(of: probe.id, at: probe.now()) + node.publicNameFindings()
            },
            Check(name: "Clock") { node.store.steadyClock.findings(at: member.node.clock.trustedNow) },
            Check(name: "Authority") {
                let now = probe.now()
                let hasClockJumped = node.store.steadyClock.steadyTime(ifJumpedTo: now) != nil
                return try node.store.clusterRecord()?.authorityFindings(at: now, hasClockJumped: hasClockJumped) ?? []
            },
        ]
        let capabilityChecks = node.capabilities.map { capability in
            Check(name: Self.name(of: capability)) { try await capability.findings() }
        }
        let checks = (kernelChecks + capabilityChecks).map { check in
            Check(name: check.name) {
                try await check.run().withSafeAdvice(for: node.store.permissions(), catalog: node.findingCatalog)
            }
        }
        self.init(
            probe, checks: checks, registry: node.findings, checkTimeout: .seconds(10),
            isRevertUnchecked: { node.isRevertUnchecked })
    }

    /// - Parameter checkTimeout: How long a check may run, or keep failing, before that becomes a finding.
    /// - Parameter isRevertUnchecked: Whether the leader's tasks may still find that the cluster was reverted.
    init(
        _ node: NodeProbe, checks: [Check], registry: FindingRegistry, checkTimeout: Swift.Duration,
        isRevertUnchecked: @escaping @Sendable () -> Bool = { false }
    ) {
        self.node = node
        self.checks = checks
        self.registry = registry
        self.checkTimeout = checkTimeout
        self.isRevertUnchecked = isRevertUnchecked
        registry.setRefresher { [weak self] timeout in await self?.refresh(timeout: timeout) ?? [] }
        let worker = WorkerThread("findings") { [self] in
            while !timer.takeAll(waiting: Self.intervalMilliseconds).isClosed { beginRound() }
        }
        thread.withLock { $0 = worker }
    }

    /// Starts a round immediately.
    package func triggerRound() { timer.nudge() }

    /// Stops recording findings. Waits briefly for running checks, since the log and the state are closed next.
    package func close() async {
        progress.withLock { $0.isClosed = true }
        timer.close()
        thread.withLock { $0.take() }?.join()
        for _ in 0..<100 where progress.withLock({ !$0.runningSince.isEmpty }) {
            try? await Task.sleep(for: .milliseconds(10))
        }
    }

    private func beginRound() {
        let isServing = node.isServing()
        publishProcessFindings(isServing: isServing)
        guard isServing else { return }
        for check in checks {
            if let startedAt = start(check), .now - startedAt > checkTimeout {
                recordOutcome(check, failure: "the check timed out", gracePeriod: .zero)
            }
        }
    }

    /// Waits until every check has finished a run that began after this call. Concurrent calls share their runs.
    ///
    /// - Returns: Findings that say what is unchecked. They have no grace period.
    private func refresh(timeout: Swift.Duration) async -> [Finding] {
        let deadline = ContinuousClock.now + timeout
        publishProcessFindings(isServing: node.isServing())
        // The checks would block on the disk, and `disk-hangs` already says that the node does nothing.
        guard !node.isDiskHanging() else { return [] }
        // Read before the checks run, so that they see a revert whose examination has ended.
        let mayBeReverted = !progress.withLock({ $0.isClosed }) && isRevertUnchecked()
        // A run that began before that reading does not count.
        let earliestStart = ContinuousClock.now
        var unchecked: [Finding] = mayBeReverted ? [.revertUnchecked(on: node.id)] : []
        while true {
            let (runs, isClosed) = progress.withLock { ($0.lastRuns, $0.isClosed) }
            let freshRuns = runs.filter { $0.value.startedAt >= earliestStart }
            let staleChecks = checks.filter { freshRuns[$0.name] == nil }
            if staleChecks.isEmpty || isClosed || Task.isCancelled || .now >= deadline {
                if !staleChecks.isEmpty { unchecked.append(.checksUnfinished(staleChecks.map(\.name), on: node.id)) }
                for (name, run) in freshRuns {
                    if let failure = run.failure { unchecked.append(.checkFailed(name, on: node.id, reason: failure)) }
                }
                for index in unchecked.indices { unchecked[index].since = node.now() }
                return unchecked
            }
            for check in staleChecks { start(check, respectingPause: true) }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    private func publishProcessFindings(isServing: Bool) {
        var findings: [Finding] = []
        if node.isDiskHanging() { findings.append(.diskHangs(on: node.id)) }
        if node.isDiskSlow() { findings.append(.diskSlow(on: node.id)) }
        if !isServing { findings.append(.nodeStarting(node.id)) }
        publish(findings, by: "process")
    }

    /// Starts a check, unless it is running or the monitor is closed.
    ///
    /// - Returns: When the check started, if it was already running.
    @discardableResult
    private func start(_ check: Check, respectingPause: Bool = false) -> ContinuousClock.Instant? {
        let now = ContinuousClock.now
        let (runningSince, isDue) = progress.withLock { progress -> (ContinuousClock.Instant?, Bool) in
            if let since = progress.runningSince[check.name] { return (since, false) }
            if progress.isClosed { return (nil, false) }
            if respectingPause, let last = progress.lastRuns[check.name], now < last.repeatableAt {
                return (nil, false)
            }
            progress.runningSince[check.name] = now
            return (nil, true)
        }
        if isDue { Task { await run(check, startedAt: now) } }
        return runningSince
    }

    /// Runs a check, and records its findings. A check that fails keeps its earlier findings, since it is unknown
    /// whether they are resolved.
    private func run(_ check: Check, startedAt: ContinuousClock.Instant) async {
        var failure: String?
        do {
            publish(try await check.run(), by: check.name)
            progress.withLock { _ = $0.succeededChecks.insert(check.name) }
            recordOutcome(check, failure: nil, gracePeriod: .zero)
        } catch {
            failure = "\(error)"
            recordOutcome(
                check, failure: failure,
                gracePeriod: progress.withLock { $0.succeededChecks.contains(check.name) } ? checkTimeout : .zero)
        }
        let finishedRun = Run(startedAt: startedAt, endedAt: .now, failure: failure)
        progress.withLock { progress in
            progress.runningSince[check.name] = nil
            progress.lastRuns[check.name] = finishedRun
        }
    }

    private func recordOutcome(_ check: Check, failure: String?, gracePeriod: Swift.Duration) {
        publish(
            failure.map { [.checkFailed(check.name, on: node.id, reason: $0, gracePeriod: gracePeriod)] } ?? [],
            by: "check of \(check.name)")
        let reportedCount = progress.withLock { progress in
            progress.reportedChecks.insert(check.name)
            return progress.reportedChecks.count
        }
        if reportedCount == checks.count { registry.isComplete = true }
    }

    private func publish(_ findings: [Finding], by check: String) {
        if !progress.withLock({ $0.isClosed }) { registry.update(findings, by: check, at: node.now()) }
    }

    /// Derives a check's name from the capability's type, such as `Backups` from `BackupsCapability<Conclave>`.
    private static func name(of capability: any Capability) -> String {
        let name = "\(type(of: capability))".prefix { $0 != "<" }
        let suffix = "Capability"
        return String(name.hasSuffix(suffix) ? name.dropLast(suffix.count) : name)
    }
}

extension NodeContext {
    /// Whether this node leads, and is still comparing the cluster with its backup and regions.
    fileprivate var isRevertUnchecked: Bool {
        guard member.node.board.facts.role == .leader, store.revertChecks.isVerdictPending(in: store) else {
            return false
        }
        // A state that cannot be read also fails the check `Revert`.
        do { return try Finding.revert(in: store).isEmpty } catch { return true }
    }

    fileprivate func clusterFindings(_ commits: CommitHistory) async throws -> [Finding] {
        let view = if let view = member.lastView { view } else { try await member.refreshView() }
        return ClusterFindings(
            try status(by: view), expectedIndex: commits.expectedIndex(recording: view.leader?.commit, at: .now)
        ).allFindings.withAdviceForDepartedNode(store.recoveryContact.facts)
    }
}

/// Measures replication lag in time. Counting entries would flag the followers of a busy cluster as slow, since their
/// reports are a second old.
final class CommitHistory: Sendable {
    static let lagMax = Swift.Duration.seconds(10)

    private let samples = Mutex<[(at: ContinuousClock.Instant, commit: UInt64)]>([])

    /// - Parameter commit: The leader's commit index; nil while there is no leader.
    /// - Returns: The commit index of ``lagMax`` ago, which every node should have applied by now.
    func expectedIndex(recording commit: UInt64?, at now: ContinuousClock.Instant) -> UInt64 {
        samples.withLock { samples in
            if let commit { samples.append((now, commit)) }
            guard let expectedSampleIndex = samples.lastIndex(where: { now - $0.at >= Self.lagMax }) else { return 0 }
            samples.removeFirst(expectedSampleIndex)
            return samples[0].commit
        }
    }
}
