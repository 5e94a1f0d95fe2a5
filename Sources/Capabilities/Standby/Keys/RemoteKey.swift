internal import ByteCodec
internal import Crypto
internal import KMS
internal import Replicas
package import State

/// The key that an alias names in a paired region. A standby finds the primary's key by it. The primary stores
/// the standby's too, so that it has them at once after a switch-over.
///
/// Sealed, in the table `regions`. The row outlives the pairing, as replicas do. Since ``FeatureLevel/v0_10``.
struct RemoteKey: Equatable, Sendable {
    static let idBytesMax = 64
    private static let format: UInt8 = 1
    /// The same layout, for a key that is disabled. Since ``FeatureLevel/v0_11``.
    private static let disabledFormat: UInt8 = 2

    var account: AccountID
    /// An alias, or a name of the ``KeyHistory``.
    var alias: String
    var target: RemoteAliasTarget
}

extension RemoteKey: RegionRow {
    static let prefix: [UInt8] = [23, 0]

    /// Hashes the alias, since row keys are not encrypted.
    static func key(ofAlias alias: String, of account: AccountID, in region: String) -> RowKey<Self> {
        makeKey {
            $0.write(region)
            $0.write(account)
            $0.write(SHA256.hash(alias.utf8.span.bytes))
        }
    }

    init(from reader: inout ByteReader) throws(DecodingFailure) {
        let format = try reader.number(UInt8.self)
        guard format == Self.format || format == Self.disabledFormat else { throw .unknownValue }
        self.init(
            account: try reader.account(), alias: try reader.text(max: KeyAlias.nameBytesMax),
            target: RemoteAliasTarget(
                keyID: try reader.text(max: Self.idBytesMax), aliases: try reader.keyAliasNames(),
                isDisabled: format == Self.disabledFormat))
    }

    func write(to bytes: inout [UInt8]) {
        bytes.write(target.isDisabled ? Self.disabledFormat : Self.format)
        bytes.write(account)
        bytes.write(alias)
        bytes.write(target.keyID)
        bytes.write(list: target.aliases)
    }
}

extension ByteReader {
    /// Reads the aliases of one key.
    mutating func keyAliasNames() throws(DecodingFailure) -> [String] {
        try texts(max: KeyComparisonRequest.keysMax, bytesMax: KeyAlias.nameBytesMax)
    }
}

/// Gives KMS the stored ``RemoteKey``s.
package final class RemoteKeyReader: RemoteKeySource {
    let store: StateStore

    package init(store: StateStore) { self.store = store }

    package func everySecond() {}

    /// Returns nil if the region has not reported the alias.
    func target(ofAlias alias: String, of account: AccountID, in region: String) throws -> RemoteAliasTarget? {
        try store.get(RemoteKey.key(ofAlias: alias, of: account, in: region))?.target
    }
}
