package import ByteCodec
package import Crypto
internal import Identities
internal import Replicas
package import State

/// The key and hash of one row of an account. Lets two regions compare the row without sending it.
package struct RowDigest: Equatable {
    /// Maximum number of digests in one response.
    static let pageSizeMax = 2_000

    var key: [UInt8]
    var digest: Digest
}

extension RowDigest {
    /// Hashes the row without the secrets of its access keys. A secret never changes, so the key ID is enough to
    /// identify it.
    init(key: [UInt8], content: [UInt8]) throws {
        let rowWithoutSecrets = try SharedRow.replacingSecrets(key: key, content: content) { _, _ in [] }
        self.init(key: key, digest: SHA256.hash(rowWithoutSecrets.span.bytes))
    }
}

extension [RowDigest] {
    /// Computes the digests of an account's shared rows, in key order.
    package init(of account: AccountID, in store: StateStore, after key: [UInt8] = [], max: Int = .max) throws {
        let rows = try store.identities(of: account, after: 0)?.changedRows ?? []
        self = try rows.filter { ChangeIdentities.isShared($0.key) && key.lexicographicallyPrecedes($0.key) }.prefix(
            max
        ).map {
            try RowDigest(key: $0.key, content: $0.content)
        }
    }

    /// A single hash over all row digests.
    package var digest: Digest {
        var bytes: [UInt8] = []
        bytes.write(self)
        return SHA256.hash(bytes.span.bytes)
    }
}

/// The summary of one shared account in a region that replicates it from the home region.
package struct AccountSummary: Equatable {
    /// Maximum accounts per response, and maximum root keys per account. Omitted accounts are compared row by row;
    /// omitted keys are sent again.
    static let countMax = 2_000
    static let rootKeysMax = 12

    package var account: AccountID
    package var digest: Digest
    /// Whether each root key is active, by key ID.
    var isActiveByRootKey: [String: Bool]
}

extension ByteWriter {
    mutating func write(_ rows: [RowDigest]) {
        write(list: rows) {
            $0.write(field: $1.key)
            $0.write(raw: $1.digest.bytes)
        }
    }

    package mutating func write(summaries: [AccountSummary]?) {
        write(optional: summaries) {
            $0.write(list: $1) {
                $0.write($1.account.description)
                $0.write(raw: $1.digest.bytes)
                $0.write(list: $1.isActiveByRootKey.sorted { $0.key < $1.key }) {
                    $0.write($1.key)
                    $0.write($1.value)
                }
            }
        }
    }
}

extension ByteReader {
    mutating func rowDigests() throws(DecodingFailure) -> [RowDigest] {
        try list(max: RowDigest.pageSizeMax) { reader throws(DecodingFailure) in
            RowDigest(key: try reader.field(max: StateLimits.identityKeyBytesMax), digest: try reader.digest())
        }
    }

    package mutating func accountSummaries() throws(DecodingFailure) -> [AccountSummary]? {
        guard try flag() else { return nil }
        return try list(max: AccountSummary.countMax) { reader throws(DecodingFailure) in
            let account = try reader.accountID()
            let digest = try reader.digest()
            let keys = try reader.list(max: AccountSummary.rootKeysMax) { reader throws(DecodingFailure) in
                (try reader.accessKeyID(), try reader.flag())
            }
            return AccountSummary(
                account: account, digest: digest, isActiveByRootKey: Dictionary(keys) { first, _ in first })
        }
    }
}
