internal import Access
package import Crypto
internal import Encodings
internal import Keyring
internal import LMDB
package import State

extension StateStore {
    package var signIn: SignInQueries { SignInQueries(store: self) }
}

/// Reads the settings and sessions of sign-in.
package struct SignInQueries: Sendable {
    let store: StateStore

    /// Nil while sign-in is not enabled.
    package func settings() throws -> SignInSettings? { try store.get(StoredSignInSettings.key)?.settings }

    /// Returns the settings and their client secret, which is nil for a public client. They are read together so that a
    /// secret is never sent to a different provider.
    package func client() throws -> (settings: SignInSettings, secret: SecretBytes?)? {
        guard let stored = try store.get(StoredSignInSettings.key) else { return nil }
        let secret = try stored.wrappedSecret.map {
            try store.keyring.unwrapCredential($0.span.bytes, accessKeyID: StoredSignInSettings.secretID, account: "")
        }
        return (stored.settings, secret)
    }

    /// Returns the sessions that are active at `now` and satisfy `isIncluded`, ordered by ID.
    package func sessions(
        at now: Timestamp, prefix: [UInt8] = [], after id: [UInt8]? = nil, limit: Int = .max,
        where isIncluded: (SignInSession) -> Bool
    ) throws -> [SignInSession] {
        let keys = try store.sessionKeys().keys
        var sessions: [SignInSession] = []
        let start: Start<[UInt8]> = id.map { .after(SignInSession.key($0).bytes) } ?? .edge
        try store.environment.read { txn in
            try store.scan(SignInSession.key(prefix), from: start, in: txn) { _, session in
                if session.binding != nil, session.isValid(at: now, keys), isIncluded(session) {
                    sessions.append(session)
                }
                return sessions.count < limit ? .continue : .stop
            }
        }
        return sessions
    }

    /// Returns the names of signed-in people that are within a few typos of `name`; nil if there are none.
    func names(similarTo name: String, in account: AccountID?, at now: Timestamp) throws -> [String]? {
        let people = try sessions(at: now) { account ?? $0.role.account == $0.role.account }.map(\.person)
        let names = Set(people.flatMap { [$0.name, $0.email].compactMap { $0 } + $0.otherNames })
        let similarNames = Spelling.nearest(to: name, among: names.sorted())
        return similarNames.isEmpty ? nil : Array(similarNames.prefix(5))
    }

    /// The API addresses of the cluster's members, which people's profiles list for failover.
    ///
    /// Empty if the public URL can move to another region, since the list would lead clients back to this one.
    func memberEndpoints() throws -> [String] {
        let members = try store.nodes().filter { $0.state == .active }.map { "https://\($0.apiAddress)" }
        guard try !store.failoverRegions().isEmpty,
            let url = try store.get(StoredSignInSettings.key)?.settings.publicUrl
        else { return members }
        return members.contains(url) || members.contains("\(url):443") ? members : []
    }

    /// Whether the operator, the account or a rejoin has ended the person's sessions since the provider authenticated them.
    func wasEnded(
        _ person: Person, for account: AccountID, at level: FeatureLevel, in txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        let names = person.verifiedNames + (level >= .v0_10 ? person.otherNames : [])
        let accountKey = SessionEnd.key(subjectDigest: person.subjectDigest, in: account)
        for key in names.map(SessionEnd.key(name:)) + [accountKey, SessionEnd.keyOfAllSessions] {
            if let end = try store.get(key, in: txn), end.time >= person.verifiedAt { return true }
        }
        return false
    }

    func isRevoked(consoleSession caller: Principal) throws -> Bool {
        try store.get(SessionEnd.key(consoleSession: caller)) != nil
    }

    func revokedConsoleSessionCount(forAccessKeyOf caller: Principal) throws -> Int {
        try store.environment.read { try store.count(SessionEnd.keyPrefix(accessKeyOf: caller), in: $0) }
    }

    /// Returns the time after which a row can be removed; nil for the settings row and for a missing row.
    func expiry(ofRow key: [UInt8], in txn: borrowing some Transaction & ~Copyable) throws -> Timestamp? {
        if key == StoredSignInSettings.key.bytes { return nil }
        if key.starts(with: SignInSession.prefix) {
            return try store.get(RowKey<SignInSession>(stored: key), in: txn)?.endsAt
        }
        let end: SessionEnd? = try store.get(RowKey(stored: key), in: txn)
        return end?.time.adding(milliseconds: 2 * Person.validMilliseconds)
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
            .map(\.key)
        return ([current, next].compactMap { $0 } + retiredKeys).first { $0.number == number }
    }
}
