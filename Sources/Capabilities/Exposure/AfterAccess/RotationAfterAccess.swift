internal import API
internal import AccessRequests
internal import Audit
internal import Identities
internal import Logging
internal import Operator
internal import Processes
internal import Rotation
internal import Secrets
internal import State

/// Rotates the values that a person read or wrote during an approved access once it ends: personal logins
/// always, and the others if the grant asks for it.
///
/// A request waits in the state until the result is recorded. Everything else follows from the audit trail and the
/// secrets' versions, so the next leader starts over without rotating anything again.
struct RotationAfterAccess: LeaderTask {
    /// Limits the findings that one request causes, and separately its replaced values that are watched.
    static let unrotatedPerRequestMax = 1_000
    /// Completes "It is not rotated because ...".
    private static let unreadableReason = "the leader cannot read it"
    /// Lets the calls that were running at the end of the access write their records.
    static let recordDelayMilliseconds: Int64 = 2_000
    /// How long a session from AssumeRole can outlast the early end of an administrator's access. It does if it was
    /// opened before feature level 10, or if the administrator made a role trust them directly.
    private static let derivedSessionMilliseconds: Int64 = 3_600_000

    let node: NodeContext
    let services: Services
    let personalLogins: PersonalLoginList

    func run(with state: StateHandle) async {
        var progress: [String: RequestProgress] = [:]
        var monitor = UnrotatedValueMonitor()
        var pace = ExposurePace(services, delayMax: .seconds(60))
        await PeriodicTask("rotate values after an access", state, node.logger).run(every: .zero) {
            let start = try await pace.wait(state)
            defer { pace.finish(workSince: start) }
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
            progress.nextSearchAt = state.now.adding(milliseconds: services.graceMilliseconds / 10)
            let logins = try await runBlocking {
                try personalLogins.logins(in: request.account).filter { request.covers($0.arn) }
            }
            // Waiting for a node's records could at best spare the person's own login.
            let isForOneLogin = logins.count == 1 && (!request.rotatesAfter || request.pattern == logins[0].name)
            let waitsForRecords =
                activity.gap?.isRetryable == true && !isForOneLogin
                && state.now < searchEnd.adding(milliseconds: services.graceMilliseconds)
            if let gap = activity.gap, !waitsForRecords {
                try await activity.addEverything(coveredBy: request, until: searchedUntil, in: state.store)
                progress.fallbackReason = gap.reason
                for name in activity.unreadableResources where request.rotatesAfter {
                    progress.unrotated[name] = Self.unreadableReason
                }
            }
            let values = try await valuesToRotate(activity.accessedValues, logins, after: request, &progress)
            progress.pending.merge(values) { $1 }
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
            request.id, succeeded: progress.unrotated.isEmpty, note: progress.note)
        try await state.proposeAndWait(Command(result), in: request.account).throwIfRefused()
    }

    /// Selects what the end of a request rotates.
    ///
    /// A personal login also counts if the person has read it by another right, which they have lost meanwhile.
    ///
    /// - Parameter logins: The personal logins that the request covers.
    private func valuesToRotate(
        _ accessed: AccessedValues, _ logins: [PersonalLogin], after request: AccessRequestRecord,
        _ progress: inout RequestProgress
    ) async throws -> [String: AccessedVersions] {
        let person = request.requester
        let keptARNs = try await runBlocking {
            guard !logins.isEmpty else { return Set<String>() }
            let rights = try LoginRights(services)
            return Set(try logins.filter { try rights.mayRead($0, asSubject: person.subject) }.map(\.arn))
        }
        let lost = logins.filter { !keptARNs.contains($0.arn) }
        var values = accessed
        if let start = lost.map(\.passwordCreatedAt).min() {
            var scanner = try await TrailScanner(on: node, for: .operator)
            var reads = LoginReads()
            try await reads.add(of: lost, since: start, from: &scanner)
            for login in lost {
                for (reader, versions) in reads.byARN[login.arn] ?? [:]
                where reader.isPerson(subject: person.subject, name: person.name) && login.isOpen(to: versions)
                    && versions.lastAccessedAt <= request.endedAt ?? versions.lastAccessedAt
                {
                    values.add(versions, of: login.arn)
                }
            }
        }
        let lostARNs = Set(lost.map(\.arn))
        let selected = values.byARN.filter { request.rotatesAfter || lostARNs.contains($0.key) }
        progress.keptLogins = Set(logins.filter { keptARNs.contains($0.arn) && selected[$0.arn] == nil }.map(\.name))
        progress.leavesOtherValues = values.byARN.keys.contains { selected[$0] == nil && !keptARNs.contains($0) }
        return selected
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
        let isReplica: Bool
        do {
            (loginKind, isReplica, rotatability, exposed) = try await runBlocking { [services] in
                let exposure = services.state.store.exposure
                let loginKind = try exposure.loginKind(of: arn)
                let record = try exposure.secretKey(of: arn).flatMap {
                    try exposure.store.secrets.record(at: SecretAddress(key: $0))
                }
                let isReplica = record?.primaryRegion != nil
                var accessed = accessed
                // While the access lasted, a writer could have finished a rotation without its steps. Nobody can
                // write a replica.
                if loginKind == .personal, !isReplica, let end = request.endedAt {
                    accessed.lastAccessedAt = max(accessed.lastAccessedAt, end)
                }
                // The rotation is read first: if it ends in between, the value is already the new one.
                return (
                    loginKind, isReplica, try Rotatability(of: arn, services),
                    try exposure.exposedValue(arn, accessed)
                )
            }
        } catch {
            try Task.checkCancellation()
            // A repair of the node may make the value readable again.
            let since = progress.unreadableSince[arn] ?? state.now
            progress.unreadableSince[arn] = since
            guard state.now >= since.adding(milliseconds: services.graceMilliseconds) else { return false }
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
            if loginKind == .personal, let remark = try state.store.exposure.rotationRemark(on: arn) {
                progress.remarks.insert(remark)
            }
            if let name = try state.store.exposure.nameIfDeleted(arn) { progress.deletedSecrets.insert(name) }
            if progress.replacedCount < Self.unrotatedPerRequestMax {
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
        case .impossible(let notRotatableReason):
            // After a rejoin, a rotation that the new primary has made already is still on its way.
            let waitEnd = (request.endedAt ?? state.now).adding(milliseconds: services.overdueMilliseconds)
            if isPersonal, isReplica, state.now < waitEnd { return false }
            reason = notRotatableReason
        case .ready(let report)
        where try state.store.level() >= .v0_14 && state.store.rotations.rotatingLogin(of: report.record).shape != nil:
            isRotated = report.rotation.lastRotatedAt.map { $0 > accessed.lastAccessedAt } == true
            let leaver = request.requester.name
            // The request is stored with the leaver's name, so no leader repeats it.
            let ending = report.rotation.settings?.ending.flatMap {
                $0.leavers.contains(leaver)
                    && $0.requestedAt > max(accessed.lastAccessedAt, request.endedAt ?? accessed.lastAccessedAt)
                    ? $0 : nil
            }
            if ending?.isOwed == true { return false }
            if ending == nil, value.state != .partlyChanged || !isRotated {
                let wanted = LoginEnding.Request(
                    oldLogin: value.state == .previousLogin ? .previous : .current, leavers: [leaver])
                if !isInUse, try await state.startRotation(of: report, token: .random(), ending: wanted) {
                    node.recordRotation(of: report, .rotateAfterAccess, ["accessRequest": request.id])
                }
                return false
            }
            reason = ending?.oldLogin == .givenUp ? "its rotation was abandoned" : "its rotation has not replaced it"
        case .ready(let report):
            let lastRotatedAt = report.rotation.lastRotatedAt ?? Timestamp(millisecondsSince1970: 0)
            isRotated = lastRotatedAt > accessed.lastAccessedAt
            let token = try state.store.exposure.nextToken(for: report, after: request.id)
            if let token, value.state != .partlyChanged || !isRotated {
                // No gate knows the logins of a user's own function, so applications get time to read the new one.
                let pauses = value.state == .previousLogin && !isPersonal
                let pauseEnd = lastRotatedAt.adding(milliseconds: pauses ? services.graceMilliseconds : 0)
                if !isInUse, state.now >= pauseEnd, try await state.startRotation(of: report, token: token) {
                    node.recordRotation(of: report, .rotateAfterAccess, ["accessRequest": request.id])
                }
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
            // Any rotation since the last read ends the finding of a replica, even if it arrives late.
            let since = isPersonal && isReplica ? accessed.lastAccessedAt : nil
            try await record(value, because: reason, after: request, since: since, with: state)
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
        guard state.now >= waiting.since.adding(milliseconds: services.overdueMilliseconds),
            value.state != .partlyChanged,
            let reason = rotatability.delayReason, reason != waiting.reportedReason
        else { return }
        try await record(value, because: reason, after: request, with: state)
        progress.waitingLogins[value.arn]?.reportedReason = reason
    }

    // MARK: Unrotated values

    private func record(
        _ value: ExposedValue, because reason: String, after request: AccessRequestRecord, since: Timestamp? = nil,
        with state: StateHandle
    )
        async throws
    {
        let row = UnrotatedValue(
            value, after: try state.store.get(UnrotatedValue.key(of: value.arn)), requestID: request.id,
            person: request.requester.name, reason: reason, since: since ?? request.endedAt ?? state.now)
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
