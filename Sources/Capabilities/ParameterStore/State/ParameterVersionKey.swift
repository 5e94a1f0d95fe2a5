package import KMS
internal import LMDB
package import State

/// The protection of one version of a parameter, for `conclave access who-can`.
package struct ParameterVersionKey: Sendable {
    package let version: Int64
    /// Nil if reading the version needs no KMS permission.
    package let key: KeyID?
    /// The version's `KeyId`.
    package let keyName: String?
    package let context: EncryptionContext
    /// Whether a standby replica refuses to decrypt the version.
    package let isWithheld: Bool
}

extension ParameterVersionKey {
    /// Describes the first version of a parameter that does not exist yet.
    package init(planned key: KeyID?, of id: ParameterID, in scope: ARNScope) {
        self.init(
            version: 1, key: key, keyName: nil, context: EncryptionContext(parameter: id.arn(in: scope)),
            isWithheld: false)
    }
}

extension ParameterQueries {
    /// Returns the newest version for each distinct protection, starting with the current one. Empty if the parameter
    /// does not exist.
    package func versionKeys(of id: ParameterID) throws -> [ParameterVersionKey] {
        try store.environment.read { txn in
            guard let record = try parameter(id, in: txn) else { return [] }
            var keys: [ParameterVersionKey] = []
            for number in record.retainedVersions.reversed() {
                guard let version = try version(number, of: record, in: txn) else { continue }
                let next = ParameterVersionKey(
                    version: number, key: version.value.generation?.key, keyName: version.settings.keyID,
                    context: EncryptionContext(parameter: id.arn(in: store.scope)),
                    isWithheld: record.withheldVersions.contains(number))
                let isRepeated = keys.contains {
                    $0.key == next.key && $0.keyName == next.keyName && $0.isWithheld == next.isWithheld
                }
                if !isRepeated { keys.append(next) }
            }
            return keys
        }
    }
}
