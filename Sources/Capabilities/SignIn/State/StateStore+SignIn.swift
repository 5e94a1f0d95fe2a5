internal import Access
internal import ByteCodec
package import Crypto
internal import Encodings
internal import Keyring
internal import LMDB
package import State

extension StateStore {
    /// Nil while sign-in is not enabled.
    package func signInSettings() throws -> SignInSettings? { try storedSignInSettings()?.settings }

    /// Returns the settings and their client secret, which is nil for a public client. They are read together so that a
    /// secret is never sent to a different provider.
    package func signInClient() throws -> (settings: SignInSettings, secret: SecretBytes?)? {
        guard let stored = try storedSignInSettings() else { return nil }
        let secret = try stored.wrappedSecret.map {
            try keyring.unwrapCredential($0.span.bytes, accessKeyID: StoredSignInSettings.secretID, account: "")
        }
        return (stored.settings, secret)
    }

    /// Returns the sessions that are active at `now` and satisfy `isIncluded`, ordered by ID.
    package func signIns(
        at now: Timestamp, prefix: [UInt8] = [], after id: [UInt8]? = nil, limit: Int = .max,
        where isIncluded: (SignInSession) -> Bool
    ) throws -> [SignInSession] {
        let keys = try sessionKeys().keys
        var sessions: [SignInSession] = []
        try environment.read { txn in
            try forEachSignIn(prefix: prefix, after: id, in: txn) { session in
                if session.binding != nil, session.isValid(at: now, keys), isIncluded(session) {
                    sessions.append(session)
                }
                return sessions.count < limit ? .continue : .stop
            }
        }
        return sessions
    }

    /// Returns the names of signed-in people that are within a few typos of `name`; nil if there are none.
    func signInNames(similarNames name: String, in account: AccountID?, at now: Timestamp) throws -> [String]? {
        let people = try signIns(at: now) { account ?? $0.role.account == $0.role.account }.map(\.person)
        let names = Set(people.flatMap { [$0.name, $0.email].compactMap { $0 } + $0.otherNames })
        let similarNames = Spelling.nearest(to: name, among: names.sorted())
        return similarNames.isEmpty ? nil : Array(similarNames.prefix(5))
    }

    func storedSignInSettings() throws -> StoredSignInSettings? {
        try environment.read { txn in try storedSignInSettings(in: txn) }
    }

    func storedSignInSettings(in txn: borrowing some Transaction & ~Copyable) throws -> StoredSignInSettings? {
        try signInRow(SignInKey.settings, in: txn, StoredSignInSettings.init(from:))
    }

    func signIn(_ id: [UInt8]) throws -> SignInSession? { try environment.read { txn in try signIn(id, in: txn) } }

    func signIn(_ id: [UInt8], in txn: borrowing some Transaction & ~Copyable) throws -> SignInSession? {
        try signInRow(SignInKey.sessions + id, in: txn, SignInSession.init(from:))
    }

    /// Whether the operator or the account has ended the person's sessions since the provider authenticated them.
    func wasEnded(
        _ person: Person, for account: AccountID, at level: FeatureLevel, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        let names = person.verifiedNames + (level >= .v0_10 ? person.otherNames : [])
        for key in names.map(SignInKey.lastEnded(of:)) + [SignInKey.lastEnded(of: person.subjectDigest, in: account)] {
            if let time = try timestampRow(key, in: txn), time >= person.verifiedAt { return true }
        }
        return false
    }

    func isRevoked(consoleSession caller: Principal) throws -> Bool {
        try environment.read { txn in try timestampRow(SignInKey.revocation(of: caller), in: txn) != nil }
    }

    func revokedConsoleSessionCount(forAccessKeyOf caller: Principal) throws -> Int {
        let prefix = SignInKey.revocationPrefix(forAccessKeyOf: caller)
        var count = 0
        try environment.read { txn in
            try tables.signIn.raw.forEach(prefix: prefix.span.bytes, from: .edge, in: txn) { _, _ in
                count += 1
                return .continue
            }
        }
        return count
    }

    /// Returns the time after which a row can be removed; nil for the settings row and for a missing row.
    func expiry(ofSignInRow key: [UInt8], in txn: borrowing some Transaction & ~Copyable) throws -> Timestamp? {
        if key.starts(with: SignInKey.sessions) {
            return try signInRow(key, in: txn, SignInSession.init(from:))?.endsAt
        }
        return key == SignInKey.settings
            ? nil : try timestampRow(key, in: txn)?.adding(milliseconds: 2 * Person.validMilliseconds)
    }

    func forEachSignIn(
        prefix: [UInt8] = [], after id: [UInt8]? = nil, in txn: borrowing some Transaction & ~Copyable,
        _ visit: (SignInSession) -> Step
    ) throws {
        let table = tables.signIn
        let prefix = SignInKey.sessions + prefix
        try table.raw.forEach(
            prefix: prefix.span.bytes, from: id.map { .after(SignInKey.sessions + $0) } ?? .edge, in: txn
        ) { key, sealed in
            let row = try keyring.openRecord(sealed, table: table.name, key: key)
            return visit(try decode(table) { try ByteReader.decode(row.span.bytes, SignInSession.init(from:)) })
        }
    }

    private func timestampRow(_ key: [UInt8], in txn: borrowing some Transaction & ~Copyable) throws -> Timestamp? {
        try signInRow(key, in: txn) { reader throws(DecodingFailure) in try reader.timestamp() }
    }

    private func signInRow<Row>(
        _ key: [UInt8], in txn: borrowing some Transaction & ~Copyable,
        _ read: (inout ByteReader) throws(DecodingFailure) -> Row
    ) throws -> Row? {
        guard let row = try open(tables.signIn, key: key.span.bytes, in: txn) else { return nil }
        return try decode(tables.signIn) { try ByteReader.decode(row.span.bytes, read) }
    }
}

extension SignInSession {
    func isValid(at now: Timestamp, _ keys: SessionKeys) -> Bool { now < endsAt && keys.key(keyNumber, at: now) != nil }
}

extension SessionKeys {
    /// - Returns: Nil if the key is unknown, or was retired so long ago that no session signed with it can still be
    ///   valid.
    func key(_ number: UInt32, at now: Timestamp) -> Key? {
        let retiredKeys = retired.filter { now < $0.signedUntil.adding(milliseconds: Self.sessionSecondsMax * 1_000) }
            .map(
                \.key)
        return ([current, next].compactMap { $0 } + retiredKeys).first { $0.number == number }
    }
}
