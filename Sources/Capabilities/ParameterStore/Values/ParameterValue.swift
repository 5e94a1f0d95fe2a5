internal import Crypto
internal import KMS
internal import Keyring
internal import LMDB
internal import State

/// A value as it is replicated and stored, whatever its type. No other file of the module has a value encrypted or opened.
enum ParameterValue: Equatable, Sendable {
    /// Under a data key of its own, as the value of a secret.
    case underDefaultKey(EncryptedValue)
    /// What KMS's Encrypt makes of it, with ``EncryptionContext/init(parameter:)``.
    case underKMSKey(reference: String, blob: [UInt8])

    /// - Parameters:
    ///   - time: That of the mutation which will carry the value.
    ///   - material: Of a KMS key that the caller may use; nil for the default key.
    init(encrypting plaintext: SecretBytes, for arn: String, at time: Timestamp, under material: KeyMaterial?, _ keyring: Keyring) {
        if let material {
            self = .underKMSKey(reference: material.reference, blob: material.encrypt(plaintext, context: EncryptionContext(parameter: arn).texts))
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

    /// Nil for the default key.
    var generation: KeyGeneration? { if case .underKMSKey(let reference, _) = self { KeyGeneration(reference: reference) } else { nil } }

    /// What a read without decryption shows. A rotation of the cluster's keys does not change it.
    var ciphertext: [UInt8] {
        switch self {
        case .underDefaultKey(let value): Array(value.ciphertext)
        case .underKMSKey(_, let blob): blob
        }
    }
}

extension ParameterVersion {
    /// - Parameter material: That of the value's ``ParameterValue/generation``.
    func plaintext(of arn: String, under material: KeyMaterial?, _ keyring: Keyring) throws(KeyringError) -> SecretBytes {
        switch value {
        case .underDefaultKey(let value): return try keyring.decrypt(value, for: ValueContext(parameter: arn, createdAt: createdAt))
        case .underKMSKey(let reference, let blob):
            guard let material else { throw .unknownKey(reference: reference) }
            return try material.decrypt(blob, context: EncryptionContext(parameter: arn).texts)
        }
    }

    /// Brings the data key under the cluster's keys in use. A KMS key's material is brought there by itself.
    fileprivate mutating func renewDataKey(of id: ParameterID, in step: Transition) throws {
        guard case .underDefaultKey(let old) = value, step.isOld(old.wrappedDataKey.span.bytes) else { return }
        let context = ValueContext(parameter: id.arn(in: step.store.scope), createdAt: createdAt)
        value = .underDefaultKey(try step.store.keyring.rewrap(old, for: context, term: step.keyTerm))
    }
}

extension EncryptionContext {
    init(parameter arn: String) { self.init([Tag(key: TagKey("PARAMETER_ARN"), value: arn)]) }
}

extension ValueContext {
    /// The number of a version is not known until it is applied. The sealed row binds the value to that.
    fileprivate init(parameter arn: String, createdAt: Timestamp) {
        self.init(arn: arn, versionID: "", kind: .string, createdAtMilliseconds: createdAt.millisecondsSince1970)
    }
}

/// The data keys of values in a rotation of the cluster's keys.
extension SweepRule {
    static let parameters = renewing(.parameters) { row, step, bytes in
        var record = try ParameterRecord(decoding: row.span.bytes)
        try record.current.renewDataKey(of: record.id, in: step)
        record.encode(to: &bytes)
    }

    static let parameterVersions = renewing(.parameterVersions) { row, step, bytes in
        guard row != OlderVersion.lostRow else { return bytes += row }
        var older = try OlderVersion(decoding: row.span.bytes)
        try older.version.renewDataKey(of: older.id, in: step)
        older.encode(to: &bytes)
    }

    private static func renewing(_ table: SweptTable, _ renew: @escaping @Sendable ([UInt8], Transition, inout [UInt8]) throws -> Void) -> SweepRule {
        SweepRule(table, letsReadsPass: true) { row, transition, txn in
            try transition.reseal(row, in: &txn) { plaintext, step in
                var bytes: [UInt8] = []
                try renew(plaintext, step, &bytes)
                return bytes
            }.effort
        }
    }
}

extension StateStore {
    /// Decrypts one value, to prove that it can be.
    ///
    /// - Returns: False for a value under a KMS key that does not exist.
    func checkValue(of version: ParameterVersion, in record: ParameterRecord, _ txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        var material: KeyMaterial?
        if let generation = version.value.generation {
            material = try self.material(generation, in: txn)
            guard material != nil else { return false }
        }
        _ = try version.plaintext(of: record.id.arn(in: scope), under: material, keyring)
        return true
    }

    /// Decrypts every version of every parameter.
    func openAllParameters() throws -> TableCheck {
        var check = TableCheck(rowCount: 0, valueCount: 0, lostValueCount: 0)
        try environment.read { txn in
            try tables.parameters.raw.forEach(in: txn) { key, sealed in
                let record = try parameter(sealed: sealed, at: key)
                check.rowCount += 1
                for number in record.versions {
                    guard let version = try version(number, of: record, in: txn) else { continue }
                    if try checkValue(of: version, in: record, txn) { check.valueCount += 1 } else { check.lostValueCount += 1 }
                }
                return .continue
            }
        }
        return check
    }
}
