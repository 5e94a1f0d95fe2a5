internal import ByteCodec
internal import Crypto
internal import KMS
package import Keyring
internal import LMDB
internal import State

/// A value of any type in the encrypted form that is replicated and stored. All of the module's encryption and
/// decryption of values is in this file.
package enum ParameterValue: Equatable, Sendable {
    package static let plaintextBytesMax = ParameterTier.advanced.charactersMax * StateLimits.bytesPerCharacter
    /// An upper estimate of what encryption and padding add to a value, in bytes.
    static let overheadBytesMax = 512

    /// Encrypted with its own data key, like the value of a secret.
    case underDefaultKey(EncryptedValue)
    /// The output of KMS Encrypt, with ``EncryptionContext/init(parameter:)`` as the context.
    case underKMSKey(reference: String, blob: [UInt8])

    /// - Parameter time: The time of the mutation that will carry the value.
    /// - Parameter material: The material of a KMS key that the caller may use; nil for the default key.
    init(
        encrypting plaintext: SecretBytes, for arn: String, at time: Timestamp, under material: KeyMaterial?,
        _ keyring: Keyring
    ) {
        if let material {
            self = .underKMSKey(
                reference: material.reference,
                blob: material.encrypt(plaintext, context: EncryptionContext(parameter: arn).flattenedPairs))
        } else {
            self = .underDefaultKey(keyring.encrypt(plaintext, for: ValueContext(parameter: arn, createdAt: time)))
        }
    }

    var keyReference: String {
        switch self {
        case .underDefaultKey(let value): value.keyReference
        case .underKMSKey(let reference, _): reference
        }
    }

    /// The KMS key generation that encrypted the value; nil for the default key.
    var generation: KeyGeneration? {
        if case .underKMSKey(let reference, _) = self { KeyGeneration(reference: reference) } else { nil }
    }

    /// The data key, for ``StateCommand/wrappedKeys(of:)``; nil under a KMS key.
    func wrappedKey(of id: ParameterID) -> WrappedKey? {
        guard case .underDefaultKey(let value) = self else { return nil }
        return WrappedKey(value.wrappedDataKey.span.bytes, in: .parameters, key: id.key.array)
    }

    /// The bytes that a read without decryption returns. Rotating the cluster's keys does not change them.
    var ciphertext: [UInt8] {
        switch self {
        case .underDefaultKey(let value): Array(value.ciphertext)
        case .underKMSKey(_, let blob): blob
        }
    }
}

extension ParameterVersion {
    /// - Parameter material: The material of the value's ``ParameterValue/generation``.
    func plaintext(of arn: String, under material: KeyMaterial?, _ keyring: Keyring) throws(KeyringError) -> SecretBytes
    {
        switch value {
        case .underDefaultKey(let value):
            return try keyring.decrypt(value, for: ValueContext(parameter: arn, createdAt: createdAt))
        case .underKMSKey(let reference, let blob):
            guard let material else { throw .unknownKey(reference: reference) }
            return try material.decrypt(blob, context: EncryptionContext(parameter: arn).flattenedPairs)
        }
    }

    /// Rewraps the data key under the cluster's current keys. KMS key material is rewrapped separately.
    mutating func rewrapDataKey(of id: ParameterID, in transition: Transition) throws {
        guard case .underDefaultKey(let encryptedValue) = value,
            transition.isWrappedUnderOldTerm(encryptedValue.wrappedDataKey.span.bytes)
        else {
            return
        }
        let context = ValueContext(parameter: id.arn(in: transition.store.scope), createdAt: createdAt)
        value = .underDefaultKey(
            try transition.store.keyring.rewrap(encryptedValue, for: context, term: transition.keyTerm))
    }
}

extension EncryptionContext {
    static let parameterKey = "PARAMETER_ARN"

    init(parameter arn: String) { self.init([Tag(key: TagKey(Self.parameterKey), value: arn)]) }
}

extension ValueContext {
    /// The version ID is empty because a version's number is not known until it is applied. The sealed row binds the
    /// value to that number.
    fileprivate init(parameter arn: String, createdAt: Timestamp) {
        self.init(arn: arn, versionID: "", kind: .string, createdAtMilliseconds: createdAt.millisecondsSince1970)
    }
}

/// Rewraps the data keys of values during a rotation of the cluster's keys.
extension SweepRule {
    static let parameters = rewrapping(.parameters) { row, transition in
        var record = try ParameterRecord(decoding: row.span.bytes)
        try record.currentVersion.rewrapDataKey(of: record.id, in: transition)
        return record.encoded
    }

    static let parameterVersions = rewrapping(.parameterVersions) { row, transition in
        guard row != OlderVersion.lostRow else { return row }
        var older = try OlderVersion(decoding: row.span.bytes)
        try older.version.rewrapDataKey(of: older.id, in: transition)
        return older.encoded
    }

    private static func rewrapping(
        _ table: SweptTable, _ rewrap: @escaping @Sendable ([UInt8], Transition) throws -> [UInt8]
    ) -> SweepRule {
        SweepRule(table, allowsConcurrentReads: true) { row, transition, txn in
            try transition.reseal(row, in: &txn) { try rewrap($0, $1) }.cost
        }
    }
}

extension ParameterQueries {
    /// Decrypts one value to verify that it is readable.
    ///
    /// - Returns: False if the value's KMS key does not exist.
    func checkValue(
        of version: ParameterVersion, in id: ParameterID, _ txn: borrowing some Transaction & ~Copyable
    ) throws -> Bool {
        var material: KeyMaterial?
        if let generation = version.value.generation {
            material = try store.kms.material(generation, in: txn)
            guard material != nil else { return false }
        }
        _ = try version.plaintext(of: id.arn(in: store.scope), under: material, store.keyring)
        return true
    }

    /// Decrypts every version of every parameter.
    func verifyAll() throws -> TableCheck {
        var check = TableCheck(rowCount: 0, valueCount: 0, destroyedValueCount: 0)
        try store.environment.read { txn in
            try store.scan(ParameterRecord.all, in: txn) { _, record in
                check.rowCount += 1
                for number in record.retainedVersions {
                    guard let version = try version(number, of: record, in: txn) else { continue }
                    if try checkValue(of: version, in: record.id, txn) {
                        check.valueCount += 1
                    } else {
                        check.destroyedValueCount += 1
                    }
                }
                return .continue
            }
        }
        return check
    }
}
