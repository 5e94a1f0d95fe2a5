internal import API
internal import AccessRequests
internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Crypto
internal import Encodings
internal import IAM
internal import Identities
internal import NIOCore
internal import Node
internal import Operator
internal import Processes
internal import Rotation
internal import SignIn
internal import State

/// Identifies a person by a verified name or the subject, and lists the access that they have. It searches sessions,
/// access requests and the sign-ins in the audit trail: first for the name, and then for other people with one of the
/// person's addresses. Only the last page has the result.
///
/// Over the API it covers the caller's account, since the caller can end access only there.
struct DescribePerson: AdminQuery {
    struct Answer: Codable, PagedAnswer, Sendable {
        var access: PersonAccess?
        var nextToken: String?
    }

    private struct Cursor: Codable {
        var candidates: PersonCandidates
        /// The result of the first search, once the second has begun.
        var found: PersonCandidates.Candidate?
        var sharedAddresses: Set<String> = []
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
            throw CommandFailure("name the person by their address, or by the provider's subject")
        }
        try await node.member.stateHandle.catchUpUnlessStalled()
        var cursor =
            try nextToken.map { try PageCursor.decode(Cursor.self, $0) } ?? Cursor(candidates: .init(for: person))
        let services = try node.services()
        let (store, account) = (node.store, viewer.account)
        let settings = try store.signIn.settings()
        let (sessions, requests, endedRequests) = try await runBlocking {
            (
                try store.signIn.sessions(at: services.now()) { account ?? $0.role.account == $0.role.account },
                try store.accessRequests.open(in: account), try store.accessRequests.ended(in: account)
            )
        }
        var scanner = try await TrailScanner(on: node, for: viewer, isLaterPage: nextToken != nil)
        let gapEnd = await scanner.reach().gapsEnd
        // An offboarding that another region has not confirmed is repeated, also if it has left nothing of the person.
        let past =
            try gapEnd == nil && store.pairedClusters().isEmpty
            ? PastAccess() : await PastAccess(in: account, from: &scanner)
        let storedIdentities =
            sessions.map { SignInIdentity($0.person) } + (requests + endedRequests).map { SignInIdentity($0.requester) }
            + past.snapshots.flatMap(\.content.identities)
        if cursor.found == nil {
            let name = cursor.candidates.name
            let query = Self.signIns(by: [name, name.lowercased()], in: account)
            cursor.positions = try await scanner.scanPage(query, from: cursor.positions) {
                if let identity = SignInIdentity(signIn: $0.record.fields, settings) { cursor.candidates.add(identity) }
                return true
            }
            guard cursor.positions == nil else { return Answer(nextToken: PageCursor.encode(cursor)) }
            for identity in storedIdentities { cursor.candidates.add(identity) }
            cursor.found = try cursor.candidates.choose()
            // Keeps the page token small.
            cursor.candidates = PersonCandidates(for: person)
        }
        if let found = cursor.found, !found.addresses.isEmpty {
            let query = Self.signIns(by: found.addresses.sorted(), in: account)
            cursor.positions = try await scanner.scanPage(query, from: cursor.positions) {
                if let address = SignInIdentity(signIn: $0.record.fields, settings).flatMap(found.addressShared) {
                    cursor.sharedAddresses.insert(address)
                }
                return true
            }
            guard cursor.positions == nil else { return Answer(nextToken: PageCursor.encode(cursor)) }
            cursor.sharedAddresses.formUnion(storedIdentities.compactMap(found.addressShared))
        }
        let isTrailComplete = !scanner.isOff && !scanner.gaps.hasMissingRecords
        var recordedTeams: Set<String> = []
        if gapEnd != nil, let found = cursor.found, !found.sessionNames.isEmpty {
            try await scanner.scanRemainingRecords(Self.signIns(by: found.sessionNames.sorted(), in: account)) {
                let fields = $0.record.fields
                guard SignInIdentity(signIn: fields, settings)?.subject == found.subject else { return }
                recordedTeams.formUnion(fields.teamsAtSignIn)
            }
        }
        var (access, snapshots) = try await runBlocking { [cursor, recordedTeams] in
            var access = try self.access(cursor, sessions: sessions, requests: requests, in: account, services)
            let earlier = past.snapshots.filter { [access] in $0.content.describes(access) }
            let earlierTeams = earlier.compactMap(\.content.teams)
            if !earlierTeams.isEmpty { access.teams = Set(earlierTeams.joined() + (access.teams ?? [])).sorted() }
            // Recorded sign-ins only add teams: they do not show that the person had no other team during the gap.
            if let teams = access.teams { access.teams = recordedTeams.union(teams).sorted() }
            let earlierGrants = Set(earlier.flatMap(\.content.grants))
            if cursor.found == nil, earlier.isEmpty, !access.hasPersonalGrants {
                let text = unknownPersonText(
                    among: sessions, in: account, isTrailComplete: isTrailComplete && gapEnd == nil)
                guard gapEnd != nil else { throw CommandFailure(text + Self.advice(repeatingIn: access.otherRegions)) }
                access.warning = text
            }
            if let gapEnd {
                let removed = Dictionary(grouping: past.revokedGrants.union(earlierGrants), by: \.account)
                access.possible = try (account.map { [$0] } ?? store.accounts()).compactMap { [access] id in
                    guard let identities = try services.identities.account(id)?.identities else { return nil }
                    return try PossibleAccess(
                        of: access, in: id, identities, removed: removed[id.description] ?? [], until: gapEnd)
                }
            }
            let sessionAccounts = sessions.filter { $0.person.subject == cursor.found?.subject }.map {
                $0.role.account.description
            }
            return (
                access,
                Self.snapshots(
                    of: access, grants: earlierGrants.union(access.grants), in: sessionAccounts + earlier.map(\.account)
                )
            )
        }
        if !isTrailComplete || gapEnd != nil || !access.otherRegions.isEmpty {
            let covered = try await runBlocking { [access] in
                try Self.personalLogins(coveredBy: access.grants, services)
            }
            let arns = await viewer.describableARNs(among: covered).sorted()
            if !arns.isEmpty { access.assumedLogins = .init(arns: arns, until: services.now().millisecondsSince1970) }
        }
        if let trail = node.trail, trail.recording.isRecordingCalls {
            for fields in snapshots { _ = try await trail.recordEvent(fields).get() }
        }
        return Answer(access: access)
    }

    /// Leaves out an administrator's grant, which covers everybody's login.
    private static func personalLogins(coveredBy grants: [PersonAccess.Grant], _ services: Services) throws -> [String]
    {
        let list = services.state.component(PersonalLoginGuard.self).list
        var arns: [String] = []
        for (account, grants) in Dictionary(grouping: grants, by: \.account) {
            let patterns = grants.compactMap { $0.pattern.flatMap { try? SecretPattern($0) } }
            let logins = try AccountID(account).map(list.logins) ?? []
            arns += logins.filter { login in patterns.contains { $0.matches(login.name) } }.map(\.arn)
        }
        return arns
    }

    /// Returns one audit record for each of the accounts, and for each account of a grant.
    private static func snapshots(of person: PersonAccess, grants: Set<PersonAccess.Grant>, in accounts: [String])
        -> [AuditFields]
    {
        let grantsByAccount = Dictionary(grouping: grants, by: \.account)
        return Set(accounts).union(grantsByAccount.keys).sorted().map { account in
            PastAccess.Snapshot(
                subject: person.names.subject, sessionNames: person.names.sessionNames, addresses: person.addresses,
                teams: person.teams, grants: grantsByAccount[account] ?? []
            ).auditFields(in: account)
        }
    }

    /// Selects the successful sign-ins under any of the names.
    private static func signIns(by names: [String], in account: AccountID?) -> AuditQuery {
        var query = PersonNames(sessionNames: names).query
        query.require("SignIn", in: .action)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        if let account { query.require(account.description, in: .account) }
        return query
    }

    /// - Parameter account: Nil for all accounts.
    private func access(
        _ cursor: Cursor, sessions: [SignInSession], requests: [AccessRequestRecord], in account: AccountID?,
        _ services: Services
    ) throws -> PersonAccess {
        let store = services.state.store
        let found = cursor.found
        var access = PersonAccess(
            found ?? .init(grantee: person), sharedAddresses: cursor.sharedAddresses,
            otherRegions: try store.pairedClusters().map(\.name))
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
        if access.grants.contains(where: { $0.managedBy != nil }) { access.recordsRevocations = true }
        return access
    }

    /// After a failover, the person may have signed in only to the lost region.
    private static func advice(repeatingIn regions: [String]) -> String {
        guard !regions.isEmpty else { return "" }
        return ". Each region has its own sessions. Repeat this command in: \(regions.joined(separator: ", ")). "
            + OtherRegionAdvice.ifDown
    }

    private func unknownPersonText(among sessions: [SignInSession], in account: AccountID?, isTrailComplete: Bool)
        -> String
    {
        let similar = Spelling.nearest(to: person, among: Set(sessions.map(\.person.name)).sorted()).prefix(5)
        return "nobody called '\(person)' has a session, a grant, a request or a recorded sign-in"
            + (account == nil ? "" : " in your account")
            + (isTrailComplete ? "" : ", but the audit trail is off or incomplete")
            + (similar.isEmpty ? "; try their subject" : "; did you mean \(similar.joined(separator: " or "))?")
    }
}

extension AuditFields {
    /// The teams in the record of a sign-in. Records from before release 0.12.0 have none.
    var teamsAtSignIn: [String] {
        let prefix = "teams="
        guard let detail = values(.detail).first(where: { $0.hasPrefix(prefix) }) else { return [] }
        return (try? JSONText.value([String].self, from: SecretBytes(utf8: String(detail.dropFirst(prefix.count)))))
            ?? []
    }
}

extension PersonAccess {
    /// Whether a grant names the person, as its grantee or as an approver.
    fileprivate var hasPersonalGrants: Bool {
        !grants.isEmpty || approverOf != nil || remaining.contains { $0.kind == "person" }
    }
}

/// Encodes the position of a paged query. The API encrypts it.
package enum PageCursor {
    package static func encode(_ cursor: some Encodable) -> String {
        String(decoding: JSONText.bytes(cursor), as: UTF8.self)
    }

    package static func decode<Cursor: Decodable>(_ type: Cursor.Type, _ token: String) throws -> Cursor {
        guard let cursor = try? JSONText.value(type, from: SecretBytes(utf8: token)) else {
            throw APIError.invalidNextToken
        }
        return cursor
    }
}
