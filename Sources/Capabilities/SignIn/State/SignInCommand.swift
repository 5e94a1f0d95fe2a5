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
    case createPendingSession(SignInSession)
    /// Redeems a session's code, at most once. `role` is the unique ID of the role that the proposer authorized.
    ///
    /// A second use is refused, but does not end the session: it has passed PKCE, so it is the client's own retry.
    case redeemCode([UInt8], role: String, binding: String)
    case endSession([UInt8])
    /// Ends the sessions of everyone with the given name, email address or `sub`.
    case endPerson(String)
    /// Removes the rows with these keys if they have expired.
    case removeExpiredRows([[UInt8]])
    /// Marks a console session of the mutation's account as revoked, in the row with the given key, until the session
    /// would have expired anyway.
    case revokeConsoleSession([UInt8], until: Timestamp)
    /// Ends the sessions in roles of the mutation's account whose IDs begin with the given ``Person/subjectDigest``.
    case endInAccount([UInt8])
}

extension SignInCommand: StateCommand {
    static let tags = [34]

    /// The byte after the tag. Numbers are never reused.
    private enum Kind: UInt8 {
        case configure = 1
        case createPendingSession = 2
        case redeemCode = 3
        case endSession = 4
        case endPerson = 5
        case removeExpiredRows = 6
        case revokeConsoleSession = 7
        case endInAccount = 8
    }

    init(tag: Int, from reader: inout ByteReader) throws(DecodingFailure) {
        switch try reader.enumCase() as Kind {
        case .configure: self = .configure(try reader.read())
        case .createPendingSession: self = .createPendingSession(try SignInSession(from: &reader))
        case .redeemCode: self = .redeemCode(try reader.rowKey(), role: try reader.text(), binding: try reader.text())
        case .endSession: self = .endSession(try reader.rowKey())
        case .endPerson: self = .endPerson(try reader.text())
        case .removeExpiredRows:
            self = .removeExpiredRows(try reader.list { reader throws(DecodingFailure) in try reader.rowKey() })
        case .revokeConsoleSession: self = .revokeConsoleSession(try reader.rowKey(), until: try reader.timestamp())
        case .endInAccount: self = .endInAccount(try reader.rowKey())
        }
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(UInt8(Self.tags[0]))
        switch self {
        case .configure(let stored):
            bytes.write(Kind.configure.rawValue)
            bytes.write(stored)
        case .createPendingSession(let session):
            bytes.write(Kind.createPendingSession.rawValue)
            session.write(to: &bytes)
        case .redeemCode(let id, let role, let binding):
            bytes.write(Kind.redeemCode.rawValue)
            bytes.write(field: id)
            bytes.write(role)
            bytes.write(binding)
        case .endSession(let id):
            bytes.write(Kind.endSession.rawValue)
            bytes.write(field: id)
        case .endPerson(let name):
            bytes.write(Kind.endPerson.rawValue)
            bytes.write(name)
        case .removeExpiredRows(let keys):
            bytes.write(Kind.removeExpiredRows.rawValue)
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

    func effects(in schema: Schema) -> CommandEffects {
        switch self {
        // These commit before the response, even `redeemCode`: no node may authorize the new credentials against a
        // commit that does not contain their session.
        case .configure, .createPendingSession, .redeemCode, .endSession, .endPerson, .revokeConsoleSession,
            .endInAccount:
            CommandEffects(resource: nil, otherResources: [], permissions: .accountRevision, commit: .beforeResponse)
        case .removeExpiredRows: .none
        }
    }

    var lowDiskExemption: Revocation? {
        switch self {
        case .configure(nil), .endSession, .endPerson, .revokeConsoleSession, .endInAccount: .credential
        case .configure, .createPendingSession, .redeemCode, .removeExpiredRows: nil
        }
    }

    var requiresConfirmedTime: Bool { true }

    func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        switch self {
        case .configure(let stored):
            WrappedKey.all(stored?.wrappedSecret.map { [$0] } ?? [], in: .signIn, key: StoredSignInSettings.key.bytes)
        case .createPendingSession, .redeemCode, .endSession, .endPerson, .removeExpiredRows, .revokeConsoleSession,
            .endInAccount:
            []
        }
    }

    func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        guard case .configure = self else { return nil }
        return transition.fingerprint(ofTerms: try transition.store.get(StoredSignInSettings.key, in: txn)?.encoded)
    }

    func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        switch self {
        case .configure(let stored): try transition.configureSignIn(stored, in: &txn)
        case .createPendingSession(let session): try transition.createPendingSignIn(session, in: &txn)
        case .redeemCode(let id, let role, let binding):
            try transition.redeemSignInCode(id, role: role, binding: binding, in: &txn)
        case .endSession(let id): try transition.endSignIn(id, in: &txn)
        case .endPerson(let name): try transition.endSignIns(of: name, in: &txn)
        case .removeExpiredRows(let keys): try transition.sweepSignIns(keys, in: &txn)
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
    fileprivate mutating func rowKey() throws(DecodingFailure) -> [UInt8] {
        let key = try field(max: 64)
        guard !key.isEmpty else { throw .unknownValue }
        return key
    }
}
