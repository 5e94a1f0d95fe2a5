package import AuditRecords
internal import KMS
internal import Keyring
package import State

/// The audit fields about secrets. `apply` writes these fields too, so changes to them follow the rules of
/// ``FeatureLevel``.
extension AuditFields {
    package mutating func add(secret arn: SecretARN) {
        add(.account, arn.account.description)
        add(.secret, arn.name.rawValue)
        arn.withUTF8 { add(.resource, utf8: $0) }
    }

    package mutating func add(reading version: StoredVersion) {
        add(secret: version.arn)
        version.versionID.withUTF8 { add(.versionRead, utf8: $0) }
        add(key: version.keyReference, of: version.arn)
    }

    mutating func add(key reference: String?, of secret: SecretARN) {
        add(.key, reference)
        guard let reference, let generation = KeyGeneration(reference: reference) else { return }
        add(key: .key(generation.key), in: ARNScope(partition: secret.partition, region: secret.region))
    }

    /// Records the effect of a command on a secret.
    ///
    /// - Parameter newVersion: The version that the command carried, if its key should be audited.
    package mutating func add(_ answer: SecretAnswer, writing newVersion: NewVersion?) {
        switch answer {
        case .secret(let arn), .deletion(let arn, _): add(secret: arn)
        case .version(let arn, let version, let labels):
            add(secret: arn)
            add(version, labels)
            add(key: newVersion?.value.keyReference, of: arn)
        }
    }

    mutating func add(_ version: VersionID, _ labels: [StagingLabel]) {
        version.withUTF8 { add(.versionWritten, utf8: $0) }
        for label in labels { add(.label, label.rawValue) }
    }
}

extension Transition {
    /// Audits a system event: something that Secrets Manager did on its own.
    package mutating func auditSecretEvent(
        _ action: some AuditAction, on secret: SecretARN, _ details: KeyValuePairs<String, String?> = [:],
        error: String? = nil
    ) {
        recordSystemEvent(action, of: "secretsmanager", details, error: error) { $0.add(secret: secret) }
    }
}
