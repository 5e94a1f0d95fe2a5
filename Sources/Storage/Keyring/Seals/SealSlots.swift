internal import ByteCodec
internal import Crypto

/// The root key encrypted under several seals, as stored in ``KeyringFile/sealedRootKey``.
///
///     number of slots | (label | root key, encrypted to the seal's recipient) ... | the recipients, under the root key
///
/// The last field authenticates all slots, so an attacker without the root key cannot add a seal and wait for the next
/// rotation.
struct SealSlots {
    /// The value of ``KeyringFile/sealKind`` for this format.
    static let kind = "several"

    let slots: [(label: SealLabel, root: [UInt8])]
    private var encryptedRecipients: [UInt8] = []

    init(_ seals: [Seal], root: SecretBytes, context: [UInt8]) {
        slots = seals.map { ($0.label, $0.recipient.encrypt(root, context: context)) }
        var list: [UInt8] = []
        for seal in seals { list.write(field: seal.recipient.bytes) }
        let authenticatedSlots = encodedSlots
        encryptedRecipients = MessageWrap.seal(
            list.span.bytes, under: Self.wrappingKey(root), clusterID: "", purpose: .sealList
        ) {
            $0.append(authenticatedSlots.span.bytes)
        }
    }

    init(_ reader: inout ByteReader) throws(DecodingFailure) {
        slots = try reader.list(max: 100_000) { reader throws(DecodingFailure) in
            (label: try reader.sealLabel(), root: try reader.field())
        }
        encryptedRecipients = try reader.rest()
    }

    func encode() -> [UInt8] { encodedSlots + encryptedRecipients }

    /// - Throws: ``KeyringError/wrongSeal``.
    func decryptRootKey(with key: SealKey, context: [UInt8]) throws(KeyringError) -> SecretBytes {
        for slot in slots {
            if let root = try? key.decrypt(slot.root, context: context) { return root }
        }
        throw .wrongSeal
    }

    /// - Throws: ``KeyringError/notAuthentic`` if anything was altered or the root key is wrong.
    func seals(root: SecretBytes) throws(KeyringError) -> [Seal] {
        let key = Self.wrappingKey(root)
        let authenticatedSlots = encodedSlots
        let list = try MessageWrap.open(
            encryptedRecipients.span.bytes, clusterID: "", purpose: .sealList,
            findKey: { $0 == key.reference ? key : nil }
        ) {
            $0.append(authenticatedSlots.span.bytes)
        }
        let seals = try? ByteReader.decode(list.bytes) { reader throws(DecodingFailure) in
            var seals: [Seal] = []
            for slot in slots { seals.append(Seal(slot.label, recipient: SealRecipient(bytes: try reader.field()))) }
            return seals
        }
        guard let seals else { throw .notAuthentic }
        return seals
    }

    private var encodedSlots: [UInt8] {
        var bytes: [UInt8] = []
        bytes.write(list: slots) {
            $0.write($1.label)
            $0.write(field: $1.root)
        }
        return bytes
    }

    private static func wrappingKey(_ root: SecretBytes) -> WrappingKey {
        WrappingKey(reference: "root", key: root, clusterID: "")
    }
}

extension KeyringFile {
    /// Encrypts the root key under a node's initial seal, in the format for a single seal.
    mutating func seal(_ root: SecretBytes, underInitial key: SealKey) {
        sealKind = SealLabel.initial.kind
        sealedRootKey = key.wrap(root, context: sealContext)
        seals = [Seal(.initial, recipient: key.recipient)]
    }

    /// Encrypts the root key under exactly these seals, in the format for several seals.
    mutating func seal(_ root: SecretBytes, under seals: [Seal]) {
        sealKind = SealSlots.kind
        sealedRootKey = SealSlots(seals, root: root, context: sealContext).encode()
        self.seals = seals
    }

    /// Returns the file with a new root key under the same seals. No seal key needs to be available.
    func replacing(root: SecretBytes, rootKeyID: String, keys: [Key]) -> KeyringFile {
        var file = self
        file.rootKeyID = rootKeyID
        file.keys = keys
        file.seal(root, under: seals)
        return file
    }
}
