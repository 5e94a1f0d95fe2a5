package import AuditRecords
package import Crypto
package import Keyring
package import LMDB
package import State

extension SecretCommand: StateCommand {
    package func effects(in schema: Schema) -> CommandEffects {
        let (permissionChange, commitMode): (CommandEffects.PermissionChange, CommandEffects.CommitMode) =
            switch self {
            case .putSecretValue: (.unchanged, .onDemand)
            case .createSecret, .updateSecretVersionStage, .deleteSecret, .restoreSecret, .purgeDeletedSecret:
                (.unchanged, .batched)
            case .updateSecret(let change): (change.type == nil ? .unchanged : .resourceAttributes, .batched)
            case .tagResource, .untagResource: (.resourceAttributes, .batched)
            case .putResourcePolicy, .deleteResourcePolicy: (.resourcePolicy, .batched)
            // Writers look up a secret's key without waiting for a commit, so the change must be committed before the
            // response.
            case .changeSecretKey: (.resourceAttributes, .beforeResponse)
            case .recordAccess: (.unchanged, .accessDates)
            }
        return CommandEffects(
            resource: secretName?.rawValue, otherResources: [], permissions: permissionChange, commit: commitMode)
    }

    package var lowDiskExemption: Revocation? {
        switch self {
        case .putResourcePolicy, .deleteResourcePolicy, .tagResource, .untagResource: .policy
        case .createSecret, .putSecretValue, .updateSecret, .updateSecretVersionStage, .deleteSecret, .restoreSecret,
            .recordAccess,
            .purgeDeletedSecret, .changeSecretKey:
            nil
        }
    }

    package var requiresConfirmedTime: Bool { true }

    package func wrappedKeys(of account: AccountID) -> [WrappedKey] {
        let dataKey = WrappedKey.dataKey(of: newVersion?.value)
        guard case .changeSecretKey(let change) = self else { return dataKey }
        return dataKey + WrappedKey.all(change.rewrappedKeys.map(\.wrappedDataKey), in: .secrets)
    }

    package func resourceFingerprint(in transition: Transition, _ txn: borrowing WriteTransaction) throws -> Digest? {
        // PutSecretValue, the most frequent command, checks the permit itself, using the record that it decrypts
        // anyway.
        if case .putSecretValue = self { return nil }
        return try transition.accessFingerprint(ofSecret: secretName, in: txn)
    }

    package func apply(in transition: inout Transition, _ txn: inout WriteTransaction) throws -> Outcome {
        try transition.execute(self, in: &txn)
    }
    package func recordSystemEvents(of outcome: Outcome, in transition: inout Transition) {}

    package func addAuditFields(_ outcome: Outcome, in fields: inout AuditFields) {
        guard let answer = outcome.secretAnswer else { return }
        fields.add(answer, writing: newVersion)
        guard case .secret(let arn) = answer else { return }
        if case .updateSecretVersionStage(let move) = self, let version = move.moveTo {
            fields.add(version, [move.stage])
        }
        if case .changeSecretKey(let change) = self {
            fields.add(key: change.rewrappedKeys.first?.keyReference, of: arn)
        }
    }

    /// The secret that the command changes; nil for `recordAccess`.
    package var secretName: SecretName? {
        switch self {
        case .createSecret(let command): command.secret.name
        case .putSecretValue(let command): command.secret.name
        case .updateSecret(let command): command.secret.name
        case .changeSecretKey(let command): command.update.secret.name
        case .updateSecretVersionStage(let command): command.secret.name
        case .deleteSecret(let secretName, _), .restoreSecret(let secretName), .tagResource(let secretName, _),
            .untagResource(let secretName, _),
            .putResourcePolicy(let secretName, _), .deleteResourcePolicy(let secretName),
            .purgeDeletedSecret(let secretName):
            secretName.name
        case .recordAccess: nil
        }
    }

    /// The new version that the command carries, if any.
    package var newVersion: NewVersion? {
        switch self {
        case .createSecret(let command): command.version
        case .putSecretValue(let command): command.version
        case .updateSecret(let command): command.version
        case .changeSecretKey(let command): command.update.version
        case .updateSecretVersionStage, .deleteSecret, .restoreSecret, .tagResource, .untagResource, .putResourcePolicy,
            .deleteResourcePolicy,
            .recordAccess, .purgeDeletedSecret:
            nil
        }
    }
}

extension WrappedKey {
    /// Returns the data key of a value, if there is a value and its data key is wrapped by the cluster's keys.
    package static func dataKey(of value: EncryptedValue?) -> [WrappedKey] {
        guard let value, let key = WrappedKey(value.wrappedDataKey.span.bytes, in: .secrets) else { return [] }
        return [key]
    }
}

extension Transition {
    fileprivate mutating func execute(_ command: SecretCommand, in txn: inout WriteTransaction) throws -> Outcome {
        switch command {
        case .createSecret(let command): try createSecret(command, in: &txn)
        case .putSecretValue(let command): try putSecretValue(command, in: &txn)
        case .updateSecret(let command): try updateSecret(command, in: &txn)
        case .updateSecretVersionStage(let command): try updateSecretVersionStage(command, in: &txn)
        case .deleteSecret(let secret, .afterWindow(let days)):
            try scheduleDeletion(of: secret, days: Int(days), in: &txn)
        case .deleteSecret(let secret, .immediately): try deleteImmediately(secret, in: &txn)
        case .restoreSecret(let secret): try restoreSecret(secret, in: &txn)
        case .tagResource(let secret, let tags): try tagResource(secret, tags, in: &txn)
        case .untagResource(let secret, let keys): try untagResource(secret, keys, in: &txn)
        case .putResourcePolicy(let secret, let policy): try putResourcePolicy(policy, on: secret, in: &txn)
        case .deleteResourcePolicy(let secret): try deleteResourcePolicy(of: secret, in: &txn)
        case .recordAccess(let accessMarks, let day): try recordAccess(accessMarks, on: day, in: &txn)
        case .purgeDeletedSecret(let secret): try purgeDeletedSecret(secret, in: &txn)
        case .changeSecretKey(let command): try changeSecretKey(command, in: &txn)
        }
    }
}
