internal import API
internal import Node
internal import Raft
internal import State
internal import Synchronization
internal import Threads

/// Runs the checks of the kernel and of all capabilities every two seconds, each as a task of its own, and notes what they find.
///
/// The rounds begin on a thread that touches neither the disk nor the state, so it can still report a disk or a check that hangs.
package final class FindingWatch: Sendable {
    struct Check: Sendable {
        let name: String
        let run: @Sendable () async throws -> [Finding]
    }

    /// What the thread reads of the node. None of it blocks.
    struct Watched: Sendable {
        let id: UInt64
        let now: @Sendable () -> Timestamp
        let isServing: @Sendable () -> Bool
        let isDiskHanging: @Sendable () -> Bool
        var isDiskSlow: @Sendable () -> Bool = { false }
    }

    private struct Progress {
        var runningSince: [String: ContinuousClock.Instant] = [:]
        /// The checks that have ended, or were found to hang, at least once.
        var heard: Set<String> = []
        /// Only these get a grace period when they fail: of the others nothing is known.
        var haveWorked: Set<String> = []
        var isClosed = false
    }

    private static let intervalMilliseconds = 2_000

    private let board: FindingBoard
    private let node: Watched
    private let checks: [Check]
    private let patience: Swift.Duration
    private let progress = Mutex(Progress())
    private let timer = WorkQueue<Never>(countMax: 0, byteCountMax: 0)
    private let thread = Mutex<WorkerThread?>(nil)

    /// Starts the thread.
    package convenience init(_ node: NodeContext, capabilities: [any Capability], certificate: ServedCertificate) {
        let (member, commits) = (node.member, CommitHistory())
        let watched = Watched(
            id: member.node.id.raw, now: { member.node.clock.now }, isServing: { (try? node.services()) != nil },
            isDiskHanging: { member.isDiskHanging }, isDiskSlow: { member.isDiskSlow })
        let kernel = [
            Check(name: "Nodes") { try await node.clusterFindings(commits) },
            Check(name: "State") { try await node.stateFindings() },
            Check(name: "Throttling") { try node.services().admission.throttled.lasting().map(Finding.throttled) },
            Check(name: "Certificate") { certificate.findings(of: watched.id, at: watched.now()) },
        ]
        let others = capabilities.map { capability in Check(name: Self.name(of: capability)) { try await capability.findings() } }
        self.init(watched, checks: kernel + others, board: node.findings, patience: .seconds(10))
    }

    /// - Parameter patience: How long a check may take, or fail, before that is a finding.
    init(_ node: Watched, checks: [Check], board: FindingBoard, patience: Swift.Duration) {
        (self.node, self.checks, self.board, self.patience) = (node, checks, board, patience)
        let worker = WorkerThread("findings") { [self] in
            while !timer.takeAll(waiting: Self.intervalMilliseconds).isClosed { beginRound() }
        }
        thread.withLock { $0 = worker }
    }

    /// Begins a round now.
    package func hurry() { timer.nudge() }

    /// Nothing is noted from now on. Waits a moment for the checks that run, since the log and the state are closed next.
    package func close() async {
        progress.withLock { $0.isClosed = true }
        timer.close()
        thread.withLock { $0.take() }?.join()
        for _ in 0..<100 where progress.withLock({ !$0.runningSince.isEmpty }) { try? await Task.sleep(for: .milliseconds(10)) }
    }

    private func beginRound() {
        let isServing = node.isServing()
        var found: [Finding] = []
        if node.isDiskHanging() { found.append(.diskHangs(on: node.id)) }
        if node.isDiskSlow() { found.append(.diskSlow(on: node.id)) }
        if !isServing { found.append(.nodeStarting(node.id)) }
        note(found, by: "process")
        guard isServing else { return }
        for check in checks {
            let since = progress.withLock { progress in
                defer { progress.runningSince[check.name] = progress.runningSince[check.name] ?? .now }
                return progress.runningSince[check.name]
            }
            if let since {
                if .now - since > patience { end(check, failure: "it does not end", grace: .zero) }
            } else {
                Task { await run(check) }
            }
        }
    }

    /// What a failing check has found before stays: nobody knows that it has ended.
    private func run(_ check: Check) async {
        do {
            note(try await check.run(), by: check.name)
            progress.withLock { _ = $0.haveWorked.insert(check.name) }
            end(check, failure: nil, grace: .zero)
        } catch {
            end(check, failure: "\(error)", grace: progress.withLock { $0.haveWorked.contains(check.name) } ? patience : .zero)
        }
        progress.withLock { $0.runningSince[check.name] = nil }
    }

    private func end(_ check: Check, failure: String?, grace: Swift.Duration) {
        note(failure.map { [.checkFailed(check.name, on: node.id, reason: $0, grace: grace)] } ?? [], by: "check of \(check.name)")
        let heardCount = progress.withLock { progress in
            progress.heard.insert(check.name)
            return progress.heard.count
        }
        if heardCount == checks.count { board.isComplete = true }
    }

    private func note(_ found: [Finding], by check: String) {
        if !progress.withLock({ $0.isClosed }) { board.note(found, by: check, at: node.now()) }
    }

    /// `Backups` for `BackupsCapability<Conclave>`.
    private static func name(of capability: any Capability) -> String {
        let (name, suffix) = ("\(type(of: capability))".prefix { $0 != "<" }, "Capability")
        return String(name.hasSuffix(suffix) ? name.dropLast(suffix.count) : name)
    }
}

extension NodeContext {
    fileprivate func clusterFindings(_ commits: CommitHistory) async throws -> [Finding] {
        let view = if let view = member.lastView { view } else { try await member.look() }
        return ClusterFindings(try status(by: view), dueIndex: commits.dueIndex(noting: view.leader?.commit, at: .now)).all
    }
}

/// Tells lag by time. A count of entries would call the followers of a busy cluster slow, since what they report is a second old.
final class CommitHistory: Sendable {
    static let lagMax = Swift.Duration.seconds(10)

    private let samples = Mutex<[(at: ContinuousClock.Instant, commit: UInt64)]>([])

    /// - Parameter commit: The leader's commit index; nil while no node leads.
    /// - Returns: What was committed ``lagMax`` ago, and every node should have applied.
    func dueIndex(noting commit: UInt64?, at now: ContinuousClock.Instant) -> UInt64 {
        samples.withLock { samples in
            if let commit { samples.append((now, commit)) }
            guard let due = samples.lastIndex(where: { now - $0.at >= Self.lagMax }) else { return 0 }
            samples.removeFirst(due)
            return samples[0].commit
        }
    }
}
