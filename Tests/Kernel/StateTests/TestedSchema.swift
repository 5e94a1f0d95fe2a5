import ByteCodec
import KMS
import Keyring
import LMDB
import Replicas
import Rotation
import Secrets

@testable import Backups
@testable import Seals
@testable import Kubernetes
@testable import State
@testable import StateSupport

extension Schema {
    /// The capabilities whose commands and tables these tests use as sample data.
    static let tested = Schema([
        KMSState.description, SealsState.description,
        SecretsState.description(observers: [RotationSecretObserver(), ReplicasSecretObserver()]),
        RotationState.description, ReplicasState.description(), BackupsState.description,
        KubernetesCapability.stateDescription,
    ])
}

extension StoreFixture {
    convenience init(
        keyring: Keyring = .forTesting(), scope: ARNScope = StoreFixture.scope, layout: FeatureLevel = .newest,
        migrations: [Migration]? = nil
    ) throws {
        try self.init(keyring: keyring, scope: scope, layout: layout, schema: .tested, migrations: migrations)
    }
}

extension StateStore {
    convenience init(environment: Environment, keyring: Keyring, scope: ARNScope) throws {
        try self.init(environment: environment, keyring: keyring, scope: scope, schema: .tested)
    }
}

extension Mutation {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}

extension Outcome {
    init(decoding bytes: RawSpan) throws(DecodingFailure) { try self.init(decoding: bytes, schema: .tested) }
}
