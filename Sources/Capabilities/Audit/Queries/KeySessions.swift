internal import AuditRecords
internal import AuditTrail
internal import Operator
internal import State

/// Finds the sessions that a search for access keys must name by their own IDs.
///
/// A session's records name the long-term key that began its chain, so most searches need none. That leaves the
/// sessions that a node below ``FeatureLevel/v0_14`` may have served, and those that were opened from a searched
/// session. The records that issued them link each to its caller.
struct KeySessions {
    /// Limits the sessions of a filter, which is matched against every record and kept in a page token.
    static let countMax = 500
    /// Limits the memory for the issuing records.
    private static let recordCountMax = 200_000
    private static let sessionMilliseconds = SessionKeys.sessionSecondsMax * 1_000

    private struct Issue {
        /// The caller's key, and the long-term key behind it if the record has that.
        let parents: [String]
        let time: Int64
        /// The caller's first.
        let accounts: [String]
    }

    private let keys: Set<String>
    private let viewerAccount: String?
    /// A session that was issued before this time has ended before the searched period.
    private let earliestIssueTime: Int64
    private let searchesSessions: Bool
    /// By the ID of the session.
    private var issues: [String: Issue] = [:]
    /// When a session was first opened at ``FeatureLevel/v0_14``. All later records of the cluster name their source.
    private var firstTracedTime = Int64.max
    /// Selects the issuing records that are still to be read.
    private(set) var query = AuditQuery()

    /// Returns the IDs of access keys among the names of callers.
    static func keys(among principals: [String]) -> [String] {
        principals.compactMap {
            guard case .any(let name) = PrincipalName($0), name.count == 20, !TextPattern.hasWildcard(name),
                name.hasPrefix("AKIA") || name.hasPrefix("ASIA")
            else { return nil }
            return name
        }
    }

    init(of keys: [String], during period: AuditQuery, viewerAccount: String?) {
        self.keys = Set(keys)
        self.viewerAccount = viewerAccount
        searchesSessions = keys.contains(where: Self.isSession)
        earliestIssueTime = period.since > Self.sessionMilliseconds ? period.since - Self.sessionMilliseconds : .min
        query.require("AssumeRole", "GetSessionToken", "GetFederationToken", "GetConsoleSession", in: .action)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        (query.since, query.until) = (earliestIssueTime, period.until)
    }

    static func isSession(_ key: String) -> Bool { key.hasPrefix("ASIA") }

    /// - Returns: False if no later record of the same cluster matters.
    @discardableResult
    mutating func add(_ record: AuditRecord) -> Bool {
        let fields = record.fields
        let isTraced = fields.values(.detail).contains { $0.hasPrefix("sessionSource=") }
        if isTraced, !searchesSessions {
            firstTracedTime = min(firstTracedTime, record.time)
            return false
        }
        guard issues.count < Self.recordCountMax else { return false }
        for key in fields.values(.issuedKey) {
            issues[key] = Issue(
                parents: fields.values(.accessKey), time: record.time, accounts: fields.values(.account))
        }
        return true
    }

    /// Whether a session was opened by another one, whose own issuing record has not been read.
    private var hasUnknownOrigin: Bool {
        issues.values.contains { issue in
            guard let caller = issue.parents.first, issue.parents.count == 1 || searchesSessions else { return false }
            return Self.isSession(caller) && issues[caller] == nil && !keys.contains(caller)
        }
    }

    /// Moves ``query`` to the earlier records if a chain has begun there, which can be any time ago.
    ///
    /// - Returns: Whether it has moved.
    mutating func turnToEarlierRecords() -> Bool {
        guard hasUnknownOrigin, query.since != .min else { return false }
        (query.since, query.until) = (.min, query.since - 1)
        return true
    }

    /// Returns the sessions that may have called in the period, and adds to `gaps` what they do not cover.
    ///
    /// - Parameter lackingRecords: Whether the records that were read have a gap. The release that wrote the lost ones
    ///   is unknown. As with any gap, a search without a start gets only a note.
    func sessionKeys(lackingRecords: Bool = false, addingTo gaps: inout TrailGaps) -> [String] {
        if lackingRecords {
            let sentence =
                "Calls of the key's sessions may be missing, since the records that opened them may be. "
                + (searchesSessions ? "" : "This affects only calls from before an upgrade to 0.14.0. ") + Self.advice
            if earliestIssueTime == .min { gaps.notes.append(sentence) } else { gaps.add(interruption: sentence) }
        }
        var children: [String: [String]] = [:]
        for (session, issue) in issues {
            // A filter must not reveal which key of another account has opened a session.
            let isVisible = viewerAccount ?? issue.accounts.first == issue.accounts.first
            for parent in issue.parents where isVisible || !keys.contains(parent) {
                children[parent, default: []].append(session)
            }
        }
        var found: [String: Issue] = [:]
        var unvisited = Array(keys)
        while let key = unvisited.popLast() {
            for session in children.removeValue(forKey: key) ?? [] {
                found[session] = issues[session]
                unvisited.append(session)
            }
        }
        let sessions = found.filter { $0.value.time >= earliestIssueTime }.sorted { $0.value.time > $1.value.time }
        if sessions.count > Self.countMax || issues.count >= Self.recordCountMax {
            gaps.add(
                interruption: "Calls of the key's sessions may be missing: there are too many sessions to follow. "
                    + "Search a shorter period, or for the key's user and the roles that it has assumed.")
        }
        if let viewerAccount, sessions.contains(where: { $0.value.accounts.contains { $0 != viewerAccount } }) {
            gaps.add(interruption: Self.otherAccountSentence)
        }
        return sessions.prefix(Self.countMax).map(\.key)
    }

    private static let advice = "Search for the key's user, and the roles that it can assume, too."
    static let olderReleaseSentence =
        "Calls of the key's sessions may be missing until the upgrade from an older release is finished. " + advice
    private static let otherAccountSentence =
        "Calls of the key's sessions are missing: it has assumed a role of another account. Search on a node to see them."

    /// Reads the trails of the cluster. See ``sessionKeys(lackingRecords:addingTo:)``.
    static func find(
        of keys: [String], during period: AuditQuery, from client: AuditClient, viewerAccount: String?,
        gaps: inout TrailGaps
    ) async throws -> [String] {
        var sessions = KeySessions(of: keys, during: period, viewerAccount: viewerAccount)
        var scanner = TrailScanner(client, for: .operator)
        repeat {
            try await scanner.scan(sessions.query) { sessions.add($0.record) }
        } while sessions.turnToEarlierRecords()
        if let viewerAccount {
            var query = AuditQuery()
            (query.since, query.until) = (period.since, period.until)
            query.require(oneOf: keys, in: .accessKey)
            query.require("sourceAccount=\(viewerAccount)", in: .detail)
            try await scanner.scan(query) { _ in
                gaps.add(interruption: otherAccountSentence)
                return false
            }
        }
        if client.overview.recordsSessionSources != true { gaps.add(interruption: olderReleaseSentence) }
        var lacksRecords = false
        if sessions.firstTracedTime > period.since {
            let since = sessions.hasUnknownOrigin ? .min : sessions.earliestIssueTime
            let interruptions = try await scanner.interruptions(
                since: Timestamp(millisecondsSince1970: max(since, 0)), until: period.until)
            lacksRecords =
                await client.reach().gaps.contains { since < $0.end && $0.start <= period.until }
                || !interruptions.isEmpty || scanner.gaps.hasMissingRecords
        }
        return sessions.sessionKeys(lackingRecords: lacksRecords, addingTo: &gaps)
    }
}

extension AuditQuery {
    /// - Parameter sessionKeys: What ``KeySessions`` has found for the keys among `principals`.
    mutating func require(callers principals: [String], sessionKeys: [String]) throws {
        try require(anyOf: principals.map(Optional.some) + (sessionKeys.isEmpty ? [] : [nil])) { query, principal in
            guard let principal else { return query.require(oneOf: sessionKeys, in: .accessKey) }
            try query.require(caller: PrincipalName(principal))
        }
    }
}
