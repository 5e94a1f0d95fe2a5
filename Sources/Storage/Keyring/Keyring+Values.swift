package import Crypto

/// Whether a secret value is text or bytes: `SecretString` or `SecretBinary`.
package enum ValueKind: UInt8, Hashable, Sendable {
    case string = 1
    case binary = 2
}

/// What a secret value belongs to. All of it is authenticated with the ciphertext.
package struct ValueContext: Hashable, Sendable {
    /// Full ARN of the secret, suffix included.
    package var arn: String
    package var versionID: String
    package var kind: ValueKind
    /// Creation time of the version, in milliseconds since 1970.
    package var createdAtMilliseconds: Int64

    package init(arn: String, versionID: String, kind: ValueKind, createdAtMilliseconds: Int64) {
        self.arn = arn
        self.versionID = versionID
        self.kind = kind
        self.createdAtMilliseconds = createdAtMilliseconds
    }
}

/// A secret value as it is replicated and stored.
package struct EncryptedValue: Hashable, Sendable {
    /// Key id and version of the key-encryption key, for example `aws/secretsmanager/1`.
    package var keyReference: String
    /// The data key, wrapped under the key-encryption key.
    package var wrappedDataKey: ArraySlice<UInt8>
    /// The value under its data key.
    package var ciphertext: ArraySlice<UInt8>

    package init(keyReference: String, wrappedDataKey: ArraySlice<UInt8>, ciphertext: ArraySlice<UInt8>) {
        self.keyReference = keyReference
        self.wrappedDataKey = wrappedDataKey
        self.ciphertext = ciphertext
    }
}

/// An ``EncryptedValue`` where it lies, such as in a page of the database. Valid only within the call that lends it.
package struct LentValue {
    package let keyReference: String
    let wrappedDataKey: UnsafeRawBufferPointer
    let ciphertext: UnsafeRawBufferPointer

    package init(keyReference: String, wrappedDataKey: UnsafeRawBufferPointer, ciphertext: UnsafeRawBufferPointer) {
        (self.keyReference, self.wrappedDataKey, self.ciphertext) = (keyReference, wrappedDataKey, ciphertext)
    }

    /// How much room it needs to be decrypted, in bytes: the value and its padding.
    package var plaintextByteCountMax: Int { max(0, ciphertext.count - AESGCM.nonceByteCount - AESGCM.tagByteCount) }
}

extension EncryptedValue {
    package init(copying value: LentValue) {
        self.init(keyReference: value.keyReference, wrappedDataKey: ArraySlice(value.wrappedDataKey), ciphertext: ArraySlice(value.ciphertext))
    }

    func lend<Result>(_ body: (LentValue) -> Result) -> Result {
        wrappedDataKey.withUnsafeBytes { dataKey in
            ciphertext.withUnsafeBytes { body(LentValue(keyReference: keyReference, wrappedDataKey: dataKey, ciphertext: $0)) }
        }
    }
}

/// Secret values under a data key of their own.
extension Keyring {
    /// Encrypts a value under a fresh data key and wraps the data key. Two calls with the same value give unrelated bytes.
    ///
    /// The plaintext is padded to a size class first, so that the size of what is stored tells little about the value's length.
    ///
    /// - Parameter material: Of a KMS key; nil for the default key. The same below.
    package func encrypt(_ value: SecretBytes, for context: ValueContext, under material: KeyMaterial? = nil) -> EncryptedValue {
        let dataKey = SecretBytes.random(count: AESGCM.keyByteCount)
        let padded = Padding.pad(value)
        let nonce = SecureRandom.bytes(AESGCM.nonceByteCount)
        let byteCount = nonce.count + padded.count + AESGCM.tagByteCount
        let ciphertext = [UInt8](unsafeUninitializedCapacity: byteCount) { buffer, count in
            let output = UnsafeMutableRawBufferPointer(buffer)
            output.copyBytes(from: nonce)
            let sealed = UnsafeMutableRawBufferPointer(rebasing: output[nonce.count..<byteCount])
            valueAssociatedData(context).withBytes { AESGCM.seal(padded.bytes, key: dataKey.bytes, nonce: nonce.span.bytes, aad: $0, into: sealed) }
            count = byteCount
        }
        // Wrapping overwrites the data key in this thread's cipher context, and then wipes the context.
        return wrap(dataKey, of: ciphertext[...], for: context, under: material)
    }

    /// The same value with its data key under another key.
    package func rewrap(
        _ value: EncryptedValue, for context: ValueContext, from old: KeyMaterial?, to new: KeyMaterial?
    ) throws(KeyringError) -> EncryptedValue {
        wrap(try unwrap(value.wrappedDataKey.span.bytes, for: context, under: old), of: value.ciphertext, for: context, under: new)
    }

    private func unwrap(_ dataKey: RawSpan, for context: ValueContext, under material: KeyMaterial?) throws(KeyringError) -> SecretBytes {
        try MessageWrap.open(
            dataKey, clusterID: clusterID, purpose: .dataKey, findKey: { material?.wrappingKey ?? wrappingKey($0) }, fields: { Self.bind(&$0, to: context) })
    }

    private func wrap(_ dataKey: SecretBytes, of ciphertext: ArraySlice<UInt8>, for context: ValueContext, under material: KeyMaterial?) -> EncryptedValue {
        let key = material?.wrappingKey ?? currentGeneration.secretsManagerKey
        let wrapped = MessageWrap.seal(dataKey.bytes, under: key, clusterID: clusterID, purpose: .dataKey) { Self.bind(&$0, to: context) }
        return EncryptedValue(keyReference: key.reference, wrappedDataKey: wrapped[...], ciphertext: ciphertext)
    }

    /// Decrypts a value that belongs to `context`.
    ///
    /// - Throws: ``KeyringError/notAuthentic`` when it was encrypted for another secret, version, kind, time, account or cluster, or
    ///   was altered; ``KeyringError/unknownKey(reference:)``.
    package func decrypt(_ value: EncryptedValue, for context: ValueContext, under material: KeyMaterial? = nil) throws(KeyringError) -> SecretBytes {
        try value.lend { value in Result { () throws(KeyringError) in try decrypt(value, for: context, under: material) } }.get()
    }

    /// The same for a value where it lies.
    package func decrypt(_ value: LentValue, for context: ValueContext, under material: KeyMaterial?) throws(KeyringError) -> SecretBytes {
        var found = Result<Range<Int>, KeyringError>.failure(.notAuthentic)
        let padded = SecretBytes(count: value.plaintextByteCountMax) { space in
            found = Result { () throws(KeyringError) in try decrypt(value, for: context, under: material, into: space) }
        }
        let place = try found.get()
        return padded.withUnsafeBytes { SecretBytes(copying: UnsafeRawBufferPointer(rebasing: $0[place])) }
    }

    /// Decrypts a value into `destination`. The data key lies on the stack meanwhile, and is wiped.
    ///
    /// - Returns: Where in `destination` the value lies. What lies around it is padding.
    /// - Throws: As ``decrypt(_:for:under:)``; `destination` holds nothing of the value then.
    package func decrypt(
        _ value: LentValue, for context: ValueContext, under material: KeyMaterial? = nil, into destination: UnsafeMutableRawBufferPointer
    ) throws(KeyringError) -> Range<Int> {
        guard value.ciphertext.count >= AESGCM.nonceByteCount + AESGCM.tagByteCount else { throw .notAuthentic }
        let nonce = UnsafeRawBufferPointer(rebasing: value.ciphertext[..<AESGCM.nonceByteCount])
        let sealed = UnsafeRawBufferPointer(rebasing: value.ciphertext[AESGCM.nonceByteCount...])
        let padded = UnsafeMutableRawBufferPointer(rebasing: destination[..<value.plaintextByteCountMax])
        let aad = valueAssociatedData(context)
        var dataKey: (UInt64, UInt64, UInt64, UInt64) = (0, 0, 0, 0)
        try withUnsafeMutableBytes(of: &dataKey) { dataKey throws(KeyringError) in
            defer {
                wipe(dataKey)
                AESGCM.wipeCachedKey()
            }
            try MessageWrap.open(
                value.wrappedDataKey.bytes, expecting: value.keyReference, clusterID: clusterID, purpose: .dataKey,
                findKey: { material?.wrappingKey ?? wrappingKey($0) }, fields: { Self.bind(&$0, to: context) }, to: dataKey)
            do throws(CryptoError) {
                try aad.withBytes { aad throws(CryptoError) in
                    try AESGCM.open(
                        sealed.bytes, key: RawSpan(_unsafeBytes: UnsafeRawBufferPointer(dataKey)), nonce: nonce.bytes, aad: aad, to: padded)
                }
            } catch { throw KeyringError.notAuthentic }
        }
        guard let place = Padding.range(in: UnsafeRawBufferPointer(padded)) else {
            wipe(padded)
            throw .notAuthentic
        }
        return place
    }

    /// A keyed hash of a value and of the version that it is for, so that `apply` can tell "same token, same value" from
    /// "same token, other value" without decrypting (AWS decrypts the stored version for this).
    ///
    /// The name stands in for the ARN: a repeated `CreateSecret` compares equal although its ARN suffix was chosen anew.
    package func fingerprint(_ value: SecretBytes, account: String, name: String, versionID: String, kind: ValueKind) -> Digest {
        var prefix = AssociatedData(clusterID: clusterID, purpose: .fingerprint, keyReference: KeySet.fingerprintReference)
        prefix.append(account)
        prefix.append(name)
        prefix.append(versionID)
        prefix.append(UInt64(kind.rawValue))
        return prefix.withBytes { keys.fingerprintKey.authenticate($0, value.bytes) }
    }

    /// The encryption context of AWS Secrets Manager: `SecretARN` and `SecretVersionId`, sorted by key.
    static func bind(_ aad: inout AssociatedData, to context: ValueContext) {
        aad.append("SecretARN")
        aad.append(context.arn)
        aad.append("SecretVersionId")
        aad.append(context.versionID)
    }

    private func valueAssociatedData(_ context: ValueContext) -> AssociatedData {
        var aad = AssociatedData(clusterID: clusterID, purpose: .value, keyReference: "")
        aad.append(context.arn)
        aad.append(context.versionID)
        aad.append(UInt64(context.kind.rawValue))
        aad.append(UInt64(bitPattern: context.createdAtMilliseconds))
        return aad
    }

    // MARK: Credentials

    /// Encrypts the secret half of an access key. It must be recoverable: SigV4 is an HMAC scheme.
    package func wrapCredential(_ secret: SecretBytes, accessKeyID: String, account: String) -> [UInt8] {
        MessageWrap.seal(secret.bytes, under: currentGeneration.credentialsKey, clusterID: clusterID, purpose: .credential) {
            $0.append(account)
            $0.append(accessKeyID)
        }
    }

    /// Decrypts the secret half of an access key.
    ///
    /// - Throws: ``KeyringError/notAuthentic`` when it belongs to another key id or account; ``KeyringError/unknownKey(reference:)``.
    package func unwrapCredential(_ wrapped: RawSpan, accessKeyID: String, account: String) throws(KeyringError) -> SecretBytes {
        return try MessageWrap.open(wrapped, clusterID: clusterID, purpose: .credential, findKey: wrappingKey) {
            $0.append(account)
            $0.append(accessKeyID)
        }
    }
}

/// Size classes that hide a value's length: `length (4) | value | zeros`, where value and zeros make a power of two from 32 bytes to
/// 1 KiB, or a multiple of 1 KiB. Many values are just that long, and the length before them does not push them up a class.
enum Padding {
    private static let lengthByteCount = 4

    static func paddedCount(for count: Int) -> Int {
        var size = 32
        while size < count && size < 1024 { size *= 2 }
        return lengthByteCount + (count <= size ? size : (count + 1023) / 1024 * 1024)
    }

    static func pad(_ value: SecretBytes) -> SecretBytes {
        SecretBytes(count: paddedCount(for: value.count)) { destination in
            destination.storeBytes(of: UInt32(value.count).bigEndian, as: UInt32.self)
            value.withUnsafeBytes { UnsafeMutableRawBufferPointer(rebasing: destination[lengthByteCount...]).copyMemory(from: $0) }
        }
    }

    /// Where the value lies in padded bytes; `nil` if its length does not fit: only bytes that ``pad(_:)`` did not make.
    static func range(in padded: UnsafeRawBufferPointer) -> Range<Int>? {
        guard padded.count >= lengthByteCount else { return nil }
        let count = Int(UInt32(bigEndian: padded.loadUnaligned(as: UInt32.self)))
        guard count <= padded.count - lengthByteCount else { return nil }
        return lengthByteCount..<(lengthByteCount + count)
    }
}
