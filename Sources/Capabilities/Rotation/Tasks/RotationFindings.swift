internal import AWSClient
internal import Encodings
internal import LMDB
internal import Operator
internal import Secrets
internal import State
internal import Synchronization

/// Reports rotations that are failing, overdue, paused, or waiting for a runner. Thread-safe.
final class RotationFindings: Sendable {
    /// How long a step may stay at the head of its account's queue, while no runner is busy, before it is reported.
    private static let idleTimeout = Swift.Duration.seconds(15)
    /// How long a step may stay at the head of its account's queue, while runners are busy with other invocations,
    /// before it is reported.
    private static let busyTimeout = Swift.Duration.milliseconds(StateLimits.invocationWaitMilliseconds)
    /// How many queue entries to scan, since tests and direct invocations may precede the first rotation step.
    private static let queueScanLimit = 8

    /// The first rotation step in an account's queue. Runners claim in queue order, so a step that stays first has no
    /// runner.
    private struct QueueHead {
        let invocation: Invocation
        let firstSeenAt: ContinuousClock.Instant
        var isReported = false
    }

    private let store: StateStore
    private let queueHeads = Mutex<[AccountID: QueueHead]>([:])

    init(store: StateStore) { self.store = store }

    /// - Parameter instant: The same moment as `now`, on the monotonic clock.
    func findings(at now: Timestamp, _ instant: ContinuousClock.Instant) throws -> [Finding] {
        // While the cluster is paused no rotation can proceed, so other findings are irrelevant.
        guard try !store.areRotationsPaused() else { return [Self.pausedFinding] }
        let rotatingAccounts = try store.withIndex(RotationGroup.self) { index, _ in
            Set(index.entries.keys.filter { $0.kind != .scheduled }.map(\.account))
        }
        return try findings(in: .summary, at: now) + missingRunnerFindings(rotatingAccounts, at: instant)
            + overdueDeletionFindings(at: now)
    }

    /// Returns the per-secret findings: rotations that are failing or overdue.
    func findings(in scope: FindingScope, at now: Timestamp) throws -> [Finding] {
        try store.withIndex(RotationGroup.self) { index, txn in
            var findings: [Finding] = []
            for (group, entries) in index.entries where scope.includes(group.account) {
                switch group.kind {
                case .failing: findings += try makeFindings(entries[...], of: group, limit: scope.listedMax, in: txn)
                case .scheduled:
                    findings += try makeFindings(
                        index.entries(of: group, before: now), of: group, limit: scope.listedMax, in: txn)
                case .inProgress: break
                }
            }
            return findings
        }
    }

    private static let pausedFinding = Finding(
        "rotation-paused", .warning,
        text:
            "No secret is rotated, no function runs and no scheduled deletion happens, because this cluster was restored from a snapshot. "
            + "Resume only when the original cluster is gone for good.",
        advice: "conclave rotation resume --data-dir DIRECTORY")

    private func overdueDeletionFindings(at now: Timestamp) throws -> [Finding] {
        guard let hold = try store.postRestoreDeletionHold(at: now), let holdEnd = hold.endsAt,
            try !store.deletions(heldBy: hold, limit: 1).isEmpty
        else {
            return []
        }
        let time = UTCTime(millisecondsSince1970: holdEnd.millisecondsSince1970).text.prefix(19) + "Z"
        return [
            Finding(
                "deletions-overdue", .warning,
                text:
                    "Secrets, parameters or KMS keys were overdue for deletion after the restore. They will be deleted at \(time).",
                advice: "List them, and keep those that you need: conclave rotation resume --data-dir DIRECTORY",
                since: hold.holdsDeletionsDueBy, expires: holdEnd)
        ]
    }

    // MARK: Secrets

    /// Builds findings for the oldest `limit` entries, and only counts the rest.
    private func makeFindings(
        _ entries: ArraySlice<TableIndex<RotationGroup>.Entry>, of group: RotationGroup, limit: Int,
        in txn: borrowing ReadTransaction
    ) throws -> [Finding] {
        var findings: [Finding] = []
        for entry in entries.prefix(limit) {
            guard let (rotation, arn) = try store.rotationWithARN(row: entry.key, of: group.account, in: txn) else {
                continue
            }
            let (text, advice) =
                group.kind == .failing
                ? try describeFailure(of: rotation, arn, in: txn) : describeOverdue(of: rotation, arn)
            findings.append(
                Finding(
                    group.kind == .failing ? "rotation-failing" : "rotation-overdue", .warning, subject: "\(arn)",
                    owner: .secret(group.account, arn: "\(arn)"), text: text, advice: advice, since: entry.time))
        }
        let remainingCount = entries.count - findings.count
        guard remainingCount > 0 else { return findings }
        if let last = findings.last { return findings + [last.overflow(remainingCount)] }
        return [
            Finding(
                "rotation-failing", .warning, subject: "account \(group.account)", owner: .account(group.account),
                text:
                    "Rotations without a schedule were abandoned after setSecret: \(remainingCount). Their databases may not accept the current values.",
                advice:
                    "Find them with 'conclave rotation list' and 'conclave rotation show SECRET'. For each: conclave rotation check SECRET",
                since: entries.first?.time)
        ]
    }

    private func describeFailure(of rotation: SecretRotation, _ arn: SecretARN, in txn: borrowing ReadTransaction)
        throws -> (String, String)
    {
        guard let run = rotation.run, !run.isTest else {
            return (
                "The rotation was abandoned after setSecret, so the database may not accept the current value.",
                "conclave rotation check \(arn)"
            )
        }
        let event = rotation.events.last { $0.kind == .stepFailed }
        var cause = "'conclave rotation show' has the function's error."
        if let event, try isDetailFromBuiltInFunction(event, of: run.function, in: txn) {
            cause = event.detail + (event.detail.hasSuffix(".") ? "" : ".")
        }
        return (
            "The rotation fails at \(event?.step ?? run.step): \(cause) Fix the cause, then retry.",
            "conclave rotation retry \(arn)"
        )
    }

    /// Whether a built-in function wrote the event's detail. Other functions could quote any secret that they can read,
    /// and findings are logged.
    private func isDetailFromBuiltInFunction(
        _ event: RotationEvent, of function: String, in txn: borrowing ReadTransaction
    ) throws -> Bool {
        guard let key = FunctionARN(function, in: store.scope)?.key,
            let storedFunction = try store.function(key, in: txn)
        else { return false }
        let content = try LambdaFunction(storedFunction, of: key.account, in: store.scope).content
        return content.changedAt <= event.at.millisecondsSince1970
            && BuiltInFunction.allCases.contains { $0 != .url && $0.handler == content.handler }
    }

    private func describeOverdue(of rotation: SecretRotation, _ arn: SecretARN) -> (String, String) {
        let text = "The rotation's window has closed, and the secret still has its old value."
        return (text, "conclave rotation \(rotation.stalledRun == nil ? "show" : "retry") \(arn)")
    }

    // MARK: Runners

    private func missingRunnerFindings(_ accounts: Set<AccountID>, at instant: ContinuousClock.Instant) throws
        -> [Finding]
    {
        let previousHeads = queueHeads.withLock { $0 }
        var currentHeads: [AccountID: QueueHead] = [:]
        for account in accounts {
            guard
                let step = try store.waitingInvocations(of: account, functions: nil, limit: Self.queueScanLimit).first(
                    where: { $0.deadline == nil })
            else { continue }
            var head =
                previousHeads[account].flatMap { $0.invocation == step ? $0 : nil }
                ?? QueueHead(invocation: step, firstSeenAt: instant)
            if !head.isReported, instant - head.firstSeenAt >= Self.idleTimeout {
                head.isReported =
                    try instant - head.firstSeenAt >= Self.busyTimeout || store.claimedInvocations(of: account).isEmpty
            }
            currentHeads[account] = head
        }
        queueHeads.withLock { [currentHeads] in $0 = currentHeads }
        return currentHeads.filter(\.value.isReported).map { account, head in
            Finding(
                "rotation-no-runner", .warning, subject: "account \(account)", owner: .account(account),
                text:
                    "Rotations wait, because no runner fetches the steps of the function '\(head.invocation.key.function)'. "
                    + "Start a runner with a key of this account.",
                advice: "conclave function runner --work-dir ~/conclave-runner")
        }
    }
}
