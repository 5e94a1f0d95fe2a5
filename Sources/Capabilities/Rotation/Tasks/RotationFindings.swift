internal import AWSClient
internal import Encodings
internal import LMDB
internal import Operator
internal import Secrets
internal import State
internal import Synchronization

/// Finds rotations that fail, are overdue, are paused, or wait for a runner. Safe from any thread.
final class RotationFindings: Sendable {
    /// How long a step may stay first in its account's queue while no runner is busy.
    private static let idlePatience = Swift.Duration.seconds(15)
    /// The same while runners are busy with other invocations.
    private static let busyPatience = Swift.Duration.milliseconds(Limits.invocationWaitMilliseconds)
    /// Tests and calls may stand before the first step of a rotation.
    private static let queueLength = 8

    /// The first step in an account's queue. Runners take the first one first, so a step that stays there has no runner.
    private struct Head {
        let step: Invocation
        let seenAt: ContinuousClock.Instant
        var isReported = false
    }

    private let store: StateStore
    private let heads = Mutex<[AccountID: Head]>([:])

    init(store: StateStore) { self.store = store }

    /// - Parameter instant: The same moment as `now`, on the clock that nobody sets.
    func findings(at now: Timestamp, _ instant: ContinuousClock.Instant) throws -> [Finding] {
        // No rotation can go on, whatever else is wrong with it.
        guard try !store.areRotationsPaused() else { return [Self.paused] }
        let busyAccounts = try store.withIndex(RotationGroup.self) { index, _ in
            Set(index.entries.keys.filter { $0.kind != .scheduled }.map(\.account))
        }
        return try findings(in: .summary, at: now) + withoutRunner(busyAccounts, at: instant) + overdueDeletions(at: now)
    }

    /// The findings on single secrets: rotations that fail or are overdue.
    func findings(in scope: FindingScope, at now: Timestamp) throws -> [Finding] {
        try store.withIndex(RotationGroup.self) { index, txn in
            var findings: [Finding] = []
            for (group, entries) in index.entries where scope.includes(group.account) {
                switch group.kind {
                case .failing: findings += try list(entries[...], of: group, limit: scope.listedMax, in: txn)
                case .scheduled: findings += try list(index.entries(of: group, before: now), of: group, limit: scope.listedMax, in: txn)
                case .underWay: break
                }
            }
            return findings
        }
    }

    private static let paused = Finding(
        "rotation-paused", .warning,
        text: "No secret is rotated, no function runs and no scheduled deletion happens, because this cluster was restored from a snapshot. "
            + "Resume only when the original cluster is gone for good.",
        advice: "conclave rotation resume --data-dir DIRECTORY")

    private func overdueDeletions(at now: Timestamp) throws -> [Finding] {
        guard let hold = try store.deletionHold(at: now), let end = hold.endsAt, try !store.deletions(heldBy: hold, limit: 1).isEmpty else {
            return []
        }
        let time = UTCTime(millisecondsSince1970: end.millisecondsSince1970).text.prefix(19) + "Z"
        return [
            Finding(
                "deletions-overdue", .warning,
                text: "Secrets, parameters or KMS keys were overdue for deletion after the restore. They will be deleted at \(time).",
                advice: "List them, and keep those that you need: conclave rotation resume --data-dir DIRECTORY", since: hold.through, expires: end)
        ]
    }

    // MARK: Secrets

    /// Reads the oldest rows, and counts the others.
    private func list(
        _ entries: ArraySlice<TableIndex<RotationGroup>.Entry>, of group: RotationGroup, limit: Int, in txn: borrowing ReadTransaction
    ) throws -> [Finding] {
        var findings: [Finding] = []
        for entry in entries.prefix(limit) {
            guard let (rotation, arn) = try store.namedRotation(row: entry.key, of: group.account, in: txn) else { continue }
            let (text, advice) = group.kind == .failing ? try failure(of: rotation, arn, in: txn) : delay(of: rotation, arn)
            findings.append(
                Finding(
                    group.kind == .failing ? "rotation-failing" : "rotation-overdue", .warning, subject: "\(arn)",
                    owner: .secret(group.account, arn: "\(arn)"), text: text, advice: advice, since: entry.time))
        }
        let restCount = entries.count - findings.count
        guard restCount > 0 else { return findings }
        if let last = findings.last { return findings + [last.andMore(restCount)] }
        return [
            Finding(
                "rotation-failing", .warning, subject: "account \(group.account)", owner: .account(group.account),
                text: "Rotations without a schedule were abandoned after setSecret: \(restCount). Their databases may not accept the current values.",
                advice: "Find them with 'conclave rotation list' and 'conclave rotation show SECRET'. For each: conclave rotation check SECRET",
                since: entries.first?.time)
        ]
    }

    private func failure(of rotation: SecretRotation, _ arn: SecretARN, in txn: borrowing ReadTransaction) throws -> (String, String) {
        guard let run = rotation.run, !run.isTest else {
            return ("The rotation was abandoned after setSecret, so the database may not accept the current value.", "conclave rotation check \(arn)")
        }
        let event = rotation.events.last { $0.kind == .stepFailed }
        var cause = "'conclave rotation show' has the function's error."
        if let event, try isOwnText(event, of: run.function, in: txn) { cause = event.detail + (event.detail.hasSuffix(".") ? "" : ".") }
        return ("The rotation fails at \(event?.step ?? run.step): \(cause) Fix the cause, then retry.", "conclave rotation retry \(arn)")
    }

    /// Whether a built-in function wrote the event's detail. Other functions may quote any secret that they can read, and findings go to the log.
    private func isOwnText(_ event: RotationEvent, of function: String, in txn: borrowing ReadTransaction) throws -> Bool {
        guard let key = FunctionARN(function, in: store.scope)?.key, let stored = try store.function(key, in: txn) else { return false }
        let content = try LambdaFunction(stored, of: key.account, in: store.scope).content
        return content.changedAt <= event.at.millisecondsSince1970
            && BuiltInFunction.allCases.contains { $0 != .url && $0.handler == content.handler }
    }

    private func delay(of rotation: SecretRotation, _ arn: SecretARN) -> (String, String) {
        let text = "The rotation's window has closed, and the secret still has its old value."
        return (text, "conclave rotation \(rotation.stalledRun == nil ? "show" : "retry") \(arn)")
    }

    // MARK: Runners

    private func withoutRunner(_ accounts: Set<AccountID>, at instant: ContinuousClock.Instant) throws -> [Finding] {
        let known = heads.withLock { $0 }
        var new: [AccountID: Head] = [:]
        for account in accounts {
            guard let step = try store.waitingInvocations(of: account, functions: nil, limit: Self.queueLength).first(where: { $0.deadline == nil })
            else { continue }
            var head = known[account].flatMap { $0.step == step ? $0 : nil } ?? Head(step: step, seenAt: instant)
            if !head.isReported, instant - head.seenAt >= Self.idlePatience {
                head.isReported = try instant - head.seenAt >= Self.busyPatience || store.claimedInvocations(of: account).isEmpty
            }
            new[account] = head
        }
        heads.withLock { [new] in $0 = new }
        return new.filter(\.value.isReported).map { account, head in
            Finding(
                "rotation-no-runner", .warning, subject: "account \(account)", owner: .account(account),
                text: "Rotations wait, because no runner fetches the steps of the function '\(head.step.key.function)'. "
                    + "Start a runner with a key of this account.",
                advice: "conclave function runner --work-dir ~/conclave-runner")
        }
    }
}
