internal import Audit
internal import Backups
internal import Console
internal import Explain
internal import IAM
internal import KMS
internal import Kubernetes
internal import Operator
internal import ParameterStore
internal import Providers
internal import Replicas
internal import Rotation
internal import Seals
internal import Secrets
internal import SecretsManager
internal import SignIn
internal import Watch

extension Conclave: Program, SecretObserverProvider {
    /// All capabilities of the program. A node starts them in this order and closes them in reverse order.
    static var capabilities: [any Capability.Type] {
        [
            ProvidersCapability.self,
            IAMCapability.self,
            KMSCapability.self,
            SealsCapability.self,
            SecretsCapability<Conclave>.self,
            RotationCapability.self,
            ReplicasCapability.self,
            SecretsManagerCapability.self,
            ParameterStoreCapability.self,
            WatchCapability.self,
            AuditCapability.self,
            BackupsCapability<Conclave>.self,
            SignInCapability.self,
            ExplainCapability.self,
            ConsoleCapability.self,
            KubernetesCapability.self,
        ]
    }

    static var statusFlags: [StatusFlag] { [RotationCapability.pauseFlag] }
    static var secretObservers: [any SecretObserver] { [RotationSecretObserver(), ReplicasSecretObserver()] }
}
