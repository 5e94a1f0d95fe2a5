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
    /// The end of the period, inclusive; nil for none.
    var until: Int64?
    /// What ``KeySessions`` has found for the first page; nil unless the query is for a key.
    var sessionKeys: [String]?
    /// The position in the list of secrets; nil once all are listed.
    private(set) var secrets: SecretListCursor? = SecretListCursor()
    /// Whether any secret has matched so far.
    private(set) var hasSecret = false
    /// The trails that are not fully read yet.
    private var trails: [UInt64]
    /// The next record number in the first of ``trailKeys``.
    private var next: UInt64 = 1

    init(since: Int64, _ client: AuditClient) {
        self.since = since
        trails = client.trailKeys
    }

    var nextToken: String? { secrets == nil && trails.isEmpty ? nil : token }

    mutating func nextSecretsPage(
        of client: AuditClient, parameterPrefix: String? = nil, for viewer: Viewer,
        where isIncluded: (SecretSummary) -> Bool
    ) async throws -> [SecretSummary] {
        guard let listCursor = secrets else { return [] }
        let page = try await client.secrets(from: listCursor, parameterPrefix: parameterPrefix, for: viewer)
        let matchingSecrets = page.secrets.filter(isIncluded)
        secrets = page.next
        hasSecret = hasSecret || !matchingSecrets.isEmpty
        return matchingSecrets
    }

    /// Aggregates the next range of records. Adds what is missing to `gaps`.
    mutating func nextTally(
        _ subject: AuditTally.Metric, of query: AuditQuery, from client: AuditClient, for viewer: Viewer,
        gaps: inout TrailGaps
    ) async -> AuditTally {
        var query = query
        var total = AuditTally()
        query.since = since
        query.until = until ?? .max
        if let account = viewer.onlyAccount { query.require(account.description, in: .account) }
        let deadline = ContinuousClock.now + Self.pageTimeLimit
        while let trailKey = trails.first, total.readings.count + total.calls.count < Self.rowsPerPage, .now < deadline
        {
            do {
                var partialTally: AuditTally = try await client.send(trailKey, .tally(subject, query, from: next))
                await partialTally.subtractDuplicates(in: trailKey, matching: query, of: client)
                total.add(partialTally)
                if partialTally.hasDamage == true { gaps.add(damageOn: partialTally.origin ?? trailKey) }
                if let gap = partialTally.gap {
                    if gap.isFailure {
                        gaps.add(failure: gap.text, of: gap.node, for: viewer)
                    } else {
                        gaps.add(note: gap.text, on: gap.node, for: viewer)
                    }
                }
                if let nextRecord = partialTally.next {
                    next = nextRecord
                    continue
                }
            } catch {
                gaps.add(failure: "\(error)", of: trailKey, for: viewer)
            }
            trails = Array(trails.dropFirst())
            next = 1
        }
        if trails.isEmpty { gaps.add(await client.reach(), for: query) }
        return total
    }
}
