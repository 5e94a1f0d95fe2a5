internal import API
internal import AuditTrail
internal import ArgumentParser
internal import CommandLine
internal import FoundationEssentials
package import Operator

/// A look at the trails. The same code answers it inside a node, for a caller of the API, and inside a command that has the admin socket.
protocol TrailLook: Look {
    /// For the record of a command on the admin socket.
    static var command: String { get }
    var nextToken: String? { get }

    func answer(for viewer: Viewer, from client: AuditClient) async throws -> Answer
}

/// The trails, as one command reaches them.
package struct TrailReader {
    /// Nil over the API.
    private let client: AuditClient?
    private let lookout: Lookout
    private var told = Set<String>()
    private var isIncomplete = false

    package init(_ lookout: Lookout, command: String) async throws {
        self.lookout = lookout
        if case .node(let node) = lookout { client = try await AuditClient(socket: node, command: command) } else { client = nil }
    }

    func ask<Question: TrailLook>(_ question: Question) async throws -> Question.Answer {
        guard let client else { return try await lookout.ask(question) }
        return try await question.answer(for: .operator, from: client)
    }

    /// Says on standard error what a page lacks, unless an earlier page has lacked the same.
    mutating func tell(_ gaps: TrailGaps) {
        isIncomplete = isIncomplete || !gaps.missing.isEmpty
        let sentences = gaps.notes + gaps.missing.map { "Records of node \($0.node) may be missing: \($0.reason)." }
        for sentence in sentences where told.insert(sentence).inserted { FileHandles.say(sentence) }
    }

    /// - Throws: Exit status 2 if a node's records were left out.
    package func end() throws { if isIncomplete { throw AuditClient.incomplete } }

    /// Newest first.
    package mutating func newest(_ count: Int, of search: SearchAuditRecords) async throws -> [FoundRecord] {
        var (search, records) = (search, [FoundRecord]())
        search.order = .newest
        // A token is bound to the whole question, so the limit stays.
        search.limit = min(count, SearchAuditRecords.limitMax)
        repeat {
            let page = try await ask(search)
            tell(page.gaps)
            records += page.records
            search.nextToken = page.nextToken
        } while records.count < count && search.nextToken != nil
        return Array(records.prefix(count))
    }
}

/// What a page of an answer lacks.
package struct TrailGaps: Codable, Sendable {
    struct Missing: Codable, Sendable {
        let node: UInt64
        let reason: String
    }

    /// Nodes whose records are left out, though they exist.
    private(set) var missing: [Missing] = []
    /// Whole sentences.
    var notes: [String] = []

    /// A node's own words may count the records of all accounts, so only who sees the cluster gets them.
    mutating func add(failure reason: String, of node: UInt64, for viewer: Viewer) {
        missing.append(Missing(node: node, reason: viewer.seesCluster ? reason : "it does not answer, or keeps no audit trail"))
    }

    mutating func add(note: String, on node: UInt64, for viewer: Viewer) {
        notes.append(viewer.seesCluster ? note : "Some records of node \(node) may be missing.")
    }

    mutating func add(damageOn node: UInt64) {
        let reason = "some are damaged, and no sound copy of them answers; 'conclave audit verify' tells more"
        if !missing.contains(where: { $0.node == node && $0.reason == reason }) { missing.append(Missing(node: node, reason: reason)) }
    }
}

/// Where a paged look goes on. The API hides it from the caller.
protocol TrailCursor: Codable {}

extension TrailCursor {
    var token: String { String(decoding: (try? JSONEncoder().encode(self)) ?? Data(), as: UTF8.self) }

    init(token: String) throws {
        guard let cursor = try? JSONDecoder().decode(Self.self, from: Data(token.utf8)) else { throw APIError.invalidNextToken }
        self = cursor
    }
}

extension TrailLook {
    package static var cost: CostClass { .scan }
    package static var needsMajority: Bool { true }

    package func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        try await answer(for: viewer, from: try await AuditClient(inside: node, isContinued: nextToken != nil))
    }

    package func ask(_ node: AdminClient) async throws -> Answer {
        try await answer(for: .operator, from: try await AuditClient(socket: node, command: Self.command))
    }
}
