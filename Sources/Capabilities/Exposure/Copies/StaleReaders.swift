internal import API
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import Encodings
internal import Identities
internal import Operator
internal import Rotation
internal import Secrets
internal import State
internal import Synchronization

/// Searches the audit trail for readers of a previous login. Thread-safe.
final class StaleReaders: StaleReaderSource {
    /// The scheduler and waiting commands ask every second.
    private static let cacheTime = Duration.seconds(2)
    /// Whoever makes one of these calls speaks through holds, or operates the rotation.
    private static let exemptingActions = ["HoldSecrets", "PlanRotation", "RotateSecret"]

    /// Stands for the readers that missing records may hide.
    private static let unknownReaders = "readers that the audit trail cannot show"

    private let node: NodeContext
    private let cache = Mutex<[UInt64: (rotatedAt: Timestamp, until: ContinuousClock.Instant, readers: [String])]>([:])

    init(node: NodeContext) { self.node = node }

    func everySecond() { cache.withLock { $0 = $0.filter { $0.value.until > .now } } }

    func readers(after rotation: RecentRotation) async -> [String] {
        let (number, rotatedAt) = (rotation.records[0].number, rotation.period.upperBound)
        guard let services = try? node.services() else { return [Self.unknownReaders] }
        guard services.now() < rotatedAt.adding(milliseconds: services.readerWaitMilliseconds) else { return [] }
        if let cached = cache.withLock({ $0[number] }), cached.rotatedAt == rotatedAt { return cached.readers }
        let readers = (try? await search(rotation, services)) ?? [Self.unknownReaders]
        cache.withLock { $0[number] = (rotatedAt, .now + Self.cacheTime, readers) }
        return readers
    }

    /// Reads one page of the newest records. GetSecretUsage's sums would not tell people, jobs and keys apart.
    private func search(_ rotation: RecentRotation, _ services: Services) async throws -> [String] {
        let exempting = Self.exemptingActions.dropFirst(rotation.countsHolds ? 0 : 1)
        let arns = Set(rotation.records.map { services.state.store.secrets.arn(of: $0).description })
        let newVersions = Set(rotation.records.compactMap { $0.version(labelled: .current)?.id.rawValue })
        var query = AuditQuery()
        query.require(oneOf: rotation.records.map(\.name.rawValue), in: .secret)
        query.require(
            oneOf: ["GetSecretValue", "BatchGetSecretValue", "GetParameter", "GetParameters"] + exempting, in: .action)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        (query.since, query.isNewestFirst) = (rotation.period.lowerBound.millisecondsSince1970, true)
        var stale: [String: AuditFields] = [:]
        var cleared: Set<String> = []
        // A reader that the wait can help reads at least that often, so older records may be missing.
        let recentStart = rotation.period.upperBound.adding(milliseconds: -services.readerWaitMilliseconds)
        var hasOlderRecord = false
        var scanner = try await TrailScanner(on: node, for: .operator)
        let nextPage = try await scanner.scanPage(query, from: nil) { entry in
            let fields = entry.record.fields
            if entry.record.time < recentStart.millisecondsSince1970 { hasOlderRecord = true }
            guard !arns.isDisjoint(with: fields.values(.resource)), let reader = fields[.role] ?? fields[.accessKey]
            else { return true }
            if exempting.contains(fields[.action] ?? "") || !newVersions.isDisjoint(with: fields.values(.versionRead))
                || entry.record.time > rotation.period.upperBound.millisecondsSince1970
            {
                cleared.insert(reader)
            } else if stale[reader] == nil {
                stale[reader] = fields
            }
            return true
        }
        let programs = try stale.filter { try !cleared.contains($0.key) && isRunningProgram($0.value, services) }
        let readers = programs.values.compactMap { $0[.role] ?? $0[.caller] }.map { (reader: String) -> String in
            // Of another account's reader, the secret's account learns only that account.
            guard let arn = ARN(reader), arn.account != rotation.records[0].account.description else { return reader }
            return "arn:\(arn.partition):iam::\(arn.account):root"
        }
        guard readers.isEmpty else { return Set(readers).sorted() }
        guard nextPage == nil || hasOlderRecord else { return [Self.unknownReaders] }
        let start = max(recentStart, rotation.period.lowerBound)
        return try await scanner.mayLackCalls(since: start) ? [Self.unknownReaders] : []
    }

    /// False for people, CI jobs, functions and revoked keys.
    private func isRunningProgram(_ fields: AuditFields, _ services: Services) throws -> Bool {
        guard !fields.has(.sourceIdentity), !fields.values(.detail).contains(where: { $0.hasPrefix("repository=") }),
            let account = fields[.account].flatMap({ AccountID($0) })
        else { return false }
        // A function's sessions are named after it.
        if fields.has(.role), let name = fields[.callerName],
            try services.state.store.functions.function(FunctionKey(account: account, name: name)) != nil
        {
            return false
        }
        guard fields[.callerType] == "IAMUser", let key = fields[.accessKey] else { return true }
        return try services.identities.account(account)?.identities.signingKey(fields.values(.accessKey).last ?? key)?
            .isActive == true
    }
}

extension Services {
    /// How long after a rotation the readers of the previous login count.
    fileprivate var readerWaitMilliseconds: Int64 { 2 * graceMilliseconds }
}
