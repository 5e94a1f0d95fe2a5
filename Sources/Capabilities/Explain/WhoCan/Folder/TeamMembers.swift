internal import Audit
internal import CommandLine
internal import Crypto
internal import JSON
internal import SignIn

/// Works out who was last seen in which team. The provider names a person's teams only at sign-in.
struct TeamMembers {
    struct Member: Encodable {
        let person: String
        /// The provider's `sub` claim.
        let subject: String
        let lastSignIn: String
    }

    private struct Sighting {
        let member: Member
        /// Nil if a node before release 0.12.0 handled the sign-in.
        let teams: [String]?
    }

    /// What precedes the subject in the records of the current provider: `ISSUER:CLIENT:`.
    private let callerIDPrefix: String
    /// The last sign-in of each subject.
    private var lastSignIns: [String: Sighting] = [:]
    /// A session keeps the teams of its own sign-in, even if a later one has others.
    private var sessions: [Sighting] = []

    init(callerIDPrefix: String) { self.callerIDPrefix = callerIDPrefix }

    /// - Parameter record: A `SignIn` record. These must come oldest first.
    mutating func add(_ record: FoundRecord) {
        guard let event = record.event, let identity = event["userIdentity"], let name = identity["userName"]?.text
        else { return }
        let details = event["additionalEventData"]
        let teams = details?["teams"]?.text.flatMap { try? JSONText.value([String].self, from: SecretBytes(utf8: $0)) }
        let callerID = identity["principalId"]?.text ?? name
        let subject = String(callerID.trimmingPrefix(callerIDPrefix))
        lastSignIns[subject] = Sighting(
            member: Member(person: name, subject: subject, lastSignIn: record.time), teams: teams)
    }

    mutating func add(_ session: SignInSessionSummary) {
        let member = Member(person: session.person, subject: session.subject, lastSignIn: session.startedAt)
        sessions.append(Sighting(member: member, teams: session.teams))
    }

    /// Returns the members of each of the teams, sorted by name.
    func members(of teams: Set<String>) -> [String: [Member]] {
        var members = Dictionary(uniqueKeysWithValues: teams.map { ($0, [String: Member]()) })
        for sighting in (lastSignIns.values + sessions).sorted(by: { $0.member.lastSignIn < $1.member.lastSignIn }) {
            for team in sighting.teams ?? [] { members[team]?[sighting.member.subject] = sighting.member }
        }
        return members.mapValues { $0.values.sorted { ($0.person, $0.subject) < ($1.person, $1.subject) } }
    }

    /// The people whose teams neither their last record nor a session tells.
    var withUnknownTeams: [Member] {
        let known = Set(sessions.map(\.member.subject))
        return lastSignIns.values.filter { $0.teams == nil && !known.contains($0.member.subject) }.map(\.member)
            .sorted { ($0.person, $0.subject) < ($1.person, $1.subject) }
    }
}

extension FoundRecord {
    var event: JSONValue? { try? JSONReader.read(cloudTrailEvent.utf8.span.bytes) }
}
