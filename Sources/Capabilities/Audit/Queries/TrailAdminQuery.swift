internal import API
internal import AuditTrail
internal import ArgumentParser
internal import CommandLine
internal import Encodings
internal import FoundationEssentials
package import Operator
internal import State

/// An admin query that reads the audit trails. The same code runs in a node for API callers, and in the CLI when it
/// uses the admin socket.
protocol TrailAdminQuery: AdminQuery where Answer: TrailPage {
    /// The command name that is audited when the query runs over the admin socket.
    static var command: String { get }
    var nextToken: String? { get }
    /// The access keys among the callers that the query selects.
    var searchedKeys: [String] { get }

    func answer(for viewer: Viewer, from client: AuditClient) async throws -> Answer
}

/// One page of the answer to a ``TrailAdminQuery``.
protocol TrailPage {
    var gaps: TrailGaps { get set }
}

/// Runs audit queries for one CLI command, and reports gaps in their results.
package struct TrailReader {
    /// Nil if the command uses the API instead of the admin socket.
    private let client: AuditClient?
    private let transport: QueryTransport
    /// What ``reportGaps(_:)`` has printed.
    package private(set) var reportedSentences: [String] = []
    package private(set) var isIncomplete = false

    package init(_ transport: QueryTransport, command: String) async throws {
        self.transport = transport
        if case .adminSocket(let node) = transport {
            client = try await AuditClient(socket: node, command: command)
        } else {
            client = nil
        }
    }

    func run<Query: TrailAdminQuery>(_ query: Query) async throws -> Query.Answer {
        if let client { return try await query.answer(for: .operator, from: client) }
        var page = try await transport.send(query)
        if !query.searchedKeys.isEmpty, page.gaps.includesKeySessions != true {
            page.gaps.add(interruption: KeySessions.olderReleaseSentence)
        }
        return page
    }

    /// Prints a page's gaps to standard error, skipping those that were already reported.
    mutating func reportGaps(_ gaps: TrailGaps) {
        isIncomplete = isIncomplete || gaps.hasMissingRecords
        for sentence in gaps.sentences where !reportedSentences.contains(sentence) {
            reportedSentences.append(sentence)
            FileHandles.printToStandardError(sentence)
        }
    }

    /// - Throws: Exit status 2 if records were left out.
    package func throwIfIncomplete() throws { if isIncomplete { throw AuditClient.incompleteExitCode } }

    /// Returns up to `count` matching records, newest first.
    package mutating func newestRecords(_ count: Int, of search: SearchAuditRecords) async throws -> [FoundRecord] {
        var search = search
        var records = [FoundRecord]()
        search.order = .newest
        // A page token is bound to the whole query, so the limit must be the same for every page.
        search.limit = min(count, SearchAuditRecords.limitMax)
        repeat {
            let page = try await run(search)
            try page.gaps.requireKnownActions()
            reportGaps(page.gaps)
            records += page.records
            search.nextToken = page.nextToken
        } while records.count < count && search.nextToken != nil
        return Array(records.prefix(count))
    }
}

/// Describes the records that are missing from a page of results.
package struct TrailGaps: Codable, Sendable {
    struct Missing: Codable, Sendable {
        let node: UInt64
        let reason: String
        /// True if the records are gone, so that asking again does not help; otherwise nil.
        var isPermanent: Bool?
    }

    /// Nodes whose records are not included.
    private(set) var missing: [Missing] = []
    /// Notes for the user, as complete sentences.
    var notes: [String] = []
    /// Sentences about the times in which calls were not recorded; nil if they were not checked. It also has those of
    /// ``regions``, and of sessions that a search for a key cannot follow.
    var interruptions: [String]?
    /// The other regions whose records are not included; nil if there are none.
    private(set) var regions: [RegionGap]?
    /// True on a first page. Without it, clients of release 0.13.0 report every paired region as a gap.
    var checkedRegions: Bool?
    /// True on the pages of a search for an access key. Release 0.13.0 leaves out the key's sessions.
    var includesKeySessions: Bool?
    /// Those of the ``notes`` that say that a searched action does not exist; nil if there are none.
    private(set) var typoHints: [String]?

    package var hasMissingRecords: Bool { !missing.isEmpty || interruptions?.isEmpty == false || regions != nil }
    /// Whether a later search may find all the missing records.
    package var isRetryable: Bool { !missing.isEmpty && !missing.contains { $0.isPermanent == true } }
    package var sentences: [String] {
        let regionSentences = (regions ?? []).map(\.sentence)
        return (notes + (interruptions ?? [])).filter { !regionSentences.contains($0) }
            + missing.map { "Records of node \($0.node) may be missing: \($0.reason)." } + regionSentences
    }

    mutating func add(interruption sentence: String) {
        if interruptions?.contains(sentence) != true { interruptions = (interruptions ?? []) + [sentence] }
    }

    mutating func add(typoHints hints: [String]) {
        notes += hints
        typoHints = hints.isEmpty ? nil : hints
    }

    /// Refuses an action that does not exist, since its empty result would read as "it never happened".
    func requireKnownActions() throws(CommandFailure) {
        if let typoHints { throw CommandFailure(typoHints.joined(separator: " ")) }
    }

    /// Adds what a search has left out.
    mutating func add(_ search: ClusterSearch, for viewer: Viewer) {
        for (node, reason) in search.failures.sorted(by: <) { add(failure: reason, of: node, for: viewer) }
        for (node, note) in search.gapMessages.sorted(by: <) { add(note: note, on: node, for: viewer) }
        for node in search.damagedNodes.sorted() { add(damageOn: node) }
    }

    /// Adds the gaps in the query's period. A query without a period gets a note that says how far it has looked.
    mutating func add(_ reach: TrailReach, for query: AuditQuery) {
        missing += reach.gaps(in: query).map { Missing(node: $0.node, reason: $0.reason, isPermanent: true) }
        if let time = reach.limit(of: query) {
            notes.append(
                "The audit trail reaches back to \(UTCTime(millisecondsSince1970: time).text); earlier calls may be missing."
            )
        }
    }

    /// Adds the other regions that matter to the question. A question without a period asks for what this region has,
    /// so it gets them as notes, unless it names items or keys that one of them has served.
    mutating func addRegions(for question: RegionGapQuery, of client: AuditClient, for viewer: Viewer) async throws {
        var question = question
        question.viewerAccount = viewer.onlyAccount?.description
        let gaps = try await client.regionGaps(for: question)
        checkedRegions = true
        let namesItems = question.names.map { $0 != ["*"] } ?? false
        let isIncomplete =
            question.hasPeriod || (namesItems || question.keys != nil) && gaps.contains(where: \.hasStoodIn)
        if isIncomplete { add(gaps) } else { notes += gaps.map(\.sentence) }
    }

    private mutating func add(_ gaps: [RegionGap]) {
        guard !gaps.isEmpty else { return }
        regions = gaps
        interruptions = (interruptions ?? []) + gaps.map(\.sentence)
    }

    /// Adds the times in a period in which the trail was off, or could not be written.
    mutating func addInterruptions(since: Int64, until: Int64, of client: AuditClient, for viewer: Viewer) async throws
    {
        var scanner = TrailScanner(client, for: viewer)
        let sentences = try await scanner.interruptions(since: Timestamp(millisecondsSince1970: since), until: until)
        interruptions = (interruptions ?? []) + sentences
    }

    /// A node's error text may reveal record counts of all accounts, so only viewers of the whole cluster get it.
    mutating func add(failure reason: String, of node: UInt64, for viewer: Viewer) {
        missing.append(
            Missing(node: node, reason: viewer.canSeeCluster ? reason : "it does not answer, or keeps no audit trail"))
    }

    mutating func add(note: String, on node: UInt64, for viewer: Viewer) {
        notes.append(viewer.canSeeCluster ? note : "Some records of node \(node) may be missing.")
    }

    mutating func add(damageOn node: UInt64) {
        let reason = "some are damaged, and no sound copy of them answers; 'conclave audit verify' tells more"
        if !missing.contains(where: { $0.node == node && $0.reason == reason }) {
            missing.append(Missing(node: node, reason: reason))
        }
    }
}

/// The position at which a paged admin query resumes. The API hides its content from the caller.
protocol TrailCursor: Codable {}

extension TrailCursor {
    var token: String { String(decoding: (try? JSONEncoder().encode(self)) ?? Data(), as: UTF8.self) }

    init(token: String) throws {
        guard let cursor = try? JSONDecoder().decode(Self.self, from: Data(token.utf8)) else {
            throw APIError.invalidNextToken
        }
        self = cursor
    }
}

extension TrailAdminQuery {
    package static var cost: CostClass { .scan }
    package static var requiresQuorum: Bool { true }
    var searchedKeys: [String] { [] }

    package func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        try await answer(for: viewer, from: try await AuditClient(inProcess: node, isLaterPage: nextToken != nil))
    }

    package func send(_ node: AdminClient) async throws -> Answer {
        try await answer(for: .operator, from: try await AuditClient(socket: node, command: Self.command))
    }
}
