package import ByteCodec
package import Crypto
import KMS
package import Keyring
package import LMDB
package import State

/// A secret with its policy and all its versions. The values are still encrypted.
package struct WholeSecret: Sendable {
    /// Includes the unlabelled versions. All versions are in the order in which they were written.
    package var record: SecretRecord
    package let arn: SecretARN
    package var policy: String?
    fileprivate var values: [(version: SecretVersion, value: EncryptedValue, material: KeyMaterial?)] = []

    /// How many versions are under KMS keys that were deleted.
    package var undecryptableCount: Int { record.versions.count - values.count }

    /// Returns the material of the KMS key that a version is encrypted under; nil for the default key.
    package func material(of id: VersionID) -> KeyMaterial? { values.first { $0.version.id == id }?.material }

    /// Decrypts one version's value, even if its KMS key is disabled. Returns nil if that key is deleted.
    package func plaintext(of id: VersionID, with keyring: Keyring) throws(KeyringError) -> SecretBytes? {
        guard let (version, value, material) = values.first(where: { $0.version.id == id }) else { return nil }
        return try ValueCipher(keyring).plaintext(
            of: value, version: id, kind: version.kind, createdAt: version.createdAt, in: arn, under: material)
    }

    /// Decrypts the value of each version whose key still exists, even if that key is disabled.
    ///
    /// - Throws: `KeyringError`, or any error from `body`.
    package func forEachPlaintext(with keyring: Keyring, _ body: (SecretVersion, SecretBytes) throws -> Void) throws {
        let cipher = ValueCipher(keyring)
        for (version, value, material) in values {
            let bytes = try cipher.plaintext(
                of: value, version: version.id, kind: version.kind, createdAt: version.createdAt, in: arn,
                under: material)
            try body(version, bytes)
        }
    }
}

extension WholeSecret {
    /// Encodes the secret for a temporary file. The values stay encrypted, and key material is omitted.
    package func encode(to bytes: inout [UInt8]) {
        var head = record
        head.versions = []
        head.others = .separateRows(VersionIndex())
        var headBytes: [UInt8] = []
        head.encode(to: &headBytes)
        bytes.write(field: headBytes, length: .uint32)
        bytes.write(optional: policy) { $0.write($1) }
        bytes.write(list: record.versions) { bytes, version in
            version.encode(to: &bytes)
            bytes.write(optional: values.first { $0.version.id == version.id }?.value) { $0.write($1) }
        }
    }

    /// Decodes the output of ``encode(to:)``, and looks up the KMS keys in `store`.
    package init(from reader: inout ByteReader, keysIn store: StateStore) throws {
        let headBytes = try reader.field(length: .uint32, max: .max)
        record = try SecretRecord(decoding: headBytes.span.bytes)
        arn = store.secrets.arn(of: record)
        policy = try reader.optionalText(max: StateLimits.policyBytesMax)
        for _ in 0..<(try reader.count(max: .max)) {
            let version = try reader.secretVersion()
            record.versions.append(version)
            guard try reader.flag() else { continue }
            let value = try reader.encryptedValue()
            let generation = KeyGeneration(reference: value.keyReference)
            let material = try generation.flatMap { try store.kms.material($0) }
            if generation == nil || material != nil { values.append((version, value, material)) }
        }
    }
}

extension SecretQueries {
    /// Returns the secrets with that name in all accounts, including those scheduled for deletion.
    package func wholeSecrets(named name: SecretName) throws -> [WholeSecret] {
        try store.accounts().compactMap { account in try wholeSecret(SecretKey(account: account, name: name)) }
    }

    package func wholeSecret(_ key: SecretKey) throws -> WholeSecret? {
        try store.environment.read { txn in
            guard let record = try record(key, in: txn) else { return nil }
            return try loadWholeSecret(record, in: txn)
        }
    }

    /// Visits the record of every secret, without its unlabelled versions.
    package func forEachSecret(_ visit: (SecretRecord) throws -> Void) throws {
        try store.environment.read { txn in
            try store.tables.secrets.raw.forEach(in: txn) { key, _ in
                if let record = try record(row: key.array, in: txn) { try visit(record) }
                return .continue
            }
        }
    }

    /// Verifies that every value of every secret decrypts. Keeps no plaintext.
    func verifyAllValues() throws -> TableCheck {
        var secretCount = 0
        var valueCount = 0
        var lostValueCount = 0
        try store.environment.read { txn in
            try store.tables.secrets.raw.forEach(in: txn) { key, _ in
                guard let record = try record(row: key.array, in: txn) else {
                    throw StoreError.corrupted(table: store.tables.secrets.name)
                }
                secretCount += 1
                do {
                    let secret = try loadWholeSecret(record, in: txn)
                    try secret.forEachPlaintext(with: store.keyring) { _, _ in valueCount += 1 }
                    lostValueCount += secret.undecryptableCount
                } catch  where StateDamage(error) != nil {
                    throw StateDamage(cause: "a version of \(arn(of: record)) is missing or does not decrypt")
                }
                return .continue
            }
        }
        return TableCheck(rowCount: secretCount, valueCount: valueCount, destroyedValueCount: lostValueCount)
    }

    /// Verifies that one value decrypts.
    ///
    /// - Returns: False if the value's KMS key does not exist.
    func checkValue(of version: SecretVersion, in record: SecretRecord, _ txn: borrowing WriteTransaction) throws
        -> Bool
    {
        guard let value = try encryptedValue(of: version, in: txn) else {
            throw StoreError.corrupted(table: store.tables.values.name)
        }
        let generation = KeyGeneration(reference: value.keyReference)
        if let generation, try store.kms.key(generation.key, in: txn) == nil { return false }
        _ = try valueCipher.plaintext(
            of: value, version: version.id, kind: version.kind, createdAt: version.createdAt, in: arn(of: record),
            under: try generation.flatMap { try store.kms.material($0, in: txn) })
        return true
    }

    package func loadWholeSecret(_ storedRecord: SecretRecord, in txn: borrowing some Transaction & ~Copyable) throws
        -> WholeSecret
    {
        var record = storedRecord
        try loadVersions(into: &record, in: txn)
        let policy = try store.open(store.tables.policies, key: StateKeys.number(record.number).span.bytes, in: txn)
        var wholeSecret = WholeSecret(
            record: record, arn: arn(of: record), policy: policy.map { String(decoding: $0, as: UTF8.self) })
        for version in record.versions {
            guard let value = try encryptedValue(of: version, in: txn) else {
                throw StoreError.corrupted(table: store.tables.values.name)
            }
            guard let generation = KeyGeneration(reference: value.keyReference) else {
                wholeSecret.values.append((version, value, nil))
                continue
            }
            if try store.kms.key(generation.key, in: txn) != nil {
                wholeSecret.values.append((version, value, try store.kms.material(generation, in: txn)))
            }
        }
        return wholeSecret
    }
}
