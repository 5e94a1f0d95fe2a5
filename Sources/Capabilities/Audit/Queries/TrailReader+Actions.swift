internal import AuditRecords

extension TrailReader {
    /// Visits the records of the actions that took effect in a period, or may have. Each batch of
    /// ``SearchAuditRecords/filterValuesMax`` actions comes oldest first.
    package mutating func forEachRecord(
        of actions: [String], since: String, until: String?, about subject: SearchAuditRecords.Subject?,
        _ visit: (FoundRecord) -> Void
    ) async throws {
        for start in stride(from: 0, to: actions.count, by: SearchAuditRecords.filterValuesMax) {
            var search = SearchAuditRecords(principal: nil, secret: nil, action: nil, outcome: nil, requestId: nil)
            search.actions = Array(actions[start...].prefix(SearchAuditRecords.filterValuesMax))
            search.outcomes = [AuditOutcome.ok.rawValue, AuditOutcome.unknown.rawValue]
            search.since = since
            search.until = until
            search.includeInterruptions = start == 0 ? true : nil
            search.subject = subject
            search.order = .oldest
            search.limit = SearchAuditRecords.limitMax
            repeat {
                let page = try await run(search)
                reportGaps(page.gaps)
                page.records.forEach(visit)
                search.nextToken = page.nextToken
            } while search.nextToken != nil
        }
    }
}
