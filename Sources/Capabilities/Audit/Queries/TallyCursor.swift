internal import AuditRecords
internal import AuditTrail
internal import Operator
internal import State

/// The paging position of an admin query that first lists secrets and then aggregates the records of each trail.
struct TallyCursor: TrailCursor {
    /// A page is returned early once it reaches this many rows or the time limit.
    private static let rowsPerPage = 1_500
    private static let pageTimeLimit = Swift.Duration.seconds(3)

    let since: Int64
    /// The position in the list of secrets; nil once all are listed.
    private(set) var secrets: SecretListCursor? = SecretListCursor()
    /// Whether any secret has matched so far.
    private(set) var hasSecret = false
    /// The trails that are not fully read yet.
    private var trails: [UInt64]
    /// The next record number in the first of ``trails``.
    private var next: UInt64 = 1

    init(since: Int64, _ client: AuditClient) {
        self.since = since
        trails = client.trails
    }

    var nextToken: String? { secrets == nil && trails.isEmpty ? nil : token }

    mutating func takeSecrets(of client: AuditClient, for viewer: Viewer, where isWanted: (SecretSummary) -> Bool)
        async throws -> [SecretSummary]
    {
        guard let place = secrets else { return [] }
        let page = try await client.secrets(from: place, for: viewer)
        let wanted = page.secrets.filter(isWanted)
        secrets = page.next
        hasSecret = hasSecret || !wanted.isEmpty
        return wanted
    }

    /// Aggregates the next range of records. Adds a note to `gaps` if a node's trail does not reach back far enough.
    mutating func takeTally(
        _ subject: AuditTally.Subject, of query: AuditQuery, from client: AuditClient, for viewer: Viewer,
        gaps: inout TrailGaps
    ) async -> AuditTally {
        var query = query
        var sum = AuditTally()
        query.since = since
        if let account = viewer.onlyAccount { query.require(account.description, in: .account) }
        let deadline = ContinuousClock.now + Self.pageTimeLimit
        while let id = trails.first, sum.readings.count + sum.calls.count < Self.rowsPerPage, .now < deadline {
            do {
                if next == 1, let note = try await lateStartNote(of: id, subject, client) { gaps.notes.append(note) }
                let part: AuditTally = try await client.send(id, .tally(subject, query, from: next))
                sum.add(part)
                if part.hasDamage == true { gaps.add(damageOn: part.origin ?? id) }
                if let gap = part.gap {
                    if gap.isFailure {
                        gaps.add(failure: gap.text, of: gap.node, for: viewer)
                    } else {
                        gaps.add(note: gap.text, on: gap.node, for: viewer)
                    }
                }
                if let following = part.next {
                    next = following
                    continue
                }
            } catch {
                gaps.add(failure: "\(error)", of: id, for: viewer)
            }
            trails = Array(trails.dropFirst())
            next = 1
        }
        return sum
    }

    private func lateStartNote(of id: UInt64, _ subject: AuditTally.Subject, _ client: AuditClient) async throws
        -> String?
    {
        guard client.activeMembers.contains(where: { $0.id == id }),
            let oldest = try await client.search(AuditQuery(), on: id, from: 1, limit: 1).entries(of: id).first,
            oldest.head.count > 1 || subject == .readings, oldest.record.time > since
        else { return nil }
        return
            "The trail of node \(id) begins at \(CloudTrailEvent(oldest, region: client.overview.region).time); earlier calls may be missing."
    }
}
