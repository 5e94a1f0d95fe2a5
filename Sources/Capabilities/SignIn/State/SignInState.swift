internal import Access
internal import ByteCodec
internal import Crypto
internal import Keyring
internal import LMDB
internal import State

/// The commands and tables that sign-in adds to the replicated state. None of it is replicated to other regions.
enum SignInState {
    static let description = StateDescription(
        commands: [SignInCommand.self], tables: [.signIn], observers: [SignInRestoreObserver()],
        comparisonRules: [
            .decoding("signIn", prefix: SignInKey.settings) { _, row, store in
                var stored = try ByteReader.decode(row.span.bytes, StoredSignInSettings.init(from:))
                var summary = RowSummary(type: "setting", name: "sign-in")
                // A key rotation wraps the same secret again.
                summary.attributes["client secret"] = try stored.wrappedSecret.take().map { wrapped in
                    let secret = try store.keyring.unwrapCredential(
                        wrapped.span.bytes, accessKeyID: StoredSignInSettings.secretID, account: "")
                    return SHA256.hash(secret.bytes).bytes
                }
                stored.write(to: &summary.attributes["settings", default: []])
                return summary
            }
        ] + (2...5).map { ComparisonRule.exempt("signIn", prefix: [$0], because: "a restore ends all sessions") })
}

extension StateTables {
    var signIn: StateTable { self[.signIn] }
}

extension TableDescription {
    /// Maps a ``SignInKey`` to its sealed row.
    static let signIn = TableDescription(
        "signIn", snapshotOrder: 26,
        sweep: .sealed(.signIn) { row, key, transition in
            key == SignInKey.settings ? try transition.rewrap(settings: row) : row
        },
        verify: nil)
}

extension SweptTable {
    static let signIn = SweptTable(rawValue: 19)
}

/// The keys of the table `signIn`.
enum SignInKey {
    /// The key of the ``StoredSignInSettings`` row.
    static let settings: [UInt8] = [1]
    /// The key prefix of ``SignInSession`` rows; the session's ID follows it.
    static let sessions: [UInt8] = [2]

    /// The key of the row that stores when the operator last ended the sessions for a name, email address or `sub`.
    static func lastEnded(of name: String) -> [UInt8] { [3] + digest(name.foldedBytes) }

    /// The key of the row that stores when an account last ended the sessions of a person, who is identified by
    /// ``Person/subjectDigest``.
    static func lastEnded(of subjectDigest: [UInt8], in account: AccountID) -> [UInt8] {
        [5] + digest(Array(account.description.utf8) + subjectDigest)
    }

    /// The key prefix shared by the revocations of all console sessions that were opened with the same access key as
    /// the caller's.
    static func revocationPrefix(forAccessKeyOf caller: Principal) -> [UInt8] {
        [4] + digest(Array("\(caller.account)/\(caller.session?.longTermKey?.id ?? "")".utf8))
    }

    /// The key of the row that marks the caller's console session as revoked. The row stores when the session would
    /// have expired.
    static func revocation(of caller: Principal) -> [UInt8] {
        revocationPrefix(forAccessKeyOf: caller) + digest(Array(caller.accessKeyID.utf8))
    }

    static func digest(_ bytes: [UInt8]) -> [UInt8] {
        SHA256.hash(bytes.span.bytes).withUnsafeBytes { [UInt8]($0.prefix(16)) }
    }
}

extension Transition {
    fileprivate func rewrap(settings row: [UInt8]) throws -> [UInt8] {
        var stored = try ByteReader.decode(row.span.bytes, StoredSignInSettings.init(from:))
        guard let secret = stored.wrappedSecret, isWrappedUnderOldTerm(secret.span.bytes) else { return row }
        stored.wrappedSecret = try store.keyring.rewrapCredential(
            secret, accessKeyID: StoredSignInSettings.secretID, account: "", term: keyTerm)
        var bytes: [UInt8] = []
        stored.write(to: &bytes)
        return bytes
    }
}

/// Removes all sessions from a restored cluster, since some may have been ended after the snapshot was taken. The
/// settings are kept.
private struct SignInRestoreObserver: StateObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {}

    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {
        var keys: [[UInt8]] = []
        try store.forEachSignIn(in: txn) { session in
            keys.append(SignInKey.sessions + session.id)
            return .continue
        }
        for key in keys { _ = try store.tables.signIn.raw.delete(key.span.bytes, in: &txn) }
    }
}
