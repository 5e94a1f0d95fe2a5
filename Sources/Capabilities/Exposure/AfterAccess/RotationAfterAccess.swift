internal import API
internal import AccessRequests
internal import AuditRecords
internal import AuditTrail
internal import Crypto
internal import Identities
internal import Logging
internal import Operator
internal import Processes
internal import Rotation
internal import Secrets
internal import State

/// Rotates the values that a person read or wrote during an approved access once it ends, if the grant asks for it.
///
/// A request waits in the state until the result is recorded. Everything else follows from the audit trail and the
/// secrets' versions, so the next leader starts over without rotating anything again.
struct RotationAfterAccess: LeaderTask {
    /// Limits the findings that one request causes, and separately its replaced values that are watched.
    static let unrotatedPerRequestMax = 1_000
    /// Completes "It is not rotated because ...".
    private static let unreadableReason = "the leader cannot read it"
    /// Lets the calls that were running at the end of the access write their records.
    private static let recordDelayMilliseconds: Int64 = 2_000
    /// How long a session from AssumeRole can outlast the early end of an administrator's access. It does if it was
    /// opened before feature level 10, or if the administrator made a role trust them directly.
    private static let derivedSessionMilliseconds: Int64 = 3_600_000

    /// The leader's in-memory progress on one request.
    private struct RequestProgress {
        /// The values that may still need a rotation, by ARN.
        var pending: [String: AccessedVersions] = [:]
        var isSearchFinished = false
        var nextSearchAt: Timestamp?
        var fallbackReason: String?
        /// The name of each value that cannot be rotated, with the reason.
        var unrotated: [String: String] = [:]
        var partlyRotated: Set<String> = []
        var replacedCount = 0
        /// When each value first failed to be read, by ARN.
        var unreadableSince: [String: Timestamp] = [:]
        /// The names of the shared logins, whose sessions no rotation ends.
        var sharedLogins: Set<String> = []
        var deletedSecrets: Set<String> = []
        /// Since when each personal login waits for its rotation, and the cause that its finding names, by ARN.
        var waitingLogins: [String: (since: Timestamp, reportedReason: String?)] = [:]

        var hasRoomForFinding: Bool { unrotated.count + partlyRotated.count <= unrotatedPerRequestMax }
    }

    let node: NodeContext
    let services: Services

    /// How long to wait for an unreachable node's records or an unreadable value, and between the two rotations of
    /// alternating users.
    private var graceMilliseconds: Int64 { services.allowsShortSchedules ? 5_000 : 300_000 }

    /// How long the rotation of a personal login may take before it is a finding.
    private var overdueMilliseconds: Int64 { services.allowsShortSchedules ? 5_000 : 60_000 }

    func run(with state: StateHandle) async {
        var progress: [String: RequestProgress] = [:]
        var monitor = UnrotatedValueMonitor()
        var delay = Duration.zero
        let delayMax = Duration.seconds(services.allowsShortSchedules ? 1 : 60)
        await PeriodicTask("rotate values after an access", state, node.logger).run(every: .zero) {
            await state.sleep(delay)
            try Task.checkCancellation()
            let start = ContinuousClock.now
            // Comparing values decrypts them, so the task sleeps ten times as long as it has run, also after a failure.
            defer { delay = min(max(.seconds(1), (.now - start) * 10), delayMax) }
            let requests = try state.store.accessRequests.awaitingRotation()
            progress = progress.filter { id, _ in requests.contains { $0.id == id } }
            var requestError: (any Error)?
            do {
                try await requests.attemptEach { request in
                    try await advance(request, &progress[request.id, default: RequestProgress()], with: state)
                }
            } catch { requestError = error }
            try await update(&monitor, with: state)
            if let requestError { throw requestError }
        }
    }

    private func advance(_ request: AccessRequestRecord, _ progress: inout RequestProgress, with state: StateHandle)
        async throws
    {
        let end = request.endedAt ?? state.now
        guard state.now >= end.adding(milliseconds: Self.recordDelayMilliseconds) else { return }
        if !progress.isSearchFinished, progress.nextSearchAt ?? state.now <= state.now {
            let derivedSessionsEnd = min(request.expiresAt, end.adding(milliseconds: Self.derivedSessionMilliseconds))
            let searchEnd = request.right == .admin ? max(end, derivedSessionsEnd) : end
            let searchedUntil = max(end, min(searchEnd, state.now.adding(milliseconds: -Self.recordDelayMilliseconds)))
            var activity = try await RequestActivity(
                of: request, during: min(request.approvedAt ?? end, end)...searchedUntil, on: node)
            progress.nextSearchAt = state.now.adding(milliseconds: graceMilliseconds / 10)
            let waitsForRecords = activity.isRetryable && state.now < searchEnd.adding(milliseconds: graceMilliseconds)
            if let incompleteReason = activity.incompleteReason, !waitsForRecords {
                try await activity.addEverything(coveredBy: request, until: searchedUntil, in: state.store)
                progress.fallbackReason = incompleteReason
                for name in activity.unreadableResources { progress.unrotated[name] = Self.unreadableReason }
            }
            progress.pending.merge(activity.accessedValues.byARN) { $1 }
            progress.isSearchFinished = !waitsForRecords && searchedUntil == searchEnd
        }
        try await state.catchUpUnlessStalled()
        let overlapping = try state.store.accessRequests.open(in: request.account).filter {
            $0.approvedAt.map { $0 < end } == true
        }
        for (arn, accessed) in progress.pending {
            try Task.checkCancellation()
            let covering = overlapping.filter { $0.covers(arn) }
            if try await rotateOrRecord(arn, accessed, of: request, inUseBy: covering, &progress, with: state) {
                progress.pending[arn] = nil
            }
        }
        guard progress.isSearchFinished, progress.pending.isEmpty else { return }
        let result = AccessRequestCommand.recordRotation(
            request.id, succeeded: progress.unrotated.isEmpty, note: Self.note(on: progress))
        try await state.proposeAndWait(Command(result), in: request.account).throwIfRefused()
    }

    /// Takes the next step for one value.
    ///
    /// - Parameter approvals: The approvals that overlapped this one, and still cover the value. Later approvals do
    ///   not count, or they could postpone the rotation forever. Nor do other people's, for a personal login.
    /// - Returns: True if the value needs no further step.
    private func rotateOrRecord(
        _ arn: String, _ accessed: AccessedVersions, of request: AccessRequestRecord,
        inUseBy approvals: [AccessRequestRecord], _ progress: inout RequestProgress, with state: StateHandle
    ) async throws -> Bool {
        let rotatability: Rotatability
        let exposed: ExposedValue?
        let loginKind: LoginKind?
        do {
            (loginKind, rotatability, exposed) = try await runBlocking { [services] in
                let exposure = services.state.store.exposure
                let loginKind = try exposure.loginKind(of: arn)
                var accessed = accessed
                // While the access lasted, a writer could have finished a rotation without its steps.
                if loginKind == .personal, let end = request.endedAt {
                    accessed.lastAccessedAt = max(accessed.lastAccessedAt, end)
                }
                // The rotation is read first: if it ends in between, the value is already the new one.
                return (loginKind, try Rotatability(of: arn, services), try exposure.exposedValue(arn, accessed))
            }
        } catch {
            try Task.checkCancellation()
            // A repair of the node may make the value readable again.
            let since = progress.unreadableSince[arn] ?? state.now
            progress.unreadableSince[arn] = since
            guard state.now >= since.adding(milliseconds: graceMilliseconds) else { return false }
            node.logger.warning(
                "a value cannot be read, so it is not rotated after an access",
                metadata: ["arn": "\(arn)", "error": "\(error)"])
            progress.unrotated[arn] = Self.unreadableReason
            guard progress.hasRoomForFinding else { return true }
            let value = ExposedValue(
                arn: arn, account: request.account, name: arn, state: .unknown,
                versionIDs: accessed.versionIDs.sorted())
            try await record(value, because: Self.unreadableReason, after: request, with: state)
            return true
        }
        progress.unreadableSince[arn] = nil
        if loginKind == .shared, let key = state.store.exposure.secretKey(of: arn) {
            progress.sharedLogins.insert(key.name.rawValue)
        }
        guard let value = exposed else {
            if let name = try state.store.exposure.nameIfDeleted(arn) { progress.deletedSecrets.insert(name) }
            if try state.store.level() >= .v0_11, progress.replacedCount < Self.unrotatedPerRequestMax {
                try await recordReplaced(arn, accessed, after: request, with: state)
                progress.replacedCount += 1
            }
            return true
        }
        let isPersonal = loginKind == .personal
        let isInUse = approvals.contains { !isPersonal || $0.requester.subject == request.requester.subject }
        if isPersonal, !isInUse {
            try await recordIfOverdue(value, rotatability, after: request, &progress, with: state)
        }
        let reason: String
        var isRotated = false
        switch rotatability {
        case .inProgress, .held: return false
        case .impossible(let notRotatableReason): reason = notRotatableReason
        case .ready(let report):
            let lastRotatedAt = report.rotation.lastRotatedAt ?? Timestamp(millisecondsSince1970: 0)
            isRotated = lastRotatedAt > accessed.lastAccessedAt
            let token = try nextToken(for: report, after: request)
            if let token, value.state != .partlyChanged || !isRotated {
                // Applications get time to read the new login before the previous one ends.
                let pauses = value.state == .previousLogin && !isPersonal
                let pauseEnd = lastRotatedAt.adding(milliseconds: pauses ? graceMilliseconds : 0)
                if !isInUse, state.now >= pauseEnd { try await start(report, token, after: request, with: state) }
                return false
            }
            reason = isRotated ? "its rotation has not replaced it" : "its rotation was abandoned"
        }
        let isPartial = value.state == .partlyChanged
        if isPartial, isRotated {
            progress.partlyRotated.insert(value.name)
        } else {
            progress.unrotated[value.name] = reason
        }
        if progress.hasRoomForFinding {
            try await record(value, because: reason, after: request, with: state)
        }
        return true
    }

    /// Raises the finding for a personal login whose rotation takes too long, since the person is still logged in.
    private func recordIfOverdue(
        _ value: ExposedValue, _ rotatability: Rotatability, after request: AccessRequestRecord,
        _ progress: inout RequestProgress, with state: StateHandle
    ) async throws {
        let waiting = progress.waitingLogins[value.arn] ?? (state.now, nil)
        progress.waitingLogins[value.arn] = waiting
        guard state.now >= waiting.since.adding(milliseconds: overdueMilliseconds), value.state != .partlyChanged,
            let reason = rotatability.delayReason, reason != waiting.reportedReason
        else { return }
        try await record(value, because: reason, after: request, with: state)
        progress.waitingLogins[value.arn]?.reportedReason = reason
    }

    /// Returns the version ID for the request's first or second rotation of a secret; nil if both have happened, or
    /// somebody has abandoned one. The IDs are derived from the request, so no leader repeats a rotation.
    private func nextToken(for report: RotationReport, after request: AccessRequestRecord) throws -> VersionID? {
        let address = SecretAddress(key: report.record.key)
        let record = try node.store.secrets.record(at: address, withDeprecated: true)
        for number in 1...2 {
            let seed = "\(request.id) \(report.record.number) \(number)"
            let token = VersionID(String(SHA256.hash(seed.utf8.span.bytes).hex.prefix(32)))
            if report.rotation.events.contains(where: { $0.kind == .abandoned && $0.token == token }) { return nil }
            if record?.version(token) == nil { return token }
        }
        return nil
    }

    private func start(
        _ report: RotationReport, _ token: VersionID, after request: AccessRequestRecord, with state: StateHandle
    )
        async throws
    {
        guard try await state.startRotation(of: report, token: token), let trail = node.trail,
            trail.recording.isRecordingCalls
        else { return }
        var fields = AuditFields(.act, ExposureAuditAction.rotateAfterAccess, ["accessRequest": request.id])
        fields.add(secret: node.store.secrets.arn(of: report.record))
        trail.recordEvent(fields.with(.ok))
    }

    private static func note(on progress: RequestProgress) -> String {
        var sentences =
            progress.fallbackReason.map { ["\($0) So everything that the request covered counts as read."] } ?? []
        if !progress.unrotated.isEmpty {
            let list = progress.unrotated.sorted(by: <).map { "\($0) (\($1))" }.joined(separator: ", ")
            sentences.append("\(progress.unrotated.count) not rotated: \(list).")
        }
        if !progress.partlyRotated.isEmpty {
            sentences.append("Partly rotated: \(progress.partlyRotated.sorted().joined(separator: ", ")).")
        }
        if !progress.deletedSecrets.isEmpty {
            sentences.append(ExposureQueries.deletedSecretsText(progress.deletedSecrets))
        }
        if !progress.sharedLogins.isEmpty { sentences.append(LoginKind.remainingSessionsText(progress.sharedLogins)) }
        return sentences.joined(separator: " ")
    }

    // MARK: Unrotated values

    private func record(
        _ value: ExposedValue, because reason: String, after request: AccessRequestRecord, with state: StateHandle
    )
        async throws
    {
        let earlier = try state.store.get(UnrotatedValue.key(of: value.arn))
        let versionIDs = (earlier?.versionIDs ?? []).filter { !value.versionIDs.contains($0) } + value.versionIDs
        let row = UnrotatedValue(
            account: value.account, arn: value.arn, versionIDs: versionIDs.suffix(UnrotatedValue.versionCountMax),
            requestID: request.id, person: request.requester.name, reason: reason,
            isPartial: value.state == .partlyChanged, since: request.endedAt ?? state.now)
        try await state.proposeAndWait(Command(UnrotatedValueCommand.put(row))).throwIfRefused()
    }

    /// Records a known value that no longer works, so that its return is noticed.
    private func recordReplaced(
        _ arn: String, _ accessed: AccessedVersions, after request: AccessRequestRecord, with state: StateHandle
    ) async throws {
        var knownIDs = accessed.versionIDs
        if let time = accessed.anyVersionUntil {
            let history = try await runBlocking { [store = state.store] in try store.exposure.valueHistory(of: arn) }
            knownIDs.formUnion(history?.versions.filter { $0.createdAt <= time }.map(\.id) ?? [])
        }
        let earlier = try state.store.get(UnrotatedValue.key(of: arn))
        var row = UnrotatedValue(
            account: state.store.exposure.secretKey(of: arn)?.account ?? request.account, arn: arn, versionIDs: [],
            requestID: request.id, person: request.requester.name, reason: "", isPartial: false,
            since: request.endedAt ?? state.now, replacedAt: state.now)
        // The finding of an earlier request continues.
        if let earlier, earlier.replacedAt == nil { row = earlier }
        let versionIDs = (earlier?.versionIDs ?? []).filter { !knownIDs.contains($0) } + knownIDs.sorted()
        row.versionIDs = versionIDs.suffix(UnrotatedValue.versionCountMax)
        try await state.proposeAndWait(Command(UnrotatedValueCommand.put(row))).throwIfRefused()
    }

    private func update(_ monitor: inout UnrotatedValueMonitor, with state: StateHandle) async throws {
        guard try state.store.withIndex(UnrotatedGroup.self, { index, _ in !index.entries.isEmpty }) else { return }
        let commands: [UnrotatedValueCommand]
        (commands, monitor) = try await runBlocking { [monitor] in
            var monitor = monitor
            return (try monitor.updates(in: state.store, at: state.now), monitor)
        }
        for command in commands { try await state.proposeAndWait(Command(command)).throwIfRefused() }
    }
}
