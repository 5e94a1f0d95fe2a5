internal import API
internal import Node
internal import Raft
internal import State
internal import Synchronization
internal import Threads

/// Runs the checks of the kernel and of all capabilities every two seconds, each in its own task, and records their
/// findings.
///
/// Rounds start on a thread that touches neither the disk nor the state, so a hanging disk or check can still be
/// reported.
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

    private struct CheckProgress {
        var runningSince: [String: ContinuousClock.Instant] = [:]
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
    private let progress = Mutex(CheckProgress())
    private let timer = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Starts the monitor's thread, with the checks of the kernel and of `capabilities`.
    package convenience init(_ node: NodeContext, capabilities: [any Capability], certificate: ServedCertificate) {
        let member = node.member
        let commitHistory = CommitHistory()
        let probe = NodeProbe(
            id: member.node.id.raw, now: { member.node.clock.now }, isServing: { (try? node.services()) != nil },
            isDiskHanging: { member.isDiskHanging }, isDiskSlow: { member.isDiskSlow })
        let kernelChecks = [
            Check(name: "Nodes") { try await node.clusterFindings(commitHistory) },
            Check(name: "State") { try await node.stateFindings() },
            Check(name: "Timeline") {
                Finding.inactiveRole(
                    of: try node.store.timeline(), try node.store.permissions(), in: node.store.scope.region)
            },
            Check(name: "Revert") { try Finding.revert(in: node.store) },
            Check(name: "Throttling") {
                try node.services().admission.throttledCallers.persistentlyThrottled().map(Finding.throttled)
            },
            Check(name: "Tasks") {
                TaskFindings(node: probe.id, registry: node.findings).check(node.store.taskFailures)
            },
            Check(name: "Connections") { Finding.droppedConnections(onNode: probe.id) },
            Check(name: "Certificate") { certificate.findings(of: probe.id, at: probe.now()) },
            Check(name: "Clock") { node.store.steadyClock.findings(at: member.node.clock.trustedNow) },
            Check(name: "Authority") {
                let now = probe.now()
                let hasClockJumped = node.store.steadyClock.steadyTime(ifJumpedTo: now) != nil
                return try node.store.clusterRecord()?.authorityFindings(at: now, hasClockJumped: hasClockJumped) ?? []
            },
        ]
        let capabilityChecks = capabilities.map { capability in
            Check(name: Self.name(of: capability)) { try await capability.findings() }
        }
        let checks = (kernelChecks + capabilityChecks).map { check in
            Check(name: check.name) { try await check.run().withSafeAdvice(for: node.store.permissions()) }
        }
        self.init(probe, checks: checks, registry: node.findings, checkTimeout: .seconds(10))
    }

    /// - Parameter checkTimeout: How long a check may run, or keep failing, before that becomes a finding.
    init(_ node: NodeProbe, checks: [Check], registry: FindingRegistry, checkTimeout: Swift.Duration) {
        self.node = node
        self.checks = checks
        self.registry = registry
        self.checkTimeout = checkTimeout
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
        var processFindings: [Finding] = []
        if node.isDiskHanging() { processFindings.append(.diskHangs(on: node.id)) }
        if node.isDiskSlow() { processFindings.append(.diskSlow(on: node.id)) }
        if !isServing { processFindings.append(.nodeStarting(node.id)) }
        publish(processFindings, by: "process")
        guard isServing else { return }
        for check in checks {
            let startedAt = progress.withLock { progress in
                defer { progress.runningSince[check.name] = progress.runningSince[check.name] ?? .now }
                return progress.runningSince[check.name]
            }
            if let startedAt {
                if .now - startedAt > checkTimeout {
                    recordOutcome(check, failure: "the check timed out", gracePeriod: .zero)
                }
            } else {
                Task { await run(check) }
            }
        }
    }

    /// Runs a check, and records its findings. A check that fails keeps its earlier findings, since it is unknown
    /// whether they are resolved.
    private func run(_ check: Check) async {
        do {
            publish(try await check.run(), by: check.name)
            progress.withLock { _ = $0.succeededChecks.insert(check.name) }
            recordOutcome(check, failure: nil, gracePeriod: .zero)
        } catch {
            recordOutcome(
                check, failure: "\(error)",
                gracePeriod: progress.withLock { $0.succeededChecks.contains(check.name) } ? checkTimeout : .zero)
        }
        progress.withLock { $0.runningSince[check.name] = nil }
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
    fileprivate func clusterFindings(_ commits: CommitHistory) async throws -> [Finding] {
        let view = if let view = member.lastView { view } else { try await member.refreshView() }
        return ClusterFindings(
            try status(by: view), expectedIndex: commits.expectedIndex(recording: view.leader?.commit, at: .now)
        ).allFindings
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
