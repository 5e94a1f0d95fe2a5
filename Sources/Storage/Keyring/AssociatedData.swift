internal import ByteCodec

/// What a ciphertext or derived key is used for. Included in all associated data and in every derivation label.
enum KeyPurpose: String, Sendable {
    case keyCheck = "key-check"
    case rootKey = "root-key"
    case sealPair = "seal-pair"
    case sealList = "seal-list"
    case domainKey = "domain-key"
    case keyEncryptionKey = "key-encryption-key"
    case dataKey = "data-key"
    case kmsCiphertext = "kms-ciphertext"
    case value = "secret-value"
    case record = "record"
    case recordSalt = "record-salt"
    case rewrapSalt = "rewrap-salt"
    case newKeys = "new-keys"
    case logEntry = "log-entry"
    case snapshot = "snapshot"
    case credential = "credential"
    case fingerprint = "fingerprint"
    case sessionSeed = "session-seed"

    /// The KDF label for keys of this purpose.
    var derivationLabel: ShortBytes {
        ShortBytes {
            $0.write(raw: "conclave/v1/".utf8.span.bytes)
            $0.write(raw: rawValue.utf8.span.bytes)
        }
    }
}

/// Bytes that are authenticated with a ciphertext but not stored in it. They bind the ciphertext to its context.
///
/// Every field is prefixed with its length (4 bytes, big-endian), so that different field lists never produce the same
/// bytes.
struct AssociatedData: ByteWriter {
    /// Inline storage, which avoids an allocation in nearly all cases.
    private var inlineBytes = ShortBytes()
    /// Holds all the bytes once they no longer fit in `inlineBytes`.
    private var heapBytes: [UInt8] = []

    init(clusterID: String, purpose: KeyPurpose, keyReference: String) {
        write(raw: "conclave-aad-v1".utf8.span.bytes)
        append(clusterID)
        append(purpose.rawValue)
        append(keyReference)
    }

    /// A copy of the bytes.
    var bytes: [UInt8] { heapBytes.isEmpty ? inlineBytes.array : heapBytes }

    func withBytes<Result, Failure: Error>(_ body: (RawSpan) throws(Failure) -> Result) throws(Failure) -> Result {
        if heapBytes.isEmpty { return try body(inlineBytes.span.bytes) }
        return try body(heapBytes.span.bytes)
    }

    mutating func append(_ text: String) { write(text, length: .uint32) }
    mutating func append(_ field: RawSpan) { write(field: field, length: .uint32) }
    mutating func append(_ number: UInt64) {
        write(count: MemoryLayout<UInt64>.size, .uint32)
        write(number)
    }

    mutating func write(raw newBytes: RawSpan) {
        if heapBytes.isEmpty {
            if inlineBytes.count + newBytes.byteCount <= ShortBytes.capacity { return inlineBytes.write(raw: newBytes) }
            heapBytes = inlineBytes.array
        }
        heapBytes.write(raw: newBytes)
    }
}
