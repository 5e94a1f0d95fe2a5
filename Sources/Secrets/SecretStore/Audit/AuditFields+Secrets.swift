package import AuditTrail
internal import Keyring

/// What records say of secrets. `apply` writes these fields, too, so they follow the rules of ``FeatureLevel``.
extension AuditFields {
    package mutating func add(secret arn: SecretARN) {
        add(.account, arn.account.description)
        add(.secret, arn.name.rawValue)
        arn.withUTF8 { add(.resource, utf8: $0) }
    }

    package mutating func add(reading value: StoredValue) {
        add(secret: value.arn)
        add(.versionRead, value.versionID.rawValue)
        add(key: value.value.keyReference, of: value.arn)
    }

    /// The key's account sees the record, too.
    package mutating func add(key: KeyName, in scope: ARNScope) {
        add(.account, key.account.description)
        add(.resource, key.arn(in: scope))
    }

    private mutating func add(key reference: String?, of secret: SecretARN) {
        add(.key, reference)
        guard let reference, let generation = KeyGeneration(reference: reference) else { return }
        add(key: .key(generation.key), in: ARNScope(partition: secret.partition, region: secret.region))
    }

    /// What a command has done to a secret.
    package mutating func add(_ outcome: Outcome, of command: Command) {
        switch outcome {
        case .secret(let arn), .deletion(let arn, _):
            add(secret: arn)
            if case .updateSecretVersionStage(let move) = command, let version = move.moveTo { add(version, [move.stage]) }
            if case .changeSecretKey(let change) = command { add(key: change.moves.first?.keyReference, of: arn) }
        case .version(let arn, let version, let labels):
            add(secret: arn)
            add(version, labels)
            add(key: command.newVersion?.value.keyReference, of: arn)
        case .done, .node, .session, .deliveries, .failed: break
        }
    }

    private mutating func add(_ version: VersionID, _ labels: [StagingLabel]) {
        version.withUTF8 { add(.versionWritten, utf8: $0) }
        for label in labels { add(.label, label.rawValue) }
    }
}

extension Command {
    var newVersion: NewVersion? {
        switch self {
        case .createSecret(let command), .region(.createSecret(let command, _)): command.version
        case .putSecretValue(let command): command.version
        case .updateSecret(let command): command.version
        case .changeSecretKey(let command): command.update.version
        default: nil
        }
    }
}
