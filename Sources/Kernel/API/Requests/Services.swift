internal import Keyring
package import State

/// The shared dependencies of all API operations. There is one instance per process. Thread-safe.
package final class Services: Sendable {
    package let state: ReplicatedState
    /// Gives access to the state for work that is not part of a call.
    package let handle: StateHandle
    /// The services of all capabilities.
    package let offered: [Service]
    let recordedParameters: RecordedParameters
    package let admission: AdmissionControl
    package let pageTokens: PageTokens
    package let sessionKeys: SessionKeyDirectory
    package let identities: IdentityDirectory
    package let authorizer: Authorizer
    package let changes: ChangeQueue
    package let quota: RequestQuota
    let longPollQuota: RequestQuota
    let lastUses: LastUseRecorder
    /// Nil on a node without an audit trail.
    package let recorder: CallRecorder?
    /// Whether schedules and waiting periods may be shorter than AWS allows, for testing.
    package let takesShortSchedules: Bool
    private let clock: @Sendable () -> Timestamp

    /// - Parameters:
    ///   - requestsPerSecondMax: The limit for each user and role; 0 for no limit.
    ///   - watchersMax: The limit on concurrent watchers, across all callers.
    ///   - clock: The wall clock.
    package init(
        state: ReplicatedState, offering offered: [Service], requestsPerSecondMax: Int = 0, watchersMax: Int = 20_000,
        takesShortSchedules: Bool = false, recorder: CallRecorder? = nil, clock: @escaping @Sendable () -> Timestamp
    ) {
        for refusal in state.store.schema.refusals {
            precondition(refusal is any APIRefusal.Type, "\(refusal) must conform to APIRefusal")
        }
        for service in offered {
            for kind in service.components {
                precondition(state.has(kind), "\(service.name) needs \(kind), which no capability makes")
            }
        }
        self.state = state
        self.offered = offered
        self.recorder = recorder
        self.takesShortSchedules = takesShortSchedules
        self.clock = clock
        handle = StateHandle(store: state.store, log: state.log, visibility: state.applier, clock: clock)
        recordedParameters = RecordedParameters(joining: offered.map(\.recorded))
        identities = IdentityDirectory(
            store: state.store, applier: state.applier, signIns: state.components(of: (any SignInRegistry).self).first)
        authorizer = Authorizer(
            directory: identities, applier: state.applier,
            runnerSessions: state.components(of: (any RunnerSessionIssuer).self).first)
        changes = ChangeQueue(journal: state.store.journal)
        admission = AdmissionControl(watchersMax: watchersMax)
        quota = RequestQuota(perSecondMax: requestsPerSecondMax)
        longPollQuota = RequestQuota(perSecondMax: requestsPerSecondMax)
        lastUses = LastUseRecorder(state, identities)
        pageTokens = PageTokens(keyring: state.store.keyring)
        sessionKeys = SessionKeyDirectory(store: state.store, applier: state.applier)
    }

    /// The partition and region of every ARN.
    package var scope: ARNScope { state.store.scope }

    /// Runs periodic work. Call it about once a second; it does not block.
    package func everySecond() {
        for component in state.components { component.everySecond() }
        lastUses.flush(at: now())
        admission.everySecond()
    }

    /// The node's wall clock.
    package func now() -> Timestamp { clock() }
}
