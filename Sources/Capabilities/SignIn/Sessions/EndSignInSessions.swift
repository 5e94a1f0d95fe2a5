internal import API
internal import AuditRecords
internal import JSON
internal import LMDB
internal import State

extension Service {
    static let endSignInSessions = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [EndSignInSessions.self],
        writeMode: .afterBarrier, answersWritesEarly: true,
        recordedParameters: RecordedParameters("Person Subject"), secretMembers: [], requiredComponents: []
    ).servingFailover()
}

/// Ends a person's sessions in the roles of the caller's account, and all sessions derived from them. Only an operator
/// can do this across accounts.
enum EndSignInSessions: Operation {
    static let name = "EndSignInSessions"
    static let cost = CostClass.revocation

    struct Input: InputStructure {
        /// The `sub` claim. Unlike a name or an email address, it identifies exactly one person.
        let subject: String?
        /// Any name that the provider sent.
        let person: String?

        init(reading members: inout Members) {
            subject = members.optional("Subject", StringShape(1...255))
            person = members.optional("Person", StringShape(1...255))
        }
    }

    private struct Matches: Sendable {
        /// Session names, keyed by ``Person/subjectDigest``. Includes people who have chosen a role but not yet
        /// redeemed the code.
        var people: [[UInt8]: String] = [:]
        var sessionCount = 0
        var similarNames: [String]?
        var otherRegions: [String] = []
    }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        guard (input.subject == nil) != (input.person == nil) else {
            throw APIError(.validation, "Give either Subject or Person.")
        }
        return .any
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.readOffloaded { [account = call.account, now = call.now] in
            try findMatches(input, in: account, at: now, $0)
        }
        .flatMap {
            matches throws(APIError) in
            for name in matches.people.values.sorted() { call.state.audit?.add { $0.add(.detail, "person=\(name)") } }
            // Only people who were found are proposed, so an unknown name adds no row to the state.
            return try endSessions(Array(matches.people.keys)[...], call).map {
                ClosureOutput { json in
                    json.member("EndedSessions", Int64(matches.sessionCount))
                    guard input.person != nil else { return }
                    json.array("People", matches.people.values.sorted()) { $0.string($1) }
                    json.array("OtherRegions", matches.otherRegions) { $0.string($1) }
                    if let names = matches.similarNames { json.array("SimilarNames", names) { $0.string($1) } }
                }
            }
        }
    }

    private static func findMatches(_ input: Input, in account: AccountID, at now: Timestamp, _ store: StateStore)
        throws
        -> Matches
    {
        var matches = Matches(otherRegions: try store.pairedClusters().map(\.name))
        try store.environment.read { txn in
            let prefix = SignInSession.key(input.subject.map(Person.subjectDigest(ofSubject:)) ?? [])
            try store.scan(prefix, in: txn) { _, session in
                if session.role.account == account, now < session.endsAt,
                    input.person.map(session.person.hasName) ?? true
                {
                    matches.people[session.person.subjectDigest] = session.person.name
                }
                return .continue
            }
        }
        for prefix in matches.people.keys {
            matches.sessionCount += try store.signIn.sessions(at: now, prefix: prefix) { $0.role.account == account }
                .count
        }
        if let name = input.person, matches.people.isEmpty {
            matches.similarNames = try store.signIn.names(similarTo: name, in: account, at: now)
        }
        return matches
    }

    private static func endSessions(_ subjectDigests: ArraySlice<[UInt8]>, _ call: Call) throws(APIError) -> Reply<
        Void
    > {
        guard let subjectDigest = subjectDigests.first else { return .now(()) }
        return try call.state.propose(Command(SignInCommand.endInAccount(subjectDigest))).flatMap {
            outcome throws(APIError) in
            if case .failed(let failure) = outcome { throw APIError(failure) }
            // The first proposal was checked against the caller's permissions, and applying it has invalidated that
            // permit.
            var call = call
            call.state.permit = nil
            return try endSessions(subjectDigests.dropFirst(), call)
        }
    }
}
