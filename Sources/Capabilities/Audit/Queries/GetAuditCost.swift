internal import AuditRecords
internal import AuditTrail
internal import Operator
internal import State

/// Returns the counts for `conclave audit cost`. The caller adds up the pages, since several may contain the same
/// account and day.
struct GetAuditCost: TrailAdminQuery {
    struct Count: Codable, Sendable {
        let account: String
        /// Days since 1970.
        let day: Int64
        let count: Int
    }

    struct Answer: Codable, Sendable, PagedAnswer, TrailPage {
        /// Existing secrets, counted by creation day.
        var secrets: [Count] = []
        /// Secrets Manager calls, counted by the caller's account.
        var calls: [Count] = []
        var gaps = TrailGaps()
        var nextToken: String?
    }

    static let name = "GetAuditCost"
    static let command = "cost"

    var nextToken: String?

    func answer(for viewer: Viewer, from client: AuditClient) async throws -> Answer {
        var cursor = try nextToken.map(TallyCursor.init) ?? TallyCursor(since: .min, client)
        var page = Answer()
        var query = AuditQuery()
        query.require("secretsmanager", in: .service)
        query.require(AuditKind.read.rawValue, AuditKind.write.rawValue, in: .kind)
        if nextToken == nil {
            page.gaps.notes = client.notices
            try await page.gaps.addRegions(for: RegionGapQuery(query: query, names: ["*"]), of: client, for: viewer)
        }
        if cursor.secrets != nil {
            let secrets = try await cursor.nextSecretsPage(of: client, for: viewer) { !$0.isDeleted }
            page.secrets = Dictionary(grouping: secrets, by: \.account).flatMap { account, secrets in
                Dictionary(grouping: secrets) { $0.createdAt / 86_400_000 }.map {
                    Count(account: account, day: $0.key, count: $0.value.count)
                }
            }
        } else {
            let calls = await cursor.nextTally(.calls, of: query, from: client, for: viewer, gaps: &page.gaps).calls
            page.calls = calls.map { Count(account: $0.key.account, day: $0.key.daysSince1970, count: $0.value) }
            if let viewerAccount = viewer.onlyAccount?.description {
                page.calls.removeAll { $0.account != viewerAccount }
            }
        }
        page.nextToken = cursor.nextToken
        return page
    }
}
