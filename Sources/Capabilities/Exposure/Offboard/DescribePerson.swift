internal import API
internal import AccessRequests
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Identities
internal import Node
internal import Operator
internal import Processes
internal import SignIn
internal import State

/// Identifies a person by a verified name or the subject, and lists the access that they have. It searches sessions,
/// access requests and the sign-ins in the audit trail. Only the last page has the result.
///
/// Over the API it covers the caller's account, since the caller can end access only there.
struct DescribePerson: AdminQuery {
    struct Answer: Codable, PagedAnswer, Sendable {
        var access: PersonAccess?
        var nextToken: String?
    }

    private struct Cursor: Codable {
        var candidates: PersonCandidates
        var positions: TrailScanner.Positions?
    }

    static let name = "DescribePerson"
    static let cost = CostClass.scan
    static let requiresQuorum = true

    let person: String
    var nextToken: String?

    func send(_ node: AdminClient) throws -> Answer { try node.query(self) }

    func answer(for viewer: Viewer, on node: NodeContext) async throws -> Answer {
        guard (1...300).contains(person.utf8.count) else {
            throw OperatorError("name the person by their address, or by the provider's subject")
        }
        try await node.member.stateHandle.catchUpUnlessStalled()
        var cursor =
            try nextToken.map { try PageCursor.decode(Cursor.self, $0) } ?? Cursor(candidates: .init(for: person))
        let settings = try node.store.signInSettings()
        var query = AuditQuery()
        query.require(cursor.candidates.name, cursor.candidates.name.lowercased(), in: .callerName)
        query.require("SignIn", in: .action)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        if let account = viewer.account { query.require(account.description, in: .account) }
        var scanner = try await TrailScanner(on: node, for: viewer, isLaterPage: nextToken != nil)
        cursor.positions = try await scanner.scanPage(query, from: cursor.positions) {
            cursor.candidates.add(signIn: $0.record.fields, settings)
            return true
        }
        guard cursor.positions == nil else { return Answer(nextToken: PageCursor.encode(cursor)) }
        let services = try node.services()
        let isTrailComplete = !scanner.isOff && !scanner.gaps.hasMissingRecords
        return try await runBlocking { [candidates = cursor.candidates] in
            Answer(access: try access(candidates, in: viewer.account, isTrailComplete: isTrailComplete, services))
        }
    }

    /// - Parameter account: Nil for all accounts.
    private func access(
        _ recorded: PersonCandidates, in account: AccountID?, isTrailComplete: Bool, _ services: Services
    ) throws -> PersonAccess {
        let store = services.state.store
        var candidates = recorded
        let sessions = try store.signIns(at: services.now()) { account ?? $0.role.account == $0.role.account }
        let requests = try store.openAccessRequests(in: account)
        for session in sessions { candidates.add(session.person) }
        for request in try requests + store.endedAccessRequests(in: account) { candidates.add(request.requester) }
        let found = try candidates.choose()
        var access = PersonAccess(found ?? .init(grantee: person), otherRegions: try store.pairedClusters().map(\.name))
        let ownSessions = sessions.filter { $0.person.subject == found?.subject }
        access.sessions = ownSessions.count
        access.requests = requests.filter { $0.requester.subject == found?.subject }.map {
            .init(account: $0.account.description, id: $0.id, right: $0.right.rawValue, pattern: $0.pattern)
        }
        access.teams = ownSessions.isEmpty ? nil : Set(ownSessions.flatMap(\.person.groups)).sorted()
        for id in try account.map({ [$0] }) ?? store.accounts() {
            guard let identities = try services.identities.account(id)?.identities else { continue }
            access.addGrants(of: identities, in: id, otherNames: found?.otherNames ?? [])
        }
        guard found != nil || !access.grants.isEmpty || access.remaining.contains(where: { $0.kind == "person" }) else {
            let similar = Spelling.nearest(to: person, among: Set(sessions.map(\.person.name)).sorted()).prefix(5)
            throw OperatorError(
                "nobody called '\(person)' has a session, a grant, a request or a recorded sign-in"
                    + (account == nil ? "" : " in your account")
                    + (isTrailComplete ? "" : ", but the audit trail is off or incomplete")
                    + (similar.isEmpty ? "; try their subject" : "; did you mean \(similar.joined(separator: " or "))?")
            )
        }
        return access
    }
}

/// Encodes the position of a paged query. The API encrypts it.
enum PageCursor {
    static func encode(_ cursor: some Encodable) -> String { String(decoding: JSONText.bytes(cursor), as: UTF8.self) }

    static func decode<Cursor: Decodable>(_ type: Cursor.Type, _ token: String) throws -> Cursor {
        guard let cursor = try? JSONText.value(type, from: SecretBytes(utf8: token)) else {
            throw APIError.invalidNextToken
        }
        return cursor
    }
}
