package import Crypto
internal import Keyring
package import KMS
package import LMDB
package import State

/// Reads and encrypts the content that travels between a primary and its replica.
extension ParameterQueries {
    /// Returns the resource number of a parameter, or nil if it does not exist.
    package func number(of id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws -> UInt64? {
        try parameter(id, in: txn)?.parameterNumber
    }

    /// Returns up to `limit` parameters in the order of their row keys, starting after `key`.
    package func list(after key: [UInt8]?, limit: Int, in txn: borrowing some Transaction & ~Copyable) throws
        -> [(key: [UInt8], id: ParameterID, number: UInt64)]
    {
        var rows: [(key: [UInt8], id: ParameterID, number: UInt64)] = []
        let start: Start<[UInt8]> = key.map { .after($0) } ?? .edge
        try store.scan(ParameterRecord.all, from: start, in: txn) { key, record in
            rows.append((key.bytes, record.id, record.parameterNumber))
            return rows.count < limit ? .continue : .stop
        }
        return rows
    }

    package func retainedVersions(of id: ParameterID, in txn: borrowing ReadTransaction) throws -> [Int64] {
        try parameter(id, in: txn).map { Array($0.retainedVersions) } ?? []
    }

    package func expiration(of id: ParameterID) throws -> Timestamp? { try parameter(id)?.currentVersion.expiration }

    /// A parameter as its primary sends it.
    package struct ExportedParameter {
        package var tags: [Tag]
        /// Nil if the key of the current version is unusable.
        package var content: ParameterContent<SecretBytes>?
        /// How many of the requested versions were included or skipped.
        package var visitedCount = 0
        /// Whether a requested version was skipped, because its key is unusable.
        package var hasUnreadableVersion = false
    }

    /// Decrypts a parameter's current version, and as many of `requestedVersions` as fit, but at least one.
    ///
    /// - Parameter keyName: Returns the replica's name for a customer's key, given the key and the version's `KeyId`.
    package func export(
        _ id: ParameterID, requestedVersions: [Int64], byteCountMax: Int, in txn: borrowing ReadTransaction,
        keyName: (KeyID, String?) throws -> String
    ) throws -> ExportedParameter? {
        guard let record = try parameter(id, in: txn) else { return nil }
        let arn = id.arn(in: store.scope)
        func decrypt(_ version: ParameterVersion) throws -> GenericParameterVersion<SecretBytes>? {
            var material: KeyMaterial?
            var keyID = version.settings.keyID.map { _ in ParameterSettings.defaultKeyID }
            if let generation = version.value.generation {
                guard let key = try store.kms.key(generation.key, in: txn), key.failure(in: store.scope) == nil else {
                    return nil
                }
                material = try store.kms.material(generation, in: txn)
                keyID = try keyName(generation.key, version.settings.keyID)
            }
            var copy = version.with(value: try version.plaintext(of: arn, under: material, store.keyring))
            copy.settings.keyID = keyID
            return copy
        }
        var exported = ExportedParameter(tags: record.tags)
        guard let currentVersion = try decrypt(record.currentVersion) else { return exported }
        var versions: [ParameterVersion] = []
        for number in record.retainedVersions.dropLast() {
            guard let version = try version(number, of: record, in: txn) else { continue }
            // A version whose key was destroyed can never be sent.
            if let generation = version.value.generation, try store.kms.key(generation.key, in: txn) == nil { continue }
            versions.append(version)
        }
        var content = ParameterContent(
            labels: record.labels, tags: record.tags,
            history: versions.map { .init(number: $0.number, createdAt: $0.createdAt) },
            currentVersion: currentVersion, olderVersions: [])
        for number in requestedVersions {
            if let version = versions.first(where: { $0.number == number }) {
                if let copy = try decrypt(version) {
                    content.olderVersions.append(copy)
                } else {
                    exported.hasUnreadableVersion = true
                }
            }
            if content.olderVersions.count > 1, content.byteCount(value: \.count) > byteCountMax {
                content.olderVersions.removeLast()
                break
            }
            exported.visitedCount += 1
        }
        exported.content = content
        return exported
    }

    /// Encrypts received content under this region's keys. Older versions whose key is unusable are omitted.
    ///
    /// - Returns: The content, unless the key of the current version is unusable; and the first failure of a key.
    package func encrypt(_ content: ParameterContent<SecretBytes>, for id: ParameterID) throws
        -> (content: ParameterContent<ParameterValue>?, keyFailure: KeyFailure?)
    {
        let arn = id.arn(in: store.scope)
        var keyFailure: KeyFailure?
        func encrypt(_ version: GenericParameterVersion<SecretBytes>) throws -> ParameterVersion? {
            var material: KeyMaterial?
            if let keyID = version.settings.keyID, keyID != ParameterSettings.defaultKeyID {
                do throws(any Error) {
                    // The caller is unknown in this region, so no policy can grant it another account's key.
                    let name = try KeyName(keyID, for: id.account, in: store.scope)
                    if name.account == id.account {
                        material = try store.kms.material(ofKeyNamed: keyID, for: id.account)
                    }
                    guard material != nil else { throw name.notFound(in: store.scope) }
                } catch let failure as KeyFailure {
                    keyFailure = keyFailure ?? failure
                    return nil
                }
            }
            return version.with(
                value: ParameterValue(
                    encrypting: version.value, for: arn, at: version.createdAt, under: material, store.keyring))
        }
        guard let currentVersion = try encrypt(content.currentVersion) else { return (nil, keyFailure) }
        let encrypted = ParameterContent(
            labels: content.labels, tags: content.tags,
            history: content.history.map { .init(number: $0.number, createdAt: $0.createdAt) },
            currentVersion: currentVersion, olderVersions: try content.olderVersions.compactMap(encrypt))
        return (encrypted, keyFailure)
    }

    /// Returns the versions in the primary's history that the replica lacks or withholds, newest first.
    package func missingVersions(of id: ParameterID, comparedTo content: ParameterContent<ParameterValue>) throws
        -> [Int64]
    {
        guard !content.history.isEmpty else { return [] }
        return try store.environment.read { txn in
            guard let record = try parameter(id, in: txn) else { return [] }
            return try content.history.filter {
                try version($0.number, of: record, in: txn)?.createdAt != $0.createdAt
                    || record.withheldVersions.contains($0.number)
            }.map(\.number).sorted(by: >)
        }
    }
}

extension ParameterQueries {
    /// Returns the versions that are encrypted with a customer's key, oldest first, each with its `KeyId`.
    package func customerKeyVersions(of id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws
        -> [(number: Int64, key: KeyID, keyName: String?)]
    {
        guard let record = try parameter(id, in: txn) else { return [] }
        var versions: [(number: Int64, key: KeyID, keyName: String?)] = []
        for number in record.retainedVersions {
            guard let version = try version(number, of: record, in: txn), let key = version.value.generation?.key
            else { continue }
            versions.append((number, key, version.settings.keyID))
        }
        return versions
    }

    package func customerKeys(of archived: ArchivedParameter) throws -> Set<KeyID> {
        try store.environment.read { txn in
            var keys: Set<KeyID> = []
            for number in archived.retainedVersions {
                if let key = try olderVersion(number, of: archived.number, in: txn)?.value.generation?.key {
                    keys.insert(key)
                }
            }
            return keys
        }
    }

    package func hasWithheldVersions(_ id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws -> Bool {
        try parameter(id, in: txn)?.withheldVersions.isEmpty == false
    }

    /// Returns the customer's keys that a replica needs next, each with the name that a version has for it: the current
    /// version's key if the replica lacks that version, and otherwise the other keys of older versions.
    package func missingKeys(
        byReplicaOf id: ParameterID, deliveredUpTo number: UInt64?, in txn: borrowing ReadTransaction
    )
        throws -> [KeyID: String?]
    {
        guard let record = try parameter(id, in: txn) else { return [:] }
        let currentKey = record.currentVersion.value.generation?.key
        if let currentKey, number != UInt64(record.currentVersion.number) {
            return [currentKey: record.currentVersion.settings.keyID]
        }
        var keys: [KeyID: String?] = [:]
        for number in record.retainedVersions.dropLast() {
            guard let version = try version(number, of: record, in: txn), let key = version.value.generation?.key,
                key != currentKey
            else { continue }
            keys.updateValue(version.settings.keyID, forKey: key)
        }
        return keys
    }
}

extension ParameterQueries {
    /// Returns when the first version was written; nil if that is no longer retained, or there is no such parameter.
    package func creationTime(of id: ParameterID, in txn: borrowing ReadTransaction) throws -> Timestamp? {
        guard let record = try parameter(id, in: txn), record.retainedVersions.contains(1) else { return nil }
        return try version(1, of: record, in: txn)?.createdAt
    }
}
