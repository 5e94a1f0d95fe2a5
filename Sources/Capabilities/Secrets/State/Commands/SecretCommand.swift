package import State

/// A change to a secret of the mutation's account. Nil members were absent from the request.
package enum SecretCommand: Equatable, Sendable {
    case createSecret(CreateSecret)
    case putSecretValue(PutSecretValue)
    case updateSecret(UpdateSecret)
    case updateSecretVersionStage(UpdateSecretVersionStage)
    case deleteSecret(SecretReference, DeletionMode)
    case restoreSecret(SecretReference)
    /// Adds tags, or replaces the values of existing ones.
    case tagResource(SecretReference, [Tag])
    /// Unknown keys are ignored.
    case untagResource(SecretReference, [TagKey])
    /// Replaces the policy named `default`, the only one that can be written.
    case putResourcePolicy(SecretReference, policy: String)
    case deleteResourcePolicy(SecretReference)
    /// Advances `LastAccessedDate` of secrets and versions to `day`. Skips those that no longer exist or have a later
    /// date.
    case recordAccess([AccessMark], day: UTCDay)
    /// Removes a secret whose deletion date has passed at the mutation's time; does nothing otherwise.
    case purgeDeletedSecret(SecretReference)
    indirect case changeSecretKey(ChangeSecretKey)
}

extension Command {
    package static func createSecret(_ command: CreateSecret) -> Command {
        Command(SecretCommand.createSecret(command))
    }
    package static func putSecretValue(_ command: PutSecretValue) -> Command {
        Command(SecretCommand.putSecretValue(command))
    }
    package static func updateSecret(_ command: UpdateSecret) -> Command {
        Command(SecretCommand.updateSecret(command))
    }
    package static func changeSecretKey(_ command: ChangeSecretKey) -> Command {
        Command(SecretCommand.changeSecretKey(command))
    }
    package static func restoreSecret(_ secret: SecretReference) -> Command {
        Command(SecretCommand.restoreSecret(secret))
    }
    static func purgeDeletedSecret(_ secret: SecretReference) -> Command {
        Command(SecretCommand.purgeDeletedSecret(secret))
    }
    package static func deleteSecret(_ secret: SecretReference, _ mode: DeletionMode) -> Command {
        Command(SecretCommand.deleteSecret(secret, mode))
    }
    package static func tagResource(_ secret: SecretReference, _ tags: [Tag]) -> Command {
        Command(SecretCommand.tagResource(secret, tags))
    }
    package static func untagResource(_ secret: SecretReference, _ keys: [TagKey]) -> Command {
        Command(SecretCommand.untagResource(secret, keys))
    }
    package static func deleteResourcePolicy(_ secret: SecretReference) -> Command {
        Command(SecretCommand.deleteResourcePolicy(secret))
    }
    package static func recordAccess(_ marks: [AccessMark], day: UTCDay) -> Command {
        Command(SecretCommand.recordAccess(marks, day: day))
    }

    package static func putResourcePolicy(_ secret: SecretReference, policy: String) -> Command {
        Command(SecretCommand.putResourcePolicy(secret, policy: policy))
    }

    package static func updateSecretVersionStage(_ command: UpdateSecretVersionStage) -> Command {
        Command(SecretCommand.updateSecretVersionStage(command))
    }
}
