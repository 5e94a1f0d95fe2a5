internal import LMDB
internal import State

/// Applies ``SignInCommand`` to the state.
extension Transition {
    /// Exceeding this limit ends the person's session that would expire first.
    static let signInsPerPersonMax = 32

    mutating func configureSignIn(_ stored: StoredSignInSettings?, in txn: inout WriteTransaction) throws {
        if let previousSettings = try store.get(StoredSignInSettings.key, in: txn),
            stored?.settings.isSameClient(as: previousSettings.settings) != true
        {
            try deleteSessions(try signIns(in: txn) { _ in true }, in: &txn)
        }
        guard let stored else { return try delete(StoredSignInSettings.key, in: &txn) }
        try put(stored, in: &txn)
    }

    mutating func createPendingSignIn(_ session: SignInSession, in txn: inout WriteTransaction) throws {
        let person = session.person
        let id = session.id
        guard let settings = try store.get(StoredSignInSettings.key, in: txn)?.settings, person.matches(settings),
            try !store.signIn.wasEnded(person, for: session.role.account, at: mutation.level, in: txn)
        else { throw StoreFailure.accessChanged }
        if let existingSession = try store.get(SignInSession.key(id), in: txn) {
            guard existingSession.binding == nil, existingSession.role == session.role else {
                throw StoreFailure.accessChanged
            }
            return
        }
        let existingSessions = try signIns(prefix: person.subjectDigest, in: txn) { _ in true }.sorted {
            $0.endsAt < $1.endsAt
        }
        try deleteSessions(existingSessions.dropLast(Self.signInsPerPersonMax - 1), in: &txn)
        try put(session, at: SignInSession.key(session.id), in: &txn)
    }

    mutating func redeemSignInCode(_ id: [UInt8], role: String, binding: String, in txn: inout WriteTransaction) throws
    {
        guard var session = try store.get(SignInSession.key(id), in: txn), session.binding == nil,
            session.role.id == role, mutation.at < session.endsAt,
            let settings = try store.get(StoredSignInSettings.key, in: txn)?.settings
        else { throw StoreFailure.accessChanged }
        session.binding = binding
        session.startedAt = mutation.at
        session.endsAt = mutation.at.adding(milliseconds: Int64(settings.sessionSeconds) * 1_000)
        try put(session, at: SignInSession.key(session.id), in: &txn)
    }

    mutating func endSignIn(_ id: [UInt8], in txn: inout WriteTransaction) throws {
        guard let session = try store.get(SignInSession.key(id), in: txn) else { return }
        try deleteSessions([Summary(session)], in: &txn)
    }

    mutating func endSignIns(of name: String, in txn: inout WriteTransaction) throws {
        // Match by subject, since a person's email address may have changed between two sign-ins.
        let matchesUnverifiedNames = mutation.level >= .v0_10
        let subjectDigests = Set(
            try signIns(in: txn) { matchesUnverifiedNames ? $0.person.hasName(name) : $0.person.hasVerifiedName(name) }
                .map(
                    \.subjectDigest))
        try deleteSessions(try signIns(in: txn) { subjectDigests.contains($0.person.subjectDigest) }, in: &txn)
        // Records the time, so that a person who is on the role selection page right now cannot start a session either.
        try put(SessionEnd(time: mutation.at), at: SessionEnd.key(name: name), in: &txn)
    }

    /// - Parameter subjectDigest: The person's ``Person/subjectDigest``.
    mutating func endSignInsInAccount(of subjectDigest: [UInt8], in txn: inout WriteTransaction) throws {
        let account = mutation.account
        try deleteSessions(try signIns(prefix: subjectDigest, in: txn) { $0.role.account == account }, in: &txn)
        // Without this row, resubmitting the role selection form would start a new session without going through the
        // provider.
        try put(SessionEnd(time: mutation.at), at: SessionEnd.key(subjectDigest: subjectDigest, in: account), in: &txn)
    }

    mutating func endAllSignIns(in txn: inout WriteTransaction) throws {
        try deleteSessions(try signIns(in: txn) { _ in true }, in: &txn)
        // Without this row, a role selection form from before would still start a session.
        try put(SessionEnd(time: mutation.at), at: SessionEnd.keyOfAllSessions, in: &txn)
    }

    mutating func revokeConsoleSession(_ key: [UInt8], until time: Timestamp, in txn: inout WriteTransaction) throws {
        try put(SessionEnd(time: time), at: RowKey(stored: key), in: &txn)
        try advanceAccountRevision(in: &txn)
    }

    /// Removes expired rows. No account revision is incremented, because an expired session's credentials have expired
    /// too.
    mutating func sweepSignIns(_ keys: [[UInt8]], in txn: inout WriteTransaction) throws {
        for key in keys {
            guard let expiry = try store.signIn.expiry(ofRow: key, in: txn), expiry <= mutation.at else { continue }
            try delete(tables[.signIn], key: key.span.bytes, in: &txn)
        }
    }

    /// A session without its claims, which may be large.
    private struct Summary {
        let id: [UInt8]
        let subjectDigest: [UInt8]
        let account: AccountID
        let endsAt: Timestamp

        init(_ session: SignInSession) {
            id = session.id
            subjectDigest = session.person.subjectDigest
            account = session.role.account
            endsAt = session.endsAt
        }
    }

    private func signIns(
        prefix: [UInt8] = [], in txn: borrowing WriteTransaction, where isIncluded: (SignInSession) -> Bool
    ) throws -> [Summary] {
        var summaries: [Summary] = []
        try store.scan(SignInSession.key(prefix), in: txn) { _, session in
            if isIncluded(session) { summaries.append(Summary(session)) }
            return .continue
        }
        return summaries
    }

    /// Deletes the sessions and increments their accounts' revisions, which invalidates cached permissions and rejects
    /// in-flight writes.
    private mutating func deleteSessions(_ sessions: [Summary], in txn: inout WriteTransaction) throws {
        for session in sessions { try delete(SignInSession.key(session.id), in: &txn) }
        for account in Set(sessions.map(\.account)).sorted(by: { $0.rawValue < $1.rawValue }) {
            try advanceAccountRevision(account, in: &txn)
        }
    }
}
