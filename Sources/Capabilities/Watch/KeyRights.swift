internal import API
internal import Crypto
internal import KMS
internal import LMDB
internal import Policies
internal import State
internal import Synchronization

/// Fingerprints the KMS keys that may concern a caller. Finding the keys of the watched items would cost a scan for
/// each watcher, so all keys of the caller's account count, and the policies and grants that name the caller or its
/// account. Thread-safe.
final class KeyRights: Sendable {
    private let cache = Mutex<(index: UInt64, sums: [String: UInt64])?>(nil)

    func fingerprint(for caller: Caller, in store: StateStore, _ applier: Applier) -> String {
        cache.withLock { cache in
            let visibleIndex = applier.visibleIndex
            if cache.map({ $0.index < min(visibleIndex, applier.accountChangeIndex) }) != false {
                let sums = try? store.withIndex(KeyRow.self) { index, _ in
                    index.entries.keys.reduce(into: [String: UInt64]()) { $0[$1.audience, default: 0] &+= $1.digest }
                }
                cache = (visibleIndex, sums ?? [:])
            }
            let sum = [caller.account, caller.identityID ?? ""].reduce(0) { $0 &+ (cache?.sums[$1] ?? 0) } as UInt64
            return String(sum, radix: 16)
        }
    }
}

/// What a key, alias or grant contributes to the fingerprints of one account, user or role.
private struct KeyRow: RowGroup {
    /// An account ID, or the unique ID of a user or role.
    let audience: String
    let digest: UInt64

    static var table: TableDescription { .keys }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        throws -> [Self: Timestamp]
    {
        guard let content = try store.open(store.tables[.keys], key: key.span.bytes, in: txn) else { return [:] }
        var (principals, facts) = ("", [String]())
        switch try store.kms.keyChange(rowKey: key, content: content) {
        case .key(let record) where record.spec == .symmetric:
            principals = "\(record.id.account) \(record.policy)"
            facts = ["\(record.state == .enabled)"] + record.tags.map { "\($0.key.rawValue)=\($0.value)" }
        case .alias(let alias): (principals, facts) = ("\(alias.key.account)", [alias.key.uuid])
        case .grant(let grant): principals = grant.grantee
        default: break
        }
        let bytes = key + Array(([principals] + facts).joined(separator: "\n").utf8)
        let digest = SHA256.hash(bytes.span.bytes).bytes.prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let words = Set(principals.split { !$0.isLetter && !$0.isNumber }.map(String.init))
        let audiences = words.filter { AccountID($0) != nil || $0.hasPrefix("AIDA") || $0.hasPrefix("AROA") }
        return Dictionary(
            uniqueKeysWithValues: audiences.map {
                (Self(audience: $0, digest: digest), Timestamp(millisecondsSince1970: 0))
            })
    }
}
