internal import ByteCodec
internal import Crypto
internal import Keyring
internal import LMDB
internal import State

/// The commands and tables that sign-in adds to the replicated state. None of it is replicated to other regions.
enum SignInState {
    static let description = StateDescription(
        commands: [SignInCommand.self], tables: [.signIn],
        rows: [StoredSignInSettings.self, SignInSession.self, SessionEnd.self], observers: [SignInRestoreObserver()],
        comparisonRules: [
            .decoding(StoredSignInSettings.self) { _, row, store in
                var stored = row
                var summary = RowSummary(type: "setting", name: "sign-in")
                // A key rotation wraps the same secret again.
                summary.attributes["client secret"] = try stored.wrappedSecret.take().map { wrapped in
                    let secret = try store.keyring.unwrapCredential(
                        wrapped.span.bytes, accessKeyID: StoredSignInSettings.secretID, account: "")
                    return SHA256.hash(secret.bytes).bytes
                }
                summary.attributes["settings"] = stored.encoded
                return summary
            }
        ] + sessionRules)

    private static let sessionRules = (SignInSession.ownPrefixes + SessionEnd.ownPrefixes).map {
        ComparisonRule.exempt(SignInSession.table.name, prefix: $0, because: "a restore ends all sessions")
    }

    /// Hashes a name for use in a key, since keys are short and not encrypted.
    static func digest(_ bytes: [UInt8]) -> [UInt8] {
        SHA256.hash(bytes.span.bytes).withUnsafeBytes { [UInt8]($0.prefix(16)) }
    }
}

extension TableDescription {
    static let signIn = TableDescription(
        "signIn", snapshotOrder: 26,
        sweep: .sealed(.signIn) { row, key, transition in
            key == StoredSignInSettings.key.bytes ? try transition.rewrap(settings: row) : row
        },
        verify: nil)
}

extension SweptTable {
    static let signIn = SweptTable(rawValue: 19)
}

extension Transition {
    fileprivate func rewrap(settings row: [UInt8]) throws -> [UInt8] {
        var stored = try StoredSignInSettings(decoding: row.span.bytes)
        guard let secret = stored.wrappedSecret, isWrappedUnderOldTerm(secret.span.bytes) else { return row }
        stored.wrappedSecret = try store.keyring.rewrapCredential(
            secret, accessKeyID: StoredSignInSettings.secretID, account: "", term: keyTerm)
        return stored.encoded
    }
}

/// Removes all sessions from a restored cluster, since some may have been ended after the snapshot was taken. A
/// rejoin ends them too, since people may have been removed in the region that took over. The settings are kept.
private struct SignInRestoreObserver: StateObserver {
    func handle(_ event: StateEvent, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        if case .rejoined = event { try transition.endAllSignIns(in: &txn) }
    }

    func separateFromOriginal(_ store: StateStore, in txn: inout WriteTransaction) throws {
        for key in try store.keys(SignInSession.all, in: txn).map(\.bytes) {
            _ = try store.tables[.signIn].raw.delete(key.span.bytes, in: &txn)
        }
    }
}
