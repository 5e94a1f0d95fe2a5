package import API
internal import Replicas
internal import Rotation
internal import Secrets

extension Service {
    /// AWS Secrets Manager (behaviour 1.1).
    package static let secretsManager = Service(
        name: "secretsmanager", format: .json(targetPrefix: "secretsmanager."),
        operations: [
            CreateSecretOperation.self,
            GetSecretValue.self,
            BatchGetSecretValue.self,
            PutSecretValue.self,
            UpdateSecretOperation.self,
            UpdateSecretVersionStage.self,
            DescribeSecret.self,
            ListSecrets.self,
            ListSecretVersionIds.self,
            DeleteSecret.self,
            RestoreSecret.self,
            TagResource.self,
            UntagResource.self,
            PutResourcePolicy.self,
            GetResourcePolicy.self,
            DeleteResourcePolicy.self,
            ListResourcePolicies.self,
            ValidateResourcePolicy.self,
            GetRandomPassword.self,
        ] + rotationOperations + replicaOperations,
        writeMode: .optimistic, answersWritesEarly: true,
        recordedParameters: RecordedParameters(
            """
            AddReplicaRegions AutomaticallyAfterDays BlockPublicPolicy ClientRequestToken CrossAccountPrimaryARN CrossAccountReplicaARN Description
            Duration Filters ForceDeleteWithoutRecovery ForceOverwriteReplicaSecret IncludeDeprecated IncludePlannedDeletion Key KmsKeyId MaxResults
            MoveToVersionId Name PasswordLength PolicyName RecoveryWindowInDays Region RemoveFromVersionId RemoveReplicaRegions ReplicaRestriction
            ReplicationRoleARN ResourcePolicy RotateImmediately RotationLambdaARN RotationRules ScheduleExpression SecretId SecretIdList SortBy
            EndPrevious Force KeepIfHeld KeepIfNeeded Leavers OldLogin ResumeRotation SortOrder TagKeys Tags Type UnlessInUse Value VersionId VersionStage VersionStages
            """,
            policies: ["ResourcePolicy"]),
        secretMembers: Shapes.secretMembers, requiredComponents: secretComponents
    ).servingFailover(except: replicaOperations)
}
