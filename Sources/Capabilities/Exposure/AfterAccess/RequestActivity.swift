internal import AccessRequests
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import Encodings
internal import Identities
internal import Operator
internal import Processes
internal import Secrets
internal import State

/// Why the audit trail may lack some calls.
struct RecordGap: Sendable {
    /// A sentence.
    let reason: String
    /// Whether the missing records may become readable again, as when a node restarts.
    let isRetryable: Bool
}

extension TrailScanner {
    /// Returns nil if the scans so far have seen every call since `start`.
    mutating func gap(since start: Timestamp) async throws -> RecordGap? {
        let gaps = gaps
        let beginsInTime = await reach().start.map { $0 <= start } ?? false
        let interruption = try await interruptions(since: start).first
        let permanentReason = interruption ?? (beginsInTime ? nil : "The audit trail does not reach back far enough.")
        return (permanentReason ?? gaps.sentences.first).map {
            RecordGap(reason: $0, isRetryable: permanentReason == nil && gaps.isRetryable)
        }
    }
}

/// The versions that the requester read or wrote during one approved access, according to the audit trail.
struct RequestActivity {
    /// Covers the difference between the clocks of nodes.
    static let clockMarginMilliseconds: Int64 = 60_000

    var accessedValues = AccessedValues()
    /// Describes each secret or parameter that the request may have covered, and that cannot be read.
    var unreadableResources: [String] = []
    /// Nil if the trail has all of the requester's calls.
    let gap: RecordGap?

    init(of request: AccessRequestRecord, during access: ClosedRange<Timestamp>, on node: NodeContext) async throws {
        let person = PersonNames(subject: request.requester.subject, sessionNames: [request.requester.name])
        var query = person.query
        query.since = access.lowerBound.millisecondsSince1970 - Self.clockMarginMilliseconds
        query.until = access.upperBound.millisecondsSince1970 + Self.clockMarginMilliseconds
        var scanner = try await TrailScanner(on: node, for: .operator)
        var candidates = AccessedValues()
        try await scanner.scanAll(query) { entry in
            if Self.isRecord(entry.record, of: request, by: person, during: access) { candidates.add(entry.record) }
        }
        // A batch may also have returned values that the person may read without an approval.
        for (arn, accessed) in candidates.byARN where request.covers(arn) { accessedValues.add(accessed, of: arn) }
        gap = try await scanner.gap(since: access.lowerBound)
    }

    /// Whether the call may have used the request's approval.
    private static func isRecord(
        _ record: AuditRecord, of request: AccessRequestRecord, by person: PersonNames,
        during access: ClosedRange<Timestamp>
    ) -> Bool {
        let details = record.fields.values(.detail)
        if details.contains(ApprovedAccess.auditDetail(request.id)) { return true }
        guard person.isCaller(in: record.fields) else { return false }
        // An administrator can assume a role or grant themselves rights, and those calls name no request.
        if request.right == .admin { return true }
        // If two approvals allow a call, its record names only one.
        return details.contains { $0.hasPrefix(ApprovedAccess.auditDetail("")) }
            && access.contains(Timestamp(millisecondsSince1970: record.time))
    }

    /// Assumes that the requester read every version of everything that the request covered.
    mutating func addEverything(coveredBy request: AccessRequestRecord, until end: Timestamp, in store: StateStore)
        async throws
    {
        // Among the grants that can ask for a rotation, only an administrator's covers parameters.
        let resources = try await runBlocking {
            try store.exposure.resourceARNs(
                of: request.account, createdUntil: end, includesParameters: request.right == .admin)
        }
        for arn in resources.arns where request.covers(arn) {
            accessedValues.add(.anything(until: end), of: arn)
        }
        unreadableResources = resources.unreadable
    }
}

extension AccessRequestRecord {
    /// Whether the request gave access to the secret or parameter with this ARN.
    func covers(_ arn: String) -> Bool {
        guard let arn = ARN(arn), arn.account == account.description else { return false }
        if right == .admin { return true }
        // The other grants that can ask for a rotation name only secrets.
        guard let name = arn.resource(after: "secret:") else { return false }
        return (try? SecretPattern(pattern))?.matches(String(name.dropLast(1 + ARNSuffix.characterCount))) ?? true
    }
}
