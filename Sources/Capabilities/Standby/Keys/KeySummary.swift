internal import ByteCodec
internal import Crypto
internal import KMS
internal import LMDB
internal import Policies
internal import Replicas
internal import State

/// What a standby needs to compare its key with the primary's key of the same alias.
struct KeySummary: Equatable, Sendable {
    var account: AccountID
    /// For a disabled key without an alias, ``KeyHistory/stateName(ofKey:)``, which matches no key of the standby.
    var alias: String
    var keyID: String
    var isEnabled: Bool
    var policyDigest: Digest
    /// The hash of the policy with the names of the two regions exchanged.
    var swappedPolicyDigest: Digest
    var grantsDigest: Digest
    var tagsDigest: Digest
    /// All aliases of the key, sorted.
    var aliases: [String]
}

/// The standby's answer to one ``KeySummary``.
struct KeyMatch {
    /// The ID of the standby's key with the alias, if there is one.
    var keyID: String?
    var comparison: KeyComparison
}

/// A request of ``StandbyKeysChannel``.
struct KeyComparisonRequest: Equatable, Sendable {
    static let keysMax = 256

    var keys: [KeySummary] = []
    /// The result of a finished comparison, for the standby to store.
    var report: KeyReport?
    /// Nil is not encoded. With a report, an empty list confirms that the sender keeps its copies current.
    var copyUpdates: [KeyCopyUpdate]?

    func encode() -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(list: keys) {
            $0.write($1.account)
            $0.write($1.alias)
            $0.write($1.keyID)
            $0.write($1.isEnabled)
            for digest in [$1.policyDigest, $1.swappedPolicyDigest, $1.grantsDigest, $1.tagsDigest] { $0.write(digest) }
            $0.write(list: $1.aliases) { $0.write($1) }
        }
        bytes.write(report)
        if let copyUpdates { bytes.write(list: copyUpdates) { $1.encode(to: &$0) } }
        return bytes
    }

    /// Packs updates into requests that each fit a log entry.
    static func batches(of updates: [KeyCopyUpdate]) -> [Self] {
        var requests: [Self] = []
        var byteCount = 0
        for update in updates {
            var bytes: [UInt8] = []
            update.encode(to: &bytes)
            if requests.isEmpty || byteCount + bytes.count > StateLimits.deliveryBytesMax {
                requests.append(Self(copyUpdates: []))
                byteCount = 0
            }
            requests[requests.count - 1].copyUpdates?.append(update)
            byteCount += bytes.count
        }
        return requests
    }
}

extension KeyComparisonRequest {
    init(decoding bytes: RawSpan) throws(DecodingFailure) {
        self = try ByteReader.decode(bytes) { reader throws(DecodingFailure) in
            let keys = try reader.list(max: Self.keysMax) { reader throws(DecodingFailure) in
                KeySummary(
                    account: try reader.account(), alias: try reader.text(max: KeyAlias.nameBytesMax),
                    keyID: try reader.text(max: RemoteKey.idBytesMax), isEnabled: try reader.flag(),
                    policyDigest: try reader.digest(),
                    swappedPolicyDigest: try reader.digest(), grantsDigest: try reader.digest(),
                    tagsDigest: try reader.digest(), aliases: try reader.keyAliasNames())
            }
            var request = KeyComparisonRequest(keys: keys, report: try reader.optional(KeyReport.init(from:)))
            guard !reader.isAtEnd else { return request }
            request.copyUpdates = try reader.list(max: KeyCopy.listCountMax, KeyCopyUpdate.init(from:))
            return request
        }
    }
}

extension StandbyKeyQueries {
    func summary(of key: KeyRecord, alias: String, aliases: [String], for otherRegion: String) throws -> KeySummary {
        func digest(_ text: String) -> Digest { SHA256.hash(text.utf8.span.bytes) }
        func swapRegions(in text: String) -> String {
            // Splits at the longer name, since it may contain the shorter one.
            let names = [store.scope.region, otherRegion].sorted { $0.count > $1.count }
            return text.split(separator: names[0], omittingEmptySubsequences: false)
                .map { $0.replacing(names[1], with: names[0]) }.joined(separator: names[1])
        }
        let grants = try store.kms.grants(on: key.id).map { grant in
            let constraint = grant.scope.constraint.map { "\($0.isExact) \($0.context.flattenedPairs)" } ?? ""
            return
                "\(grant.grantee) \(grant.scope.operations.sorted()) \(constraint.replacing(store.scope.region, with: ""))"
        }
        var tags: [UInt8] = []
        tags.write(list: key.tags.sorted { $0.key.rawValue < $1.key.rawValue }) { $0.write($1) }
        return KeySummary(
            account: key.id.account, alias: alias, keyID: key.id.uuid, isEnabled: key.state == .enabled,
            policyDigest: digest(PolicyText.canonicalForm(of: key.policy)),
            swappedPolicyDigest: digest(PolicyText.canonicalForm(of: swapRegions(in: key.policy))),
            grantsDigest: digest(Set(grants).sorted().joined(separator: "\n")),
            tagsDigest: SHA256.hash(tags.span.bytes),
            aliases: aliases)
    }

    /// Returns the sorted aliases of each of the account's keys.
    func aliasesByKey(of account: AccountID) throws -> [KeyID: [String]] {
        let aliases = try store.environment.read { txn in try store.kms.aliases(of: account, in: txn) }
        return Dictionary(grouping: aliases, by: \.key).mapValues { $0.map(\.name).sorted() }
    }

    /// Finds this region's keys for keys of the primary `region`. Keys of accounts that are not shared stay hidden.
    func matches(for remoteKeys: [KeySummary], of region: String) throws -> [KeyMatch] {
        var aliases: [AccountID: [KeyID: [String]]] = [:]
        for account in Set(remoteKeys.map(\.account)) { aliases[account] = try aliasesByKey(of: account) }
        return try remoteKeys.map { try match($0, of: region, localAliases: aliases[$0.account] ?? [:]) }
    }

    private func match(_ remote: KeySummary, of region: String, localAliases: [KeyID: [String]]) throws -> KeyMatch {
        guard
            try store.environment.read({ txn in try store.standby.isAccount(remote.account, sharedWith: region, in: txn)
            }),
            let key = try store.kms.key(.alias(remote.account, remote.alias))?.record, key.spec == .symmetric
        else { return KeyMatch(keyID: nil, comparison: .unusable) }
        let comparison = try compare(key, aliases: localAliases[key.id] ?? [], with: remote, of: region)
        return KeyMatch(keyID: key.id.uuid, comparison: comparison)
    }

    private func compare(_ key: KeyRecord, aliases: [String], with remote: KeySummary, of region: String) throws
        -> KeyComparison
    {
        guard key.state == .enabled else { return .unusable }
        guard remote.isEnabled else { return .enabledOnlyInStandby }
        let local = try summary(of: key, alias: remote.alias, aliases: aliases, for: region)
        if local.policyDigest != remote.swappedPolicyDigest {
            guard local.policyDigest == remote.policyDigest else { return .policyDiffers }
            if (try? Policy(stored: key.policy, for: .key))?.distinguishes(region, from: store.scope.region) ?? true {
                return .policyNamesRegion
            }
        }
        guard local.grantsDigest == remote.grantsDigest else { return .grantsDiffer }
        guard local.tagsDigest == remote.tagsDigest else { return .tagsDiffer }
        return local.aliases == remote.aliases ? .matches : .aliasesDiffer
    }

    func sharedAccounts(with region: String) throws -> [AccountID] {
        try store.accounts().filter { account in
            try store.environment.read { txn in try store.standby.isAccount(account, sharedWith: region, in: txn) }
        }
    }

    /// A number that changes whenever a key, an alias, a grant, the sharing of an account or the cluster's level does.
    func keyRevision(for region: String) throws -> UInt64 {
        let accounts = try store.accounts()
        return try store.environment.read { txn in
            var sum = UInt64(try store.level(in: txn).rawValue)
            for account in accounts where try store.standby.isAccount(account, sharedWith: region, in: txn) {
                sum &+= try store.accountRevision(of: account, in: txn) ?? 0
            }
            return sum
        }
    }
}
