internal import AWSClient
internal import Encodings
internal import LMDB
internal import Operator
internal import RotationClient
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

    let dailyChecks: DailyLoginChecks
    let neededSecrets: NeededSecrets
    /// Nil unless the node serves.
    let loginUses = Mutex<(any LoginUseSource)?>(nil)
    private let store: StateStore
    private let lockouts: LockoutFindings
    private let unscheduledLogins: UnscheduledLoginFindings
    private let oldLogins: OldLoginFindings
    private let queueHeads = Mutex<[AccountID: QueueHead]>([:])

    init(store: StateStore) {
        self.store = store
        let names = SecretNameScanner(store: store)
        dailyChecks = DailyLoginChecks(store: store, names: names)
        neededSecrets = NeededSecrets(store: store, names: names)
        lockouts = LockoutFindings(store: store, names: names)
        oldLogins = OldLoginFindings(store: store, names: names)
        unscheduledLogins = UnscheduledLoginFindings(store: store, names: names)
    }

    /// - Parameter instant: The same moment as `now`, on the monotonic clock.
    func findings(at now: Timestamp, _ instant: ContinuousClock.Instant, hold: (any RotationHold)? = nil) throws
        -> [Finding]
    {
        // While the cluster is paused no rotation can proceed, so findings about single rotations are irrelevant.
        if let clusterHold = try store.permissions().rotate.hold {
            return try [pausedFinding(clusterHold)] + awaitedStandbyFindings(hold) + oldLogins.findings(in: .summary)
        }
        // The check of a write may wait for a runner as long as it likes, since nothing waits for the check.
        let waitingKinds: [RotationGroup.Kind] = [.inProgress, .failing, .loginCheckPending]
        let rotatingAccounts = try store.withIndex(RotationGroup.self) { index, _ in
            Set(index.entries.keys.filter { waitingKinds.contains($0.kind) }.map(\.account))
        }
        return try findings(in: .summary, at: now) + missingRunnerFindings(rotatingAccounts, at: instant, hold: hold)
            + overdueDeletionFindings(at: now) + dormancyFindings() + awaitedStandbyFindings(hold)
    }

    /// Returns the per-secret findings: lockouts, rotations that are failing or overdue, and logins in doubt or
    /// without a schedule.
    func findings(in scope: FindingScope, at now: Timestamp) throws -> [Finding] {
        let loginUses = loginUses.withLock { $0 }
        let namedFindings =
            try lockouts.findings(in: scope, at: now) + unscheduledLogins.findings(in: scope)
            + oldLogins.findings(in: scope, loginUses: loginUses)
            + BindingFindings(store: store).findings(in: scope)
            + dailyChecks.findings(in: scope, at: now)
            + NeededSecretFindings(store: store, needs: neededSecrets).findings(in: scope)
        return try store.withIndex(RotationGroup.self) { index, txn in
            var findings = namedFindings
            for (group, entries) in index.entries where scope.includes(group.account) {
                switch group.kind {
                case .failing: findings += try makeFindings(entries[...], of: group, limit: scope.listedMax, in: txn)
                case .scheduled:
                    findings += try makeFindings(
                        index.entries(of: group, before: now), of: group, limit: scope.listedMax, in: txn
                    ).filter {
                        // The finding that names the holders says why the rotation is late.
                        loginUses?.awaitedHolders(ofSecret: $0.subject).isEmpty != false
                    }
                case .loginRefused, .loginUnchecked:
                    findings += try loginFindings(entries, of: group, limit: scope.listedMax, in: txn)
                case .inProgress, .loginDiffers, .unscheduled, .loginCheckPending, .dormant, .dormantAtPrimary,
                    .passwordNotCurrent,
                    .lockedOut:
                    break
                }
            }
            return findings
        }
    }

    private func pausedFinding(_ hold: ClusterPermissions.Hold) -> Finding {
        let cause =
            hold == .reverted ? "has started from older disks or a lagging node" : "was restored from a snapshot"
        return Finding(
            RotationFindingCode.rotationPaused,
            text:
                "No secret is rotated, no function runs and no scheduled deletion happens, because this cluster \(cause). "
                + "Resume only when the original cluster is gone for good.",
            advice: hold.advice())
    }

    private func overdueDeletionFindings(at now: Timestamp) throws -> [Finding] {
        guard let hold = try store.deletionHold(at: now), let holdEnd = hold.endsAt,
            try !store.deletions(heldBy: hold, limit: 1).isEmpty
        else {
            return []
        }
        let time = UTCTime(millisecondsSince1970: holdEnd.millisecondsSince1970).text.prefix(19) + "Z"
        return [
            Finding(
                RotationFindingCode.deletionsOverdue,
                text:
                    "Secrets, parameters or KMS keys were overdue for deletion after the restore. They will be deleted at \(time).",
                advice: "List them, and keep those that you need: conclave rotation resume --data-dir DIRECTORY",
                since: hold.holdsDeletionsDueBy, expires: holdEnd)
        ]
    }

    // MARK: Regions

    private func dormancyFindings() throws -> [Finding] {
        try [RotationGroup.Kind.dormant, .dormantAtPrimary].flatMap { kind in
            Dictionary(grouping: try store.rotations.dormant(kind), by: \.arn.account).map { account, entries in
                let (code, text, advice) =
                    kind == .dormant
                    ? (
                        RotationFindingCode.rotationDormant,
                        "Secrets that are not rotated since this region took them over",
                        ClusterPermissions.Hold.rotationDormant.advice()
                    )
                    : (
                        RotationFindingCode.rotationInNeitherRegion,
                        "Replicas whose primary has not resumed their rotation since its promotion",
                        "In the primary's region, run: conclave rotation resume --data-dir ITS_DIRECTORY"
                    )
                return Finding(
                    code, subject: "account \(account)", owner: .account(account),
                    text: "\(text): \(entries.count). 'conclave rotation list' shows them as dormant.", advice: advice,
                    since: entries.compactMap(\.rotation.dormancy?.since).min())
            }
        }
    }

    private func awaitedStandbyFindings(_ hold: (any RotationHold)?) throws -> [Finding] {
        guard let hold else { return [] }
        let hasRotations = try store.withIndex(RotationGroup.self) { index, _ in
            index.entries.keys.contains { $0.kind == .scheduled || $0.kind == .unscheduled }
        }
        return (hasRotations ? hold.awaitedRegions : []).map { region in
            Finding(
                RotationFindingCode.rotationAwaitingStandby, subject: "region \(region)",
                text:
                    "A node has started, and does not rotate the secrets that have a replica in \(region) until that region confirms that it has not taken over.",
                advice:
                    ClusterPermissions.Hold.standbyUnconfirmed.advice(),
                gracePeriod: .seconds(10))
        }
    }

    // MARK: Secrets

    /// Builds findings for the oldest `limit` entries, and only counts the rest.
    private func makeFindings(
        _ entries: ArraySlice<TableIndex<RotationGroup>.Entry>, of group: RotationGroup, limit: Int,
        in txn: borrowing ReadTransaction
    ) throws -> [Finding] {
        var findings: [Finding] = []
        for entry in entries.prefix(limit) {
            guard let (rotation, arn) = try store.rotations.rotationWithARN(row: entry.key, of: group.account, in: txn)
            else {
                continue
            }
            let (text, advice) =
                group.kind == .failing
                ? try describeFailure(of: rotation, arn, in: txn) : describeOverdue(of: rotation, arn)
            findings.append(
                Finding(
                    group.kind == .failing ? RotationFindingCode.rotationFailing : .rotationOverdue, subject: "\(arn)",
                    owner: .secret(group.account, arn: "\(arn)"), text: text, advice: advice, since: entry.time))
        }
        let remainingCount = entries.count - findings.count
        guard remainingCount > 0 else { return findings }
        if let last = findings.last { return findings + [last.overflow(remainingCount)] }
        return [
            Finding(
                RotationFindingCode.rotationFailing, subject: "account \(group.account)",
                owner: .account(group.account),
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
        let cause = try store.rotations.loggableError(of: event, by: run.function, in: txn)
        if event?.report.failedStage == .pendingBinding {
            return ("The rotation cannot finish: \(cause)", "conclave rotation abandon \(arn)")
        }
        return (
            "The rotation fails at \(event?.step ?? run.step): \(cause) Fix the cause, then retry.",
            "conclave rotation retry \(arn)"
        )
    }

    private func loginFindings(
        _ entries: [TableIndex<RotationGroup>.Entry], of group: RotationGroup, limit: Int,
        in txn: borrowing ReadTransaction
    ) throws -> [Finding] {
        var findings: [Finding] = []
        for entry in entries.prefix(limit) {
            guard let (rotation, arn) = try store.rotations.rotationWithARN(row: entry.key, of: group.account, in: txn),
                let login = rotation.login
            else { continue }
            let cause = try store.rotations.loginProblemCause(of: rotation, in: txn)
            let (text, advice) = describe(login, of: arn, cause: cause)
            findings.append(
                Finding(
                    login.verdict == .refused ? RotationFindingCode.rotationLoginRefused : .rotationLoginUnchecked,
                    subject: "\(arn)", owner: .secret(group.account, arn: "\(arn)"), text: text, advice: advice,
                    since: entry.time))
        }
        guard entries.count > findings.count, let last = findings.last else { return findings }
        return findings + [last.overflow(entries.count - findings.count)]
    }

    private func describe(_ login: LoginStatus, of arn: SecretARN, cause: String) -> (String, String) {
        let check = "conclave rotation check \(arn)"
        return switch login.verdict {
        case .refused:
            (
                "The database refuses the login, so the secret is not rotated. \(cause)",
                "As the database's administrator, set that user's password to the one in its secret. Then run: \(check)"
            )
        case .unknown:
            (
                "The login is not checked yet, so the secret is not rotated. \(cause)",
                "Make sure that a runner is running and reaches the database. Then run: \(check)"
            )
        case .unsupported:
            (
                "The cluster cannot check the login, and the secret may hold an outdated password. \(cause)",
                "Run the function's own test: \(check)"
            )
        }
    }

    private func describeOverdue(of rotation: SecretRotation, _ arn: SecretARN) -> (String, String) {
        let text = "The rotation's window has closed, and the secret still has its old value."
        return (text, "conclave rotation \(rotation.stalledRun == nil ? "show" : "retry") \(arn)")
    }

    // MARK: Runners

    private func missingRunnerFindings(
        _ accounts: Set<AccountID>, at instant: ContinuousClock.Instant, hold: (any RotationHold)?
    ) throws
        -> [Finding]
    {
        let previousHeads = queueHeads.withLock { $0 }
        var currentHeads: [AccountID: QueueHead] = [:]
        for account in accounts {
            guard
                let step = try store.functions.waitingInvocations(
                    of: account, functions: nil, limit: Self.queueScanLimit, hold: hold
                ).first(
                    where: { $0.deadline == nil })
            else { continue }
            var head =
                previousHeads[account].flatMap { $0.invocation == step ? $0 : nil }
                ?? QueueHead(invocation: step, firstSeenAt: instant)
            if !head.isReported, instant - head.firstSeenAt >= Self.idleTimeout {
                head.isReported =
                    try instant - head.firstSeenAt >= Self.busyTimeout
                    || store.functions.claimedInvocations(of: account).isEmpty
            }
            currentHeads[account] = head
        }
        queueHeads.withLock { [currentHeads] in $0 = currentHeads }
        return try currentHeads.filter(\.value.isReported).map { account, head in
            let needsCurrentRunner = try store.functions.needsCurrentRunner(head.invocation.key.functionKey)
            return Finding(
                RotationFindingCode.rotationNoRunner, subject: "account \(account)", owner: .account(account),
                text:
                    "Rotations wait, because no runner fetches the steps of the function '\(head.invocation.key.function)'. "
                    + "Start a runner with a key of this account."
                    + (needsCurrentRunner
                        ? " A runner of release 0.13.0 would miss a place of its login, and must be upgraded first."
                        : ""),
                advice: "conclave function runner --work-dir ~/conclave-runner")
        }
    }
}

extension RotationQueries {
    /// Returns an event's error as a sentence, if a built-in function wrote it. Other functions could quote any secret
    /// that they can read, and findings are logged.
    func loggableError(of event: RotationEvent?, by function: String, in txn: borrowing ReadTransaction) throws
        -> String
    {
        let fallback = "'conclave rotation show' has the function's error."
        guard let event, let key = FunctionARN(function, in: store.scope)?.key,
            let storedFunction = try store.get(StoredFunction.key(key), in: txn)
        else { return fallback }
        let content = try LambdaFunction(storedFunction, of: key.account, in: store.scope).content
        guard content.changedAt <= event.at.millisecondsSince1970,
            BuiltInFunction.allCases.contains(where: { $0 != .url && $0.handler == content.handler })
        else { return fallback }
        return event.detail + (event.detail.hasSuffix(".") ? "" : ".")
    }
}
