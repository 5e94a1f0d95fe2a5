package import AuditTrail
internal import Keyring

/// What records say of secrets. `apply` writes these fields, too, so they follow the rules of ``FeatureLevel``.
extension AuditFields {
    package mutating func add(secret arn: SecretARN) {
        add(.account, arn.account.description)
        add(.secret, arn.name.rawValue)
        add(.resource, arn.description)
    }

    package mutating func add(reading value: StoredValue) {
        add(secret: value.arn)
        add(.versionRead, value.versionID.rawValue)
        add(.key, value.value.keyReference)
    }

    /// What a command has done to a secret.
    package mutating func add(_ outcome: Outcome, of command: Command) {
        switch outcome {
        case .secret(let arn), .deletion(let arn, _):
            add(secret: arn)
            if case .updateSecretVersionStage(let move) = command, let version = move.moveTo { add(version, [move.stage]) }
        case .version(let arn, let version, let labels):
            add(secret: arn)
            add(version, labels)
            add(.key, command.newVersion?.value.keyReference)
        case .done, .node, .session, .deliveries, .failed: break
        }
    }

    private mutating func add(_ version: VersionID, _ labels: [StagingLabel]) {
        add(.versionWritten, version.rawValue)
        for label in labels { add(.label, label.rawValue) }
    }
}

extension Command {
    fileprivate var newVersion: NewVersion? {
        switch self {
        case .createSecret(let command), .region(.createSecret(let command, _)): command.version
        case .putSecretValue(let command): command.version
        case .updateSecret(let command): command.version
        default: nil
        }
    }
}
