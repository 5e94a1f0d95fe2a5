import IAM
import Keyring
import Logging
import MemoryLog
import ParameterStore
import Replicas
import SecretsManager

@testable import API
@testable import APISupport
@testable import KMS
@testable import Providers
@testable import Rotation
@testable import Secrets
@testable import State

extension Schema {
    /// The state of Secrets Manager and of the capabilities that it builds on, in the executable's order.
    static func secretsManager(and others: [StateDescription] = []) -> Schema {
        Schema(
            [
                ProvidersCapability.stateDescription, IAMCapability.stateDescription, KMSState.description,
                SecretsState.description(observers: [RotationSecretObserver(), ReplicasSecretObserver()]),
                RotationState.description, ReplicasState.description(),
                ParameterState.description(observers: [ReplicasParameterObserver()]),
            ] + others)
    }
}

extension TestService {
    /// Offers Secrets Manager and the services that it builds on: IAM, STS, KMS and Lambda.
    ///
    /// - Parameter extra: A test service to offer in addition.
    convenience init(
        otherState: [StateDescription] = [], logger: Logger? = nil,
        extra: (service: Service, component: any Component)? = nil,
        wrap: (MemoryLog) -> any ReplicatedLog = { $0 }
    ) throws {
        var offered =
            IAMCapability.services + KMSCapability.services + RotationCapability.services
            + SecretsManagerCapability.services
        if let extra { offered.append(extra.service) }
        try self.init(
            schema: .secretsManager(and: otherState), offering: offered, logger: logger, wrap: wrap
        ) {
            store, log, clock, quiet in
            let applier = log.applier
            var components: [any Component] = [
                KMSKeyCache(store: store, applier: applier),
                AccessRecorder(
                    log: log, keyTerm: store.keyring.currentTerm, clock: { clock.now },
                    whenVisible: { applier.whenEverythingIsVisible($0) }),
                SecretPolicyPresenceCache(store: store, applier: applier),
                RunnerRegistry { _ in [] },
                FunctionSessions(),
                IdentityProviders(
                    handle: StateHandle(store: store, log: log, visibility: applier) { clock.now }, logger: quiet),
            ]
            if let extra { components.append(extra.component) }
            return components
        }
    }

    /// Stores the last-accessed days of all reads so far.
    func storeAccessDays() async throws {
        services.state.component(AccessRecorder.self).flush()
        // Propose one more mutation: once it completes, the flushed ones have been applied.
        try await makeAccount(Self.account)
    }
}
