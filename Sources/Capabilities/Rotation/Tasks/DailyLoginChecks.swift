internal import ByteCodec
internal import LMDB
internal import Operator
internal import Secrets
internal import State

/// Finds the shared logins whose daily check is due, and those that have not passed one for two days.
///
/// It reads an index in place of alarms, which the rotations of earlier releases do not have. Thread-safe.
struct DailyLoginChecks: Sendable {
    /// Limits the load when many are due at once, as after an upgrade or an outage.
    static let startsPerSecondMax = 2

    let store: StateStore
    let names: SecretNameScanner

    /// Returns the commands that the leader should propose in this second, most overdue first.
    func dueCommands(by now: Timestamp, gate: (any RotationGate)? = nil) throws -> [(
        account: AccountID, command: Command
    )] {
        guard try store.level() >= .v0_14, try store.permissions().rotate.isAllowed else { return [] }
        let horizon = now.adding(milliseconds: LoginEvidence.waitMillisecondsMax)
        let groups = try store.withIndex(DailyCheckGroup.self) { index, _ in
            index.entries.filter { $0.key.kind == .next }
        }
        let hold = try gate?.currentHold()
        var due: [(time: Timestamp, arn: SecretARN)] = []
        for (group, entries) in groups {
            let dueEntries = entries.prefix { $0.time <= now } + entries.reversed().prefix { $0.time > horizon }
            guard !dueEntries.isEmpty else { continue }
            // One scan finds the names of those that are due later, too.
            let arns = try names.arns(of: entries.compactMap(\.secretNumber), in: group.account)
            let limit = due.count + Self.startsPerSecondMax
            for entry in dueEntries where due.count < limit {
                guard let number = entry.secretNumber, let arn = arns[number], try names.isLivePrimary(arn) else {
                    continue
                }
                let mayStart = try store.environment.read { txn in
                    // The index does not notice a changed function, and `apply` has no evidence to remove.
                    guard let rotation = try store.rotations.rotation(of: number, in: txn),
                        try rotation.evidence != nil || store.rotations.isCheckedDaily(rotation, in: txn)
                    else { return false }
                    return try hold?.mayRotate(arn.secretKey, in: store, txn) != false
                        && gate?.isSwitchingOver(arn.secretKey, in: txn) != true
                }
                if mayStart { due.append((entry.time, arn)) }
            }
        }
        return due.sorted { $0.time < $1.time }.prefix(Self.startsPerSecondMax).map {
            ($0.arn.account, .rotation($0.arn.reference, .checkLoginIfDue))
        }
    }

    func findings(in scope: FindingScope, at now: Timestamp) throws -> [Finding] {
        let overdue = try store.withIndex(DailyCheckGroup.self) { index, _ in
            index.entries.keys.filter { $0.kind == .overdue && scope.includes($0.account) }.map {
                ($0.account, index.entries(of: $0, before: now).compactMap(\.secretNumber))
            }
        }
        return try overdue.flatMap { account, numbers in
            let arns = try names.arns(of: numbers, in: account)
            return try scope.listing(
                numbers.compactMap { number in arns[number].map { (number, $0) } }, finding: finding)
        }
    }

    private func finding(for number: UInt64, arn: SecretARN) throws -> Finding {
        let (cause, since) = try store.environment.read { txn -> (String, Timestamp?) in
            let rotation = try store.rotations.rotation(of: number, in: txn) ?? SecretRotation()
            return (
                try describeCause(rotation, in: txn), rotation.evidence?.passedAt ?? rotation.evidence?.unprovenSince
            )
        }
        return Finding(
            RotationFindingCode.rotationLoginUnchecked, subject: "\(arn)", owner: .secret(arn.account, arn: "\(arn)"),
            text: "No check of the login has passed for two days, so the next rotation may fail. \(cause)",
            advice: "Fix that cause. Then run: conclave rotation check \(arn)", since: since)
    }

    private func describeCause(_ rotation: SecretRotation, in txn: borrowing ReadTransaction) throws -> String {
        guard try store.rotations.rotatesSharedLogin(rotation, in: txn), let function = rotation.settings?.function
        else {
            return "Its function is deleted or has changed; 'conclave secret rotate' sets the rotation up again."
        }
        if let key = rotation.check?.invocation, try store.functions.invocation(key, in: txn)?.claim == nil {
            return "No runner has fetched the check; start one with a key of this account."
        }
        return try store.rotations.loggableError(of: rotation.events.last(where: \.isFailure), by: function, in: txn)
    }
}

/// Indexes this region's rotations of shared logins that rely on a daily check.
private struct DailyCheckGroup: RowGroup {
    enum Kind {
        /// Ordered by ``LoginEvidence/nextCheckAt``.
        case next
        /// Ordered by ``LoginEvidence/overdueAt``.
        case overdue
    }

    let kind: Kind
    let account: AccountID

    static var table: TableDescription { .rotations }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        let rotation = try store.decode(SecretRotation.self, stored: value, at: key.span.bytes)
        guard rotation.reliesOnDailyCheck, let source = rotation.functionSource, source.region == store.scope.region,
            try store.rotations.isCheckedDaily(rotation, in: txn)
        else { return [:] }
        var groups: [Self: Timestamp] = [:]
        // A recovery's check has a finding of its own.
        if rotation.login?.isAfterRecovery != true {
            groups[Self(kind: .overdue, account: source.key.account)] = rotation.evidence?.overdueAt
        }
        if rotation.run == nil, rotation.evidence?.isCheckPending != true {
            groups[Self(kind: .next, account: source.key.account)] =
                rotation.evidence?.nextCheckAt ?? Timestamp(millisecondsSince1970: 0)
        }
        return groups
    }
}

extension TableIndex<DailyCheckGroup>.Entry {
    fileprivate var secretNumber: UInt64? { StateKeys.number(decoding: key.span.bytes) }
}

extension RotationEvent {
    fileprivate var isFailure: Bool { kind == .testFailed || kind == .stepFailed }
}
