internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import JSON
internal import SignIn
internal import State

/// Each person's latest sign-in, according to the audit trail. It tells the teams of a person whose session has expired.
struct RecordedSignIns: Sendable {
    struct SignIn: Sendable {
        let identity: SignInIdentity
        let teams: [String]
        let at: Timestamp
    }

    /// Whose sessions an administrator has ended.
    private struct End: Hashable {
        /// A subject, or any name in lower case.
        let name: String
        /// Nil for an operator's command, which covers all accounts.
        let account: String?
    }

    private static let endAction = "EndSignInSessions"
    /// The longest that a session lasts.
    private static let sessionMilliseconds: Int64 = 86_400_000

    private var bySubject: [String: SignIn] = [:]
    private var ends: [End: Timestamp] = [:]
    /// The period whose records were read.
    var searched: ClosedRange<Timestamp>?

    /// Adds the sign-ins of the sessions that were open between `start` and now.
    mutating func update(
        since start: Timestamp, at now: Timestamp, _ settings: SignInSettings, from scanner: inout TrailScanner
    ) async throws {
        let start = min(start, now).adding(milliseconds: -Self.sessionMilliseconds)
        let known = searched.flatMap { $0.lowerBound <= start ? $0 : nil }
        var query = AuditQuery()
        query.require("SignIn", Self.endAction, in: .action)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        query.since = (known?.upperBound ?? start).millisecondsSince1970 - RequestActivity.clockMarginMilliseconds
        try await scanner.scanRemainingRecords(query) { add($0.record, settings) }
        searched = min(known?.lowerBound ?? start, now)...now
    }

    mutating func add(_ record: AuditRecord, _ settings: SignInSettings) {
        let (fields, time) = (record.fields, Timestamp(millisecondsSince1970: record.time))
        if fields[.action] == Self.endAction {
            for name in Self.names(endedBy: fields) {
                let end = End(name: name, account: fields[.accessKey] == nil ? nil : fields[.account])
                ends[end] = max(time, ends[end] ?? time)
            }
        } else if let identity = SignInIdentity(signIn: fields, settings),
            bySubject[identity.subject]?.at ?? time <= time
        {
            bySubject[identity.subject] = SignIn(identity: identity, teams: fields.teamsAtSignIn, at: time)
        }
    }

    private static func names(endedBy fields: AuditFields) -> [String] {
        func details(_ prefix: String) -> [String] {
            fields.values(.detail).filter { $0.hasPrefix(prefix) }.map { String($0.dropFirst(prefix.count)) }
        }
        let parameters = fields[.parameters].flatMap { try? JSONReader.read($0.utf8.span.bytes) }
        return details("subject=") + details("person=").map { $0.lowercased() }
            + [parameters?["subject"]?.text].compactMap { $0 }
    }

    func latest(of reader: LoginReader) -> SignIn? {
        if let signIn = reader.providerNames.last.flatMap({ bySubject[$0] }) { return signIn }
        return bySubject.values.filter { reader.isPerson(subject: $0.identity.subject, name: $0.identity.sessionName) }
            .max { $0.at < $1.at }
    }

    /// Whether an administrator has ended the person's sessions in the account since this sign-in, as offboarding does.
    func wasEnded(_ signIn: SignIn, in account: AccountID) -> Bool {
        let identity = signIn.identity
        let names = [identity.subject] + ([identity.sessionName] + identity.otherNames).map { $0.lowercased() }
        return names.contains { name in
            [nil, account.description].contains { ends[End(name: name, account: $0)].map { $0 >= signIn.at } == true }
        }
    }
}
