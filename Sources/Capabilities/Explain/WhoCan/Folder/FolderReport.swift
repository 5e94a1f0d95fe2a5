internal import AWSClient
internal import Audit
internal import CommandLine
internal import Encodings
internal import HTTPClient
internal import Operator
internal import SignIn
internal import Telemetry

/// What `conclave access who-can` tells about a folder: its readers now, the people in their teams, and the changes of
/// a period.
struct FolderReport: Encodable {
    struct Reader: Encodable {
        let reader: FolderAccess.Reader
        /// Sorted ARNs.
        let resources: [String]

        private enum CodingKeys: CodingKey { case resources }

        func encode(to encoder: any Encoder) throws {
            try reader.encode(to: encoder)
            var container = encoder.container(keyedBy: CodingKeys.self)
            try container.encode(resources, forKey: .resources)
        }
    }

    struct Team: Encodable {
        let team: String
        let people: [TeamMembers.Member]
    }

    let since: String
    let until: String?
    /// The ARNs of the secrets and parameters.
    private(set) var resources: [String] = []
    private(set) var readers: [Reader] = []
    private(set) var teams: [Team] = []
    private(set) var peopleWithUnknownTeams: [TeamMembers.Member] = []
    private(set) var changes: [AccessChange] = []
    private(set) var notes: [String] = []
    private(set) var isComplete = true
    /// Why the report may be incomplete, as sentences.
    private(set) var incompleteReasons: [String] = []

    private enum CodingKeys: CodingKey {
        case since, until, resources, readers, teams, peopleWithUnknownTeams, changes, notes, isComplete
    }

    /// Prints why the report is incomplete, if it is, to standard error.
    init(of patterns: [String], since: String, until: String?, _ transport: QueryTransport) async throws {
        let now = WallClock.milliseconds
        func absolute(_ time: String) throws -> String {
            UTCTime(millisecondsSince1970: max(0, try Moment(time).millisecondsSince1970(now: now))).text
        }
        self.since = try absolute(since)
        self.until = try until.map(absolute)
        let callerIDPrefix = try await addReaders(of: patterns, transport)
        do {
            var trail = try await TrailReader(transport, command: "who-can")
            let accounts = Set(resources.compactMap { ARN($0)?.account })
            let subject = SearchAuditRecords.Subject(names: patterns, accounts: accounts)
            var found = AccessChanges(
                to: patterns.map(ValueSelection.init), in: accounts, readers: readers.map(\.reader.principal))
            try await trail.forEachRecord(
                of: AccessChanges.actions, since: self.since, until: self.until, about: subject
            ) {
                found.add($0)
            }
            changes = found.all
            if let callerIDPrefix {
                // The sign-ins reach up to now, and a read after the period is no gap in it.
                let subject = SearchAuditRecords.Subject(names: [], accounts: accounts)
                try await addPeople(TeamMembers(callerIDPrefix: callerIDPrefix), about: subject, &trail, transport)
            }
            if trail.isIncomplete {
                isComplete = false
                incompleteReasons += trail.reportedSentences
            }
        } catch let failure as ClientFailure where failure.code == "AccessDeniedException" {
            reportMissing(
                "People and changes may be missing: they need conclave:SearchAuditRecords and "
                    + "conclave:ListSignInSessions.")
        }
    }

    private mutating func reportMissing(_ sentence: String) {
        isComplete = false
        incompleteReasons.append(sentence)
        FileHandles.printToStandardError(sentence)
    }

    /// - Returns: The pages' ``FolderAccess/callerIdPrefix``.
    private mutating func addReaders(of patterns: [String], _ transport: QueryTransport) async throws -> String? {
        var resourcesByReader: [FolderAccess.Reader: Set<String>] = [:]
        var missing: Set<String> = []
        var callerIDPrefix: String?
        for pattern in patterns {
            var query = ListSecretAccess(secret: pattern, folder: true)
            let earlierCount = resources.count
            repeat {
                let page = try await transport.send(query)
                guard let folder = page.folder else { throw CommandFailure("the node's answer lacks the folder") }
                resources += folder.resources
                for entry in folder.entries {
                    resourcesByReader[entry.reader, default: []].formUnion(entry.resources.map { folder.resources[$0] })
                }
                notes += page.notes
                missing.formUnion(folder.missing)
                callerIDPrefix = folder.callerIdPrefix ?? callerIDPrefix
                query.nextToken = page.nextToken
            } while query.nextToken != nil
            guard resources.count > earlierCount else {
                throw CommandFailure("there is no \(ValueSelection(pattern).noun) '\(pattern)' that you may describe")
            }
        }
        resources = Set(resources).sorted()
        notes = Set(notes).sorted()
        readers = resourcesByReader.map { reader, arns in
            let name = AnalyzedPrincipal.Name(kind: reader.type, text: reader.principal)
            let sorted = arns.sorted()
            return (
                key: (reader.account, name.sortKey, sorted.first ?? ""), row: Reader(reader: reader, resources: sorted)
            )
        }.sorted { $0.key < $1.key }.map(\.row)
        for sentence in missing.sorted() { reportMissing(sentence) }
        return callerIDPrefix
    }

    /// Reads the sign-ins up to now, also for a period that has ended, since the readers are those of now.
    private mutating func addPeople(
        _ members: TeamMembers, about subject: SearchAuditRecords.Subject, _ trail: inout TrailReader,
        _ transport: QueryTransport
    )
        async throws
    {
        let names = Set(readers.flatMap { $0.reader.type == .team ? [$0.reader.principal] : $0.reader.teams ?? [] })
        guard !names.isEmpty else { return }
        var members = members
        try await trail.forEachRecord(of: ["SignIn"], since: since, until: nil, about: subject) { members.add($0) }
        var query = ListSignInSessions()
        repeat {
            let page = try await transport.send(query)
            for session in page.sessions { members.add(session) }
            query.nextToken = page.nextToken
        } while query.nextToken != nil
        teams = members.members(of: names).map { Team(team: $0.key, people: $0.value) }.sorted { $0.team < $1.team }
        peopleWithUnknownTeams = members.withUnknownTeams
        if !peopleWithUnknownTeams.isEmpty {
            reportMissing("People may be missing from their teams: releases before 0.12.0 did not record teams.")
        }
    }
}
