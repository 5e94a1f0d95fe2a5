internal import API
internal import AuditRecords
internal import Logging
internal import Operator
internal import Processes
internal import Rotation
internal import Secrets
internal import State

/// Rotates a personal login when somebody who may know its password has lost their last right to it, in any way.
/// ``RotationAfterAccess`` does that for the end of an approval, since the request reports the result.
struct RotationAfterLostRight: LeaderTask {
    /// The leader's in-memory progress on one account.
    private struct Progress {
        var search = LostRights()
        var loginNumbers: Set<UInt64> = []
        /// The account's revision at the last pass. Every change of a grant, a policy or an approval advances it.
        var revision: AuthorizationRevision?
        var nextPassAt: Timestamp?
        /// The logins that wait for their rotation, by ARN.
        var due: [String: (login: PersonalLogin, right: LostRight)] = [:]
    }

    let node: NodeContext
    let services: Services
    let list: PersonalLoginList

    /// How soon a loss is noticed that changes nothing in the account, such as a sign-in with fewer teams.
    private var passMilliseconds: Int64 { services.allowsShortSchedules ? 3_000 : 60_000 }

    func run(with state: StateHandle) async {
        var accounts: [AccountID: Progress] = [:]
        var listed: (changeCount: Int, at: Timestamp)?
        var pace = ExposurePace(services, delayMax: .seconds(15))
        await PeriodicTask("rotate personal logins after a lost right", state, node.logger).run(every: .zero) {
            let start = try await pace.wait(state)
            defer { pace.finish(workSince: start) }
            let changeCount = try await runBlocking { try list.changeCount() }
            let isOld = listed.map { state.now >= $0.at.adding(milliseconds: passMilliseconds) } ?? true
            if isOld || listed?.changeCount != changeCount {
                try await updateLogins(&accounts, removesRows: isOld, with: state)
                listed = (changeCount, isOld ? state.now : listed?.at ?? state.now)
            }
            try await Array(accounts.keys).attemptEach { id in
                try await findLostRights(in: id, &accounts[id, default: Progress()], with: state)
                try await rotate(&accounts[id, default: Progress()], with: state)
            }
        }
    }

    private func updateLogins(_ accounts: inout [AccountID: Progress], removesRows: Bool, with state: StateHandle)
        async throws
    {
        let numbers = try await runBlocking { try list.numbers() }
        accounts = accounts.filter { numbers[$0.key] != nil }
        for (id, numbers) in numbers where accounts[id]?.loginNumbers != numbers {
            accounts[id, default: Progress()].loginNumbers = numbers
            accounts[id]?.revision = nil
        }
        guard removesRows else { return }
        let orphans = try await runBlocking { [store = state.store] in
            let stored = try store.rows(LoginHolders.all).map(\.arn)
            guard !stored.isEmpty else { return Set<String>() }
            return Set(stored).subtracting(try numbers.keys.flatMap { try list.logins(in: $0).map(\.arn) })
        }
        for arn in orphans { try await put(LoginHolders(of: arn, []), with: state) }
    }

    private func findLostRights(in id: AccountID, _ progress: inout Progress, with state: StateHandle) async throws {
        guard let account = try services.identities.account(id) else { return }
        let hasChanged = account.basis != progress.revision
        guard hasChanged || progress.nextPassAt ?? state.now <= state.now else { return }
        let logins = try await runBlocking { try list.logins(in: id) }
        let result = try await progress.search.find(
            among: logins, of: account, graceMilliseconds: services.graceMilliseconds, on: node, services)
        var due: [String: (login: PersonalLogin, right: LostRight)] = [:]
        for login in logins {
            // A right that is given again does not take back the rotation that its loss has called for.
            if let right = progress.due[login.arn]?.right ?? result.lost[login.arn] { due[login.arn] = (login, right) }
        }
        progress.due = due
        progress.revision = account.basis
        // The calls that were running at the time of a change write their records later.
        progress.nextPassAt = state.now.adding(
            milliseconds: hasChanged ? RotationAfterAccess.recordDelayMilliseconds : passMilliseconds)
        // Rotations come first, since they must not wait for many rows.
        try await rotate(&progress, with: state)
        for row in result.holders { try await put(row, with: state) }
    }

    private func put(_ holders: LoginHolders, with state: StateHandle) async throws {
        try await state.proposeAndWait(Command(PutLoginHolders(holders: holders))).throwIfRefused()
    }

    private func rotate(_ progress: inout Progress, with state: StateHandle) async throws {
        guard !progress.due.isEmpty else { return }
        try await state.catchUpUnlessStalled()
        try await Array(progress.due.values).attemptEach { login, right in
            guard try await advance(login, after: right, with: state) else { return }
            progress.due[login.arn] = nil
        }
    }

    /// Takes the next step for one login.
    ///
    /// - Returns: True if it needs no further step until the next pass.
    private func advance(_ login: PersonalLogin, after right: LostRight, with state: StateHandle) async throws -> Bool {
        let (rotatability, current) = try await runBlocking { [store = state.store] in
            // The rotation is read first: if it ends in between, the login is already the new one.
            (try Rotatability(of: login.arn, services), try login.reloaded(from: store))
        }
        guard let current else { return true }
        guard current.isOpen(to: right.accessed) else {
            if try state.store.exposure.rotationRemark(on: login.arn)?.sessionsMayRemain != nil {
                try await record(login, after: right, replacedAt: current.lastRotatedAt, with: state)
            }
            return true
        }
        var reason = rotatability.delayReason ?? rotatability.notRotatableReason
        var isFinal = false
        switch rotatability {
        case .ready(let report):
            let cause = "lost right \(report.rotation.lastRotatedAt?.millisecondsSince1970 ?? 0)"
            if let token = try state.store.exposure.nextToken(for: report, after: cause) {
                if try await state.startRotation(of: report, token: token) {
                    node.recordRotation(of: report, .rotateAfterLostRight, ["reader": right.name])
                }
            } else {
                reason = "its rotation was abandoned"
            }
        case .impossible: isFinal = true
        case .held, .inProgress: break
        }
        // A replica's primary and a recovery have findings of their own for what only may have happened.
        let isReported = right.isRecorded || !isFinal && !rotatability.isHeld
        let isOverdue = state.now >= right.noticedAt.adding(milliseconds: services.overdueMilliseconds)
        guard isReported, isOverdue, let reason else { return isFinal && !isReported }
        try await record(login, after: right, because: reason, with: state)
        return isFinal
    }

    /// Raises a finding, unless a request has raised it.
    ///
    /// - Parameter replacedAt: Set if the login is rotated, and only its sessions may remain.
    private func record(
        _ login: PersonalLogin, after right: LostRight, because reason: String = "", replacedAt: Timestamp? = nil,
        with state: StateHandle
    ) async throws {
        let earlier = try state.store.get(UnrotatedValue.key(of: login.arn))
        if let earlier, earlier.replacedAt == nil, !earlier.requestID.isEmpty || earlier.reason == reason { return }
        let value = ExposedValue(
            arn: login.arn, account: login.record.account, name: login.name, state: .previousLogin,
            versionIDs: right.accessed.versionIDs.sorted())
        var row = UnrotatedValue(
            value, after: earlier, requestID: "", person: right.name, reason: reason, since: right.noticedAt)
        row.replacedAt = replacedAt
        try await state.proposeAndWait(Command(UnrotatedValueCommand.put(row))).throwIfRefused()
    }
}
