internal import API
internal import AccessGrants
internal import AccessRequests
internal import Apply
internal import ArgumentParser
internal import Audit
internal import Backups
internal import Console
internal import Explain
internal import Exposure
internal import Holds
internal import IAM
internal import KMS
internal import Kubernetes
internal import Notifications
internal import Operator
internal import ParameterStore
internal import Providers
internal import Recovery
internal import Regions
internal import Replicas
internal import Rotation
internal import S3
internal import Seals
internal import Secrets
internal import SecretsManager
internal import SignIn
internal import Watch

extension Conclave: Program, SecretObserverProvider, ParameterObserverProvider, WatchKindProvider {
    /// All capabilities of the program. A node starts them in this order and closes them in reverse order.
    static var capabilities: [any Capability.Type] {
        [
            // Audit is first, because Seals needs its trail in `startEarly`, and nothing may serve before it records.
            AuditCapability.self,
            ProvidersCapability.self,
            IAMCapability.self,
            KMSCapability.self,
            SealsCapability.self,
            SecretsCapability<Conclave>.self,
            RotationCapability.self,
            ReplicasCapability.self,
            SecretsManagerCapability.self,
            ParameterStoreCapability<Conclave>.self,
            WatchCapability<Conclave>.self,
            HoldsCapability.self,
            BackupsCapability<Conclave>.self,
            RecoveryCapability<Conclave>.self,
            SignInCapability.self,
            AccessRequestsCapability.self,
            ExplainCapability.self,
            AccessGrantsCapability.self,
            ExposureCapability.self,
            ConsoleCapability.self,
            KubernetesCapability.self,
            NotificationsCapability.self,
            ApplyCapability.self,
        ]
    }

    static var unsealer: any Unsealer.Type { SealedNode.self }
    static var secretObservers: [any SecretObserver] { [RotationSecretObserver(), ReplicasSecretObserver()] }
    static var parameterObservers: [any ParameterObserver] { [ReplicasParameterObserver()] }
    static var watchKinds: [any WatchKind.Type] { [SecretWatchKind.self, ParameterWatchKind.self] }
}

/// The flags of the capabilities' settings. ArgumentParser finds flags only in properties, so they cannot come from
/// ``Conclave/capabilities``.
struct CapabilityFlags: ParsableArguments {
    @OptionGroup var backups: BackupFlags
    @OptionGroup var audit: AuditFlags
    @OptionGroup(title: S3Options.title) var s3: S3Options
}
