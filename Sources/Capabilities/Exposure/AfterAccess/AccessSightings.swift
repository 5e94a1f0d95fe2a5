internal import AccessRequests
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import ByteCodec
internal import Identities
internal import LMDB
internal import Operator
internal import ParameterStore
internal import Processes
internal import Secrets
internal import State

/// What the requester saw during one approved access, as far as the audit trail tells.
struct AccessSightings {
    /// Covers the difference between the clocks of nodes.
    private static let clockMarginMilliseconds: Int64 = 60_000

    var sightings = Sightings()
    /// A sentence that says why the trail cannot tell what was seen; nil if it can.
    var doubt: String?
    /// Whether the missing records may become readable again, as when a node restarts.
    var mayRecover = false

    init(of request: AccessRequestRecord, during access: ClosedRange<Timestamp>, on node: NodeContext) async throws {
        let person = PersonNames(subject: request.requester.subject, sessionNames: [request.requester.name])
        var query = person.query
        query.since = access.lowerBound.millisecondsSince1970 - Self.clockMarginMilliseconds
        query.until = access.upperBound.millisecondsSince1970 + Self.clockMarginMilliseconds
        var scanner = try await TrailScanner(on: node, for: .operator)
        var seen = Sightings()
        try await scanner.scanAll(query) { entry in
            let fields = entry.record.fields
            let details = fields.values(.detail)
            // If two approvals allow a call, its record names only one. A session that an administrator has opened
            // with AssumeRole names none, and no identity provider.
            let mayHaveUsedRequest =
                details.contains { $0.hasPrefix(ApprovedAccess.auditDetail("")) }
                || request.right == .admin && !fields.has(.provider)
            let isDuringAccess = access.contains(Timestamp(millisecondsSince1970: entry.record.time))
            if details.contains(ApprovedAccess.auditDetail(request.id))
                || mayHaveUsedRequest && isDuringAccess && person.isCaller(in: fields)
            {
                seen.add(entry.record)
            }
        }
        // A batch may also have returned values that the request did not cover.
        for (arn, sighting) in seen.byARN where request.covers(arn) { sightings.add(sighting, of: arn) }
        let gaps = scanner.gaps
        let beginsInTime = try await scanner.start().map { $0 <= access.lowerBound } ?? false
        let interruption = try await scanner.interruptions(since: access.lowerBound).first
        let permanentDoubt = interruption ?? (beginsInTime ? nil : "The audit trail does not reach back far enough.")
        doubt = permanentDoubt ?? gaps.sentences.first
        mayRecover = permanentDoubt == nil && gaps.hasMissingRecords
    }

    /// Assumes that the requester saw every version of everything that the request covered.
    mutating func addEverything(coveredBy request: AccessRequestRecord, until end: Timestamp, in store: StateStore)
        async throws
    {
        let arns = try await runBlocking { try Self.resources(of: request, createdUntil: end, in: store) }
        for arn in arns { sightings.add(Sighting(anyVersionUntil: end, lastSeenAt: end), of: arn) }
    }

    private static func resources(of request: AccessRequestRecord, createdUntil end: Timestamp, in store: StateStore)
        throws -> [String]
    {
        var arns: [String] = []
        var query = ListQuery(account: request.account)
        query.includesScheduled = true
        repeat {
            let page = try store.list(query) { $0.createdAt <= end }
            arns += page.records.map { store.arn(of: $0).description }.filter(request.covers)
            query.cursor = page.next
        } while query.cursor != nil
        // Among the grants that can ask for a rotation, only an administrator's covers parameters.
        var lastRow = request.right == .admin ? StateKeys.account(request.account).array : nil
        while let start = lastRow {
            let rows = try store.environment.read { txn in try store.parameters(after: start, limit: 100, in: txn) }
                .prefix { $0.id.account == request.account }
            arns += rows.map { $0.id.arn(in: store.scope) }
            lastRow = rows.last?.key
        }
        return arns
    }
}

extension AccessRequestRecord {
    /// Whether the request gave access to the secret or parameter with this ARN.
    func covers(_ arn: String) -> Bool {
        let fields = arn.split(separator: ":", maxSplits: 6, omittingEmptySubsequences: false)
        guard fields.count >= 6, fields[4] == account.description else { return false }
        if right == .admin { return true }
        // The other grants that can ask for a rotation name only secrets.
        guard fields.count == 7, fields[5] == "secret" else { return false }
        return (try? SecretPattern(pattern))?.matches(String(fields[6].dropLast(1 + ARNSuffix.characterCount))) ?? true
    }
}
