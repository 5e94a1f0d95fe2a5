internal import AuditRecords
internal import ByteCodec
internal import Crypto
internal import LMDB
internal import State

/// Changes to the sign-in state. The mutation's account matters only where a case says so. A command that the current
/// state does not allow fails with `accessChanged`.
enum SignInCommand: Equatable, Sendable {
    /// Stores the settings; nil disables sign-in. Disabling it, or changing the issuer or the client, ends all
    /// sessions.
    case configure(StoredSignInSettings?)
    /// Stores a session whose code is not redeemed yet. The first role chosen in an attempt wins.
    case offer(SignInSession)
    /// Redeems a session's code, at most once. `role` is the unique ID of the role that the proposer authorized.
    case begin([UInt8], role: String, binding: String)
    case end([UInt8])
    /// Ends the sessions of everyone with that name, email address or `sub`.
    case endPerson(String)
    /// Removes the rows with these keys if they have expired.
    case sweep([[UInt8]])
    /// Marks a console session of the mutation's account as revoked, in the row with that key, until the session would
    /// have expired anyway.
    case revokeConsoleSession([UInt8], until: Timestamp)
    /// Ends the sessions in roles of the mutation's account whose ids begin with that ``Person/sessionPrefix``.
    case endInAccount([UInt8])
}

extension SignInCommand: StateCommand {
    static let tags = [34]

    /// The byte after the tag. Numbers are never reused.
    private enum Kind: UInt8 {
        case configure = 1
        case offer = 2
        case begin = 3
        case end = 4
        case endPerson = 5
        case sweep = 6
        case revokeConsoleSession = 7
        case endInAccount = 8
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.enumCase() as Kind {
        case .configure: self = .configure(try reader.optional(StoredSignInSettings.init(from:)))
        case .offer: self = .offer(try SignInSession(from: &reader))
        case .begin: self = .begin(try reader.key(), role: try reader.text(), binding: try reader.text())
        case .end: self = .end(try reader.key())
        case .endPerson: self = .endPerson(try reader.text())
        case .sweep: self = .sweep(try reader.list { reader throws(DecodingFailure) in try reader.key() })
        case .revokeConsoleSession: self = .revokeConsoleSession(try reader.key(), until: try reader.timestamp())
        case .endInAccount: self = .endInAccount(try reader.key())
        }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .configure(let stored):
            bytes.write(Kind.configure.rawValue)
            bytes.write(optional: stored) { $1.write(to: &$0) }
        case .offer(let session):
            bytes.write(Kind.offer.rawValue)
            session.write(to: &bytes)
        case .begin(let id, let role, let binding):
            bytes.write(Kind.begin.rawValue)
            bytes.write(field: id)
            bytes.write(role)
            bytes.write(binding)
        case .end(let id):
            bytes.write(Kind.end.rawValue)
            bytes.write(field: id)
        case .endPerson(let name):
            bytes.write(Kind.endPerson.rawValue)
            bytes.write(name)
        case .sweep(let keys):
            bytes.write(Kind.sweep.rawValue)
            bytes.write(list: keys) { $0.write(field: $1) }
        case .revokeConsoleSession(let key, let time):
            bytes.write(Kind.revokeConsoleSession.rawValue)
            bytes.write(field: key)
            bytes.write(time)
        case .endInAccount(let person):
            bytes.write(Kind.endInAccount.rawValue)
            bytes.write(field: person)
        }
    }

    var level: FeatureLevel { .v0_9 }

    func effects(in schema: Schema) -> CommandEffects {
        switch self {
        // This includes `begin`: no node may authorize the new credentials against a commit that does not contain their
        // session.
        case .configure, .offer, .begin, .end, .endPerson, .revokeConsoleSession, .endInAccount:
            CommandEffects(resource: nil, others: [], rights: .ofAccount, commit: .beforeAnswer)
        case .sweep: .none
        }
    }

    var revocation: Revocation? {
        switch self {
        case .configure(nil), .end, .endPerson, .revokeConsoleSession, .endInAccount: .credential
        case .configure, .offer, .begin, .sweep: nil
        }
    }

    var requiresConfirmedTime: Bool { true }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch self {
        case .configure(let stored):
            WrappedKey.all(stored?.wrappedSecret.map { [$0] } ?? [], in: .signIn, key: SignInKey.settings)
        case .offer, .begin, .end, .endPerson, .sweep, .revokeConsoleSession, .endInAccount: []
        }
    }

    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) -> Digest? { nil }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .configure(let stored): try transition.configureSignIn(stored, in: &txn)
        case .offer(let session): try transition.offer(session, in: &txn)
        case .begin(let id, let role, let binding):
            try transition.beginSignIn(id, role: role, binding: binding, in: &txn)
        case .end(let id): try transition.endSignIn(id, in: &txn)
        case .endPerson(let name): try transition.endSignIns(of: name, in: &txn)
        case .sweep(let keys): try transition.sweepSignIns(keys, in: &txn)
        case .revokeConsoleSession(let key, let time): try transition.revokeConsoleSession(key, until: time, in: &txn)
        case .endInAccount(let person): try transition.endSignInsInAccount(of: person, in: &txn)
        }
        return .done
    }

    func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}
    func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {}
}

extension ByteReader {
    /// Reads a session ID or a row key, and checks that it is within LMDB's key limits.
    fileprivate mutating func key() throws(DecodingFailure) -> [UInt8] {
        let key = try field(max: 64)
        guard !key.isEmpty else { throw .unknownValue }
        return key
    }
}
