internal import API
internal import AuditRecords
internal import JSON
internal import Operator
internal import State

extension Service {
    static let endSignInSessions = Service(
        name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [EndSignInSessions.self],
        writeMode: .afterBarrier, answersWritesEarly: true,
        recordedParameters: RecordedParameters("Person Subject"), secretMembers: [],
        requiredComponents: [AdminQueryContext.self]
    ).servingFailover()
}

/// Ends a person's sessions in the roles of the caller's account, and all sessions derived from them, here and in the
/// regions that share the account. Only an operator can do this across accounts.
enum EndSignInSessions: Operation {
    static let name = "EndSignInSessions"
    static let cost = CostClass.revocation

    struct Input: InputStructure {
        /// The `sub` claim. Unlike a name or an email address, it identifies exactly one person.
        let subject: String?
        /// Any name that the provider sent.
        let person: String?

        var selection: RevocationQuery.Person { .init(subject: subject, name: person) }

        init(reading members: inout Members) {
            subject = members.optional("Subject", StringShape(1...255))
            person = members.optional("Person", StringShape(1...255))
        }
    }

    private struct Matches: Sendable {
        let found: SessionMatches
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
            let names = matches.found.people.values.map(\.name).sorted()
            for name in names { call.state.audit?.add { $0.add(.detail, "person=\(name)") } }
            // Only people who were found are proposed, so an unknown name adds no row to the state.
            return try endSessions(Array(matches.found.people.keys)[...], call).flatMap {
                matches.otherRegions.isEmpty
                    ? .now(RegionConfirmation())
                    : RevocationQuery(endedPerson: input.selection).answer(
                        for: call, target: input.person, isFound: !names.isEmpty)
            }.map { confirmation in
                ClosureOutput { json in
                    json.member("EndedSessions", Int64(matches.found.sessionCount))
                    if !matches.otherRegions.isEmpty { confirmation.write(to: &json) }
                    guard input.person != nil else { return }
                    json.array("People", names) { $0.string($1) }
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
        var matches = Matches(
            found: try SessionMatches.byAccount(of: input.selection, in: [account], at: now, store)[account] ?? .init(),
            otherRegions: try store.pairedClusters().map(\.name))
        if let name = input.person, matches.found.people.isEmpty {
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
