internal import API
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import LMDB
internal import NIOCore
internal import Node
package import Operator
package import State

/// The people whom a request to end sessions selects in one account.
struct SessionMatches: Sendable {
    /// Keyed by ``Person/subjectDigest``. Includes people who have chosen a role but not yet redeemed the code.
    private(set) var people: [[UInt8]: Person] = [:]
    private(set) var sessionCount = 0

    /// Returns the matches of each account that has any.
    static func byAccount(
        of selection: RevocationQuery.Person, in accounts: Set<AccountID>, at now: Timestamp, _ store: StateStore
    ) throws -> [AccountID: SessionMatches] {
        var matches: [AccountID: SessionMatches] = [:]
        try store.environment.read { txn in
            let prefix = SignInSession.key(selection.subject.map(Person.subjectDigest(ofSubject:)) ?? [])
            try store.scan(prefix, in: txn) { _, session in
                let (account, person) = (session.role.account, session.person)
                if accounts.contains(account), now < session.endsAt, selection.name.map(person.hasName) ?? true {
                    matches[account, default: SessionMatches()].people[person.subjectDigest] = person
                }
                return .continue
            }
        }
        for (account, found) in matches {
            for prefix in found.people.keys {
                matches[account]?.sessionCount += try store.signIn.sessions(at: now, prefix: prefix) {
                    $0.role.account == account
                }.count
            }
        }
        return matches
    }
}

extension NodeContext {
    /// Ends a person's sessions at the request of a region that shares the accounts, and returns their number.
    package func endSessions(of selection: RevocationQuery.Person, in accounts: Set<AccountID>, for region: String)
        async throws -> Int
    {
        let matches = try SessionMatches.byAccount(of: selection, in: accounts, at: services().now(), store)
        for (account, found) in matches {
            for (subjectDigest, person) in found.people {
                let command = Command(SignInCommand.endInAccount(subjectDigest))
                let outcome = try await member.stateHandle.proposeAndWait(command, in: account)
                guard outcome == .done else { throw CommandFailure("the cluster refused the change (\(outcome))") }
                guard let trail, trail.recording.isRecordingCalls else { continue }
                var fields = AuditFields(
                    .act, operation: EndSignInSessions.name,
                    ["person": person.name, "subject": person.subject, "region": region])
                fields.add(.account, account.description)
                _ = try await trail.recordEvent(fields.with(.ok)).get()
            }
        }
        return matches.values.map(\.sessionCount).reduce(0, +)
    }
}
