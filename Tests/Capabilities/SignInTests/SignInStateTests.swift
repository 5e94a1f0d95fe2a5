import Testing

@testable import Access
@testable import Providers
@testable import SignIn
@testable import State
@testable import StateSupport

@Suite("Sign-in sessions in the state")
struct SignInStateTests {
    private let schema = Schema([ProvidersCapability.stateDescription, SignInState.description])
    private let settings = SignInSettings(issuer: "https://i.example", clientId: "c", publicUrl: "https://p.example")
    private let fixture: StoreFixture

    init() throws {
        fixture = try StoreFixture(schema: schema)
        #expect(try apply(.configure(StoredSignInSettings(settings: settings))) == .done)
    }

    private func apply(_ command: SignInCommand) throws -> Outcome { try fixture.apply(Command(command)) }

    private func offer(
        _ subject: String, email: String = "alice@example.org", in account: AccountID = StoreFixture.account
    ) throws -> SignInSession {
        let token: [String: Claims.Value] = [
            "sub": .single(subject), "email": .single(email), "email_verified": .single("true"),
        ]
        return SignInSession(
            person: try Person(token: token, settings: settings, at: fixture.now),
            role: SignInRole(account: account, id: "AROA", name: "r", arn: "arn:aws:iam::123456789012:role/r"),
            client: "console",
            address: nil, keyNumber: 1, binding: nil, startedAt: fixture.now,
            endsAt: fixture.now.adding(milliseconds: SignInService.codeLifetimeMilliseconds))
    }

    @discardableResult
    private func begin(_ subject: String, email: String = "alice@example.org") throws -> SignInSession {
        let session = try offer(subject, email: email)
        #expect(
            try apply(.createPendingSession(session)) == .done
                && apply(.redeemCode(session.id, role: "AROA", binding: "key")) == .done)
        return session
    }

    private func subjects() throws -> [String] {
        try fixture.store.signIn.sessions(at: fixture.now) { _ in true }.map(\.person.subject).sorted()
    }

    @Test("a code starts one session, only for the authorized role and before it expires")
    func codes() throws {
        let session = try offer("a")
        let late = try offer("b")
        #expect(
            try apply(.createPendingSession(session)) == .done && apply(.createPendingSession(session)) == .done
                && apply(.createPendingSession(late)) == .done)
        #expect(try subjects() == [])
        #expect(try apply(.redeemCode(session.id, role: "other", binding: "key")) == .failed(.accessChanged))
        #expect(try apply(.redeemCode(session.id, role: "AROA", binding: "key")) == .done)
        #expect(try apply(.redeemCode(session.id, role: "AROA", binding: "key")) == .failed(.accessChanged))
        #expect(try apply(.createPendingSession(session)) == .failed(.accessChanged))
        fixture.now = late.endsAt
        #expect(try apply(.redeemCode(late.id, role: "AROA", binding: "key")) == .failed(.accessChanged))
        #expect(try subjects() == ["a"])
    }

    @Test("signing out a person covers former email addresses and pending role choices")
    func ending() throws {
        try begin("a", email: "former@example.org")
        try begin("a")
        try begin("b", email: "bob@example.org")
        let choosing = try offer("a")
        #expect(try apply(.endPerson("Alice@example.org")) == .done)
        #expect(try apply(.createPendingSession(choosing)) == .failed(.accessChanged))
        #expect(try subjects() == ["b"])
        try begin("a")
        #expect(try subjects() == ["a", "b"])
    }

    @Test("an account can end a person's sessions and choices only for its own roles")
    func endingInAccount() throws {
        let other = try #require(AccountID("210987654321"))
        let own = try begin("a")
        let foreign = try offer("a", in: other)
        try begin("b")
        #expect(
            try apply(.createPendingSession(foreign)) == .done
                && apply(.redeemCode(foreign.id, role: "AROA", binding: "key")) == .done)
        let foreignChoice = try offer("a", in: other)
        #expect(try apply(.endInAccount(own.person.subjectDigest)) == .done)
        #expect(try subjects() == ["a", "b"] && fixture.store.get(SignInSession.key(own.id)) == nil)
        #expect(
            try apply(.createPendingSession(own)) == .failed(.accessChanged)
                && apply(.createPendingSession(foreignChoice)) == .done)
        try begin("a")
        #expect(try subjects() == ["a", "a", "b"])
    }

    @Test("one person has a limited number of sessions")
    func limit() throws {
        let first = try begin("a")
        for _ in 0..<Transition.signInsPerPersonMax { try begin("a") }
        #expect(
            try subjects().count == Transition.signInsPerPersonMax
                && fixture.store.get(SignInSession.key(first.id)) == nil)
    }

    @Test("changing the client ID ends all sessions, and other settings end none")
    func reconfiguring() throws {
        try begin("a")
        var stored = StoredSignInSettings(settings: settings)
        stored.settings.asksUserinfo = true
        #expect(try apply(.configure(stored)) == .done && subjects() == ["a"])
        let choosing = try offer("b")
        stored.settings.clientId = "other"
        #expect(try apply(.configure(stored)) == .done && subjects() == [])
        #expect(try apply(.createPendingSession(choosing)) == .failed(.accessChanged))
    }

    @Test("a sweep removes only what has expired")
    func sweeping() throws {
        let keys = [
            StoredSignInSettings.key.bytes, SignInSession.key(try begin("a").id).bytes,
            SessionEnd.key(name: "bob").bytes,
        ]
        #expect(
            try apply(.endPerson("bob")) == .done && apply(.removeExpiredRows(keys)) == .done
                && fixture.rowCount("signIn") == 3)
        fixture.now = fixture.now.adding(days: 1)
        #expect(
            try apply(.removeExpiredRows(keys)) == .done && fixture.rowCount("signIn") == 1
                && fixture.store.signIn.settings() == settings)
    }

    @Test("revoking a console session affects no other, and lasts until it would have expired")
    func revoking() throws {
        func caller(_ id: String, openedWith key: String) -> Principal {
            var session = Session(.root, name: Session.consoleSessionName, issuedAt: 0, expiresAt: 1)
            session.longTermKey = Session.LongTermKey(id: key, account: StoreFixture.account.description)
            return Principal(.session(session), in: StoreFixture.account.description, accessKeyID: id, partition: "aws")
        }
        let own = caller("1", openedWith: "a")
        let sibling = caller("2", openedWith: "a")
        let other = caller("3", openedWith: "b")
        let key = SessionEnd.key(consoleSession: own).bytes
        let store = fixture.store
        #expect(try apply(.revokeConsoleSession(key, until: fixture.now.adding(days: 1))) == .done)
        #expect(
            try [sibling, other].map { try store.signIn.revokedConsoleSessionCount(forAccessKeyOf: $0) } == [1, 0])
        fixture.now = fixture.now.adding(days: 1)
        #expect(try apply(.removeExpiredRows([key])) == .done)
        #expect(
            try [own, sibling, other].map { try store.signIn.isRevoked(consoleSession: $0) } == [true, false, false])
        fixture.now = fixture.now.adding(days: 1)
        #expect(try apply(.removeExpiredRows([key])) == .done && !store.signIn.isRevoked(consoleSession: own))
    }

    @Test("a restored state keeps the settings, but no sessions or sealed messages")
    func restoring() throws {
        try begin("a")
        let cipher = TicketCipher(store: fixture.store)
        let expiry = fixture.now.adding(days: 1)
        let sealed = try cipher.seal([1, 2], for: "code", until: expiry)
        #expect(cipher.open(sealed, for: "code", at: fixture.now) == [1, 2])
        #expect(
            cipher.open(sealed, for: "state", at: fixture.now) == nil
                && cipher.open(sealed, for: "code", at: expiry) == nil
        )
        try fixture.store.separateFromOriginal()
        #expect(try fixture.rowCount("signIn") == 1 && cipher.open(sealed, for: "code", at: fixture.now) == nil)
    }

    @Test("commands have a stable encoding")
    func format() throws {
        func bytes(_ command: SignInCommand) -> [UInt8] {
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            return bytes
        }
        #expect(
            bytes(.configure(nil)) == [34, 1, 0]
                && bytes(.redeemCode([7], role: "r", binding: "b")) == [34, 3, 1, 7, 1, 114, 1, 98])
        #expect(
            bytes(.endSession([7])) == [34, 4, 1, 7] && bytes(.endPerson("a")) == [34, 5, 1, 97]
                && bytes(.removeExpiredRows([[7]])) == [34, 6, 1, 1, 7])
        let revocation = SignInCommand.revokeConsoleSession([7], until: fixture.now)
        #expect(bytes(revocation).starts(with: [34, 7, 1, 7]) && bytes(.endInAccount([7])) == [34, 8, 1, 7])
        for command in [
            SignInCommand.configure(StoredSignInSettings(settings: settings, wrappedSecret: [9])),
            .createPendingSession(try offer("a")), revocation,
        ] {
            let mutation = Mutation.fixed(Command(command))
            let encoded = mutation.encode()
            #expect(try Mutation(decoding: encoded.span.bytes, schema: schema).command == mutation.command)
        }
    }
}
