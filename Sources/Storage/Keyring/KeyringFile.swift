internal import ByteCodec

/// A node's wrapped keys in their on-disk format. Nothing in the file is usable without a seal.
///
///     magic | cluster id | seal kind | root key id | root key under the seal | number of keys |
///     (reference | wrapped key) ...
///
/// Every field is prefixed with its length. Keys named `domain/<term>` are wrapped under the root key, all others under
/// a domain key. The seal kind is `file` for a single ``SealKey``, or ``SealSlots/kind``.
struct KeyringFile: Equatable {
    private static let magic = Array("conclave-keyring-1\n".utf8)
    /// Maximum number of keys in one file.
    fileprivate static let keyCountMax = 100_000

    struct Key: Equatable {
        var reference: String
        var wrapped: [UInt8]
    }

    var clusterID: String
    var sealKind: String
    var rootKeyID: String
    var sealedRootKey: [UInt8]
    var keys: [Key]
    /// The seals that protect ``sealedRootKey``. Set when the file is opened; not encoded as a field.
    var seals: [Seal] = []

    func encode() -> [UInt8] {
        var bytes = Self.magic
        for text in [clusterID, sealKind, rootKeyID] { bytes.write(text, length: .uint32) }
        bytes.write(field: sealedRootKey, length: .uint32)
        bytes.write(keys)
        return bytes
    }

    init(clusterID: String, sealKind: String, rootKeyID: String, sealedRootKey: [UInt8], keys: [Key]) {
        self.clusterID = clusterID
        self.sealKind = sealKind
        self.rootKeyID = rootKeyID
        self.sealedRootKey = sealedRootKey
        self.keys = keys
    }

    /// Returns `nil` unless `bytes` is a complete keyring in a known format.
    init?(decoding bytes: [UInt8]) {
        let file = try? ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            try reader.expect(Self.magic)
            return KeyringFile(
                clusterID: try reader.text(length: .uint32), sealKind: try reader.text(length: .uint32),
                rootKeyID: try reader.text(length: .uint32),
                sealedRootKey: try reader.field(length: .uint32), keys: try reader.keys())
        }
        guard let file else { return nil }
        self = file
    }

    /// The associated data that a seal authenticates together with the root key.
    var sealContext: [UInt8] {
        var context: [UInt8] = []
        context.write(clusterID, length: .uint32)
        context.write(rootKeyID, length: .uint32)
        return context
    }
}

/// Encodes the wrapped keys for a keyring file or a joining node.
extension ByteWriter {
    mutating func write(_ keys: [KeyringFile.Key]) {
        write(list: keys, length: .uint32) {
            $0.write($1.reference, length: .uint32)
            $0.write(field: $1.wrapped, length: .uint32)
        }
    }
}

extension ByteReader {
    mutating func keys() throws(DecodingFailure) -> [KeyringFile.Key] {
        try list(length: .uint32, max: KeyringFile.keyCountMax) { reader throws(DecodingFailure) in
            KeyringFile.Key(reference: try reader.text(length: .uint32), wrapped: try reader.field(length: .uint32))
        }
    }
}
