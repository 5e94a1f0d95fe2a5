internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Encodings
internal import Node
internal import Operator
internal import State
internal import Telemetry

/// Reports who has read which secrets or parameters, for `conclave secret usage`. The first pages list them and later
/// pages contain read counts. The caller adds those up, since pages may repeat a secret, version and reader.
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
        /// The first of them; nil if there are none, as is ``holderCount``, the number of their processes.
        var holders: [SecretHolder]?
        var holderCount: Int?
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

    struct Answer: Codable, Sendable, PagedAnswer, TrailPage {
        let since: String
        /// The first time after the period; nil if it has no end.
        var until: String?
        var secrets: [Secret] = []
        var reads: [Reads] = []
        /// False if holders may be missing. Only on pages with ``secrets``.
        var holdersComplete: Bool?
        var gaps = TrailGaps()
        var nextToken: String?
    }

    static let name = "GetSecretUsage"
    static let command = "usage"
    static let daysMax = 36_500

    /// A name, an ARN or a pattern; with `ssm:`, of parameters. Default: all secrets.
    let secret: String?
    /// How many days to look back. Default: 30.
    let days: Int?
    /// Counts only the reads of this caller.
    var principal: String?
    /// Further callers whose reads count.
    var principals: [String]?
    /// The start of the period, in place of ``days``.
    var since: String?
    var until: String?
    /// If true, it is no error that nothing matches now, since the reads may be of deleted secrets.
    var includeDeleted: Bool?
    var nextToken: String?

    var searchedKeys: [String] {
        KeySessions.keys(among: (try? SearchAuditRecords.values(principal, principals)) ?? [])
    }

    func answer(for viewer: Viewer, from client: AuditClient) async throws -> Answer {
        guard (1...Self.daysMax).contains(days ?? 30) else {
            throw CommandFailure("the number of days is 1 to \(Self.daysMax)")
        }
        let selection = ValueSelection(secret ?? "*")
        let callers = try SearchAuditRecords.values(principal, principals)
        var cursor = try nextToken.map(TallyCursor.init) ?? firstCursor(client)
        var page = Answer(since: UTCTime(millisecondsSince1970: cursor.since).text)
        page.until = cursor.until.map { UTCTime(millisecondsSince1970: $0 + 1).text }
        if nextToken == nil, !searchedKeys.isEmpty {
            var period = AuditQuery()
            (period.since, period.until) = (cursor.since, cursor.until ?? .max)
            cursor.sessionKeys = try await KeySessions.find(
                of: searchedKeys, during: period, from: client, viewerAccount: viewer.onlyAccount?.description,
                gaps: &page.gaps)
        }
        if cursor.sessionKeys != nil { page.gaps.includesKeySessions = true }
        let query = try readsQuery(of: secret, by: callers, sessionKeys: cursor.sessionKeys ?? [])
        if nextToken == nil {
            page.gaps.notes += client.notices
            try await page.gaps.addInterruptions(
                since: cursor.since, until: cursor.until ?? .max, of: client, for: viewer)
            var question = RegionGapQuery(
                query: try readsQuery(of: secret.map(RegionGapQuery.inAnyRegion), by: callers), names: [secret ?? "*"])
            (question.query.since, question.query.until) = (cursor.since, cursor.until ?? .max)
            if !searchedKeys.isEmpty { question.keys = searchedKeys }
            try await page.gaps.addRegions(for: question, of: client, for: viewer)
            page.gaps.notes += page.gaps.regions?.map(\.sentence) ?? []
        }
        if cursor.secrets != nil {
            page.secrets = try await cursor.nextSecretsPage(
                of: client, parameterPrefix: selection.isForParameters ? selection.prefix : nil, for: viewer
            ) { selection.matches(arn: $0.arn) }.map(Secret.init)
            if !page.secrets.isEmpty { await addHolders(to: &page, for: viewer, from: client) }
            if let secret, cursor.secrets == nil, !cursor.hasSecret, includeDeleted != true {
                throw CommandFailure(
                    "there is no \(selection.noun) '\(secret)'; 'conclave audit search --secret' finds deleted ones, too"
                )
            }
        } else {
            let tally = await cursor.nextTally(.readings, of: query, from: client, for: viewer, gaps: &page.gaps)
            page.reads = tally.readings.compactMap { Reads($0.key, $0.value, onlyAccount: viewer.onlyAccount) }
            // The record of a batch also has the reads of other names.
            page.reads.removeAll { !selection.matches(arn: $0.secret) }
            // A filter must not reveal which caller of another account has read a secret.
            if !callers.isEmpty, let account = viewer.onlyAccount {
                page.reads.removeAll { ARN($0.reader)?.account != account.description }
            }
        }
        page.nextToken = cursor.nextToken
        return page
    }

    private func addHolders(to page: inout Answer, for viewer: Viewer, from client: AuditClient) async {
        // A node that does not serve clients still has its trail.
        let found = try? await client.send(ListHoldersRequest(isLaterPage: nextToken != nil))
        page.holdersComplete = found?.isComplete ?? false
        let holdersByARN = Dictionary((found?.items ?? []).map { ($0.arn, $0.holders) }, uniquingKeysWith: +)
        for (index, secret) in page.secrets.enumerated() {
            guard let holders = holdersByARN[secret.arn] else { continue }
            page.secrets[index].holders = holders.prefix(SecretHolder.listedMax).map { $0.shown(to: viewer) }
            page.secrets[index].holderCount = holders.reduce(0) { $0 + $1.count }
        }
    }

    private func firstCursor(_ client: AuditClient) throws -> TallyCursor {
        guard since == nil || days == nil else { throw CommandFailure("give either days or since") }
        let now = WallClock.now.millisecondsSince1970
        let start = try SearchAuditRecords.parseTime(since ?? "\(days ?? 30)d", now: now)
        var cursor = TallyCursor(since: start, client)
        cursor.until = try until.map { try SearchAuditRecords.parseTime($0, now: now) - 1 }
        guard start <= cursor.until ?? .max else { throw CommandFailure("--since must be earlier than --until") }
        return cursor
    }

    /// Selects the records of all successful calls that can read one of the values.
    private func readsQuery(of secret: String?, by callers: [String], sessionKeys: [String] = []) throws -> AuditQuery {
        let selection = ValueSelection(secret ?? "*")
        var query = AuditQuery()
        try query.require(callers: callers, sessionKeys: sessionKeys)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        guard selection.isForParameters else {
            if let secret { try query.require(secret: secret) }
            query.require(
                "GetSecretValue", "BatchGetSecretValue", "GetParameter", "GetParameters", "PlanRotation", in: .action)
            return query
        }
        // A client can also fetch a SecureString as ciphertext, and have KMS decrypt it.
        query.require(
            "GetParameter", "GetParameters", "GetParametersByPath", "GetParameterHistory", "Decrypt", "ReEncrypt",
            in: .action)
        let arn = selection.parameterARNPattern
        try query.require(
            [(.resource, arn), (.parameters, "*\(AuditTally.parameterContextStart)\(arn)\"*")], ignoringCase: false)
        return query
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
