internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Encodings
internal import Node
internal import Operator
internal import State
internal import Telemetry

/// Reports who has read which secrets, for `conclave secret usage`. The first pages list the secrets and later pages
/// contain read counts. The caller adds those up, since several pages may contain the same secret, version and reader.
struct GetSecretUsage: TrailAdminQuery {
    struct Secret: Codable, Sendable {
        let arn: String
        let account: String
        let name: String
        /// The day of the last read, like `2026-01-31`. It comes from the replicated state, so it is known even without
        /// an audit trail.
        let lastReadOn: String?
        /// Staging labels by version ID.
        let labels: [String: [String]]
    }

    struct Reads: Codable, Sendable {
        /// The secret's ARN.
        let secret: String
        let version: String
        /// The reader's ARN, or only the ARN of the reader's account if the viewer may not see that account.
        let reader: String
        var count: Int
        var lastRead: String
    }

    struct Answer: Codable, Sendable, PagedAnswer {
        let since: String
        var secrets: [Secret] = []
        var reads: [Reads] = []
        var gaps = TrailGaps()
        var nextToken: String?
    }

    static let name = "GetSecretUsage"
    static let command = "usage"
    static let daysMax = 36_500

    /// A name, an ARN or a pattern. Default: all.
    let secret: String?
    /// How many days to look back. Default: 30.
    let days: Int?
    /// Counts only the reads of this caller.
    var principal: String?
    /// Further callers whose reads count.
    var principals: [String]?
    var nextToken: String?

    func answer(for viewer: Viewer, from client: AuditClient) async throws -> Answer {
        guard (1...Self.daysMax).contains(days ?? 30) else {
            throw CommandFailure("the number of days is 1 to \(Self.daysMax)")
        }
        guard secret?.hasPrefix("ssm:") != true else {
            throw CommandFailure(
                "usage covers only secrets; for a parameter, use 'conclave audit search --secret ssm:NAME'")
        }
        var query = AuditQuery()
        if let secret { try query.require(secret: secret) }
        // Each caller is one clause, so nodes of earlier releases apply the filter to their tallies too.
        let callers = try SearchAuditRecords.values(principal, principals)
        try query.require(anyOf: callers) { try $0.require(caller: PrincipalName($1)) }
        query.require("GetSecretValue", "BatchGetSecretValue", "GetParameter", "GetParameters", in: .action)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        let since = WallClock.now.millisecondsSince1970 - Int64(days ?? 30) * 86_400_000
        var cursor = try nextToken.map(TallyCursor.init) ?? TallyCursor(since: since, client)
        var page = Answer(since: UTCTime(millisecondsSince1970: cursor.since).text)
        if nextToken == nil { page.gaps.notes = client.notices }
        if cursor.secrets != nil {
            page.secrets = try await cursor.nextSecretsPage(of: client, for: viewer, where: matchesFilter).map(
                Secret.init)
            if let secret, cursor.secrets == nil, !cursor.hasSecret {
                throw CommandFailure(
                    "there is no secret '\(secret)'; 'conclave audit search --secret' finds deleted ones, too")
            }
        } else {
            let tally = await cursor.nextTally(.readings, of: query, from: client, for: viewer, gaps: &page.gaps)
            page.reads = tally.readings.compactMap { Reads($0.key, $0.value, onlyAccount: viewer.onlyAccount) }
            // A filter must not reveal which caller of another account has read a secret.
            if !callers.isEmpty, let account = viewer.onlyAccount {
                page.reads.removeAll { ARN($0.reader)?.account != account.description }
            }
        }
        page.nextToken = cursor.nextToken
        return page
    }

    private func matchesFilter(_ summary: SecretSummary) -> Bool {
        guard let secret else { return true }
        guard TextPattern.hasWildcard(secret) else { return secret == summary.name || secret == summary.arn }
        return (secret.contains(":") ? [summary.arn, String(summary.arn.dropLast(7))] : [summary.name]).contains(
            where: TextPattern(secret).matches)
    }
}

extension GetSecretUsage.Secret {
    fileprivate init(_ summary: SecretSummary) {
        let day = summary.lastReadOn.map { String(UTCTime(millisecondsSince1970: $0).text.prefix(10)) }
        self.init(
            arn: summary.arn, account: summary.account, name: summary.name, lastReadOn: day, labels: summary.labels)
    }
}

extension GetSecretUsage.Reads {
    /// - Returns: Nil if `onlyAccount` is set and does not own the secret.
    init?(_ reading: AuditTally.SecretRead, _ sum: AuditTally.Sum, onlyAccount: AccountID?) {
        var reader = reading.reader
        if let viewerAccount = onlyAccount?.description {
            guard ARN(reading.secret)?.account == viewerAccount else { return nil }
            if case let caller = ARN(reader), caller?.account != viewerAccount {
                reader = caller.map { "arn:\($0.partition):iam::\($0.account):root" } ?? "(another account)"
            }
        }
        self.init(
            secret: reading.secret, version: reading.version, reader: reader, count: sum.count,
            lastRead: UTCTime(millisecondsSince1970: sum.lastTime).text)
    }
}
