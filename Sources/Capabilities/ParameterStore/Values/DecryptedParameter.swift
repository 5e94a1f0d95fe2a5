package import Crypto
internal import KMS
internal import Keyring
package import LMDB
package import State

/// A parameter with the plaintext of its versions, for the server's own use. Decrypting it is not authorized, and does
/// not count as a read.
package struct DecryptedParameter {
    package struct Version {
        package let number: Int64
        package let createdAt: Timestamp
        package let author: String
        package let labels: [String]
        package let isStringList: Bool
        /// Nil if the version's KMS key is deleted. A disabled key still decrypts.
        package let value: SecretBytes?
    }

    package let id: ParameterID
    /// Oldest first, without lost versions.
    package var versions: [Version] = []
    /// Nil unless the parameter is a read-only replica.
    package var primaryRegion: String?
}

extension ParameterQueries {
    package func id(at key: [UInt8], in txn: borrowing ReadTransaction) throws -> ParameterID? {
        try parameter(at: key.span.bytes, in: txn)?.id
    }

    package func decryptedParameter(_ id: ParameterID, in txn: borrowing ReadTransaction) throws -> DecryptedParameter?
    {
        guard let record = try parameter(id, in: txn) else { return nil }
        var parameter = DecryptedParameter(id: id, primaryRegion: try primaryRegion(of: record, in: txn))
        for number in record.retainedVersions {
            guard let version = try version(number, of: record, in: txn) else { continue }
            parameter.versions.append(try decrypt(version, of: id, record.labels, in: txn))
        }
        return parameter
    }

    package func decryptedCurrentVersion(of id: ParameterID, in txn: borrowing ReadTransaction) throws
        -> DecryptedParameter.Version?
    {
        guard let record = try parameter(id, in: txn) else { return nil }
        return try decrypt(record.currentVersion, of: id, record.labels, in: txn)
    }

    package func decryptedParameter(_ archived: ArchivedParameter, in txn: borrowing ReadTransaction) throws
        -> DecryptedParameter
    {
        var parameter = DecryptedParameter(id: archived.id)
        for number in archived.retainedVersions {
            guard let version = try olderVersion(number, of: archived.number, in: txn) else { continue }
            parameter.versions.append(try decrypt(version, of: archived.id, archived.labels, in: txn))
        }
        return parameter
    }

    private func decrypt(
        _ version: ParameterVersion, of id: ParameterID, _ labels: [ParameterLabel], in txn: borrowing ReadTransaction
    ) throws -> DecryptedParameter.Version {
        var material: KeyMaterial?
        if let generation = version.value.generation { material = try store.kms.material(generation, in: txn) }
        let isKeyDeleted = version.value.generation != nil && material == nil
        return DecryptedParameter.Version(
            number: version.number, createdAt: version.createdAt, author: version.author,
            labels: labels.filter { $0.version == version.number }.map(\.name),
            isStringList: version.settings.type == .stringList,
            value: isKeyDeleted
                ? nil : try version.plaintext(of: id.arn(in: store.scope), under: material, store.keyring))
    }
}
