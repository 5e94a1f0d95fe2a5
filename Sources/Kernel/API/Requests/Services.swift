internal import Keyring
package import State

/// The shared dependencies of all API operations. There is one instance per process. Thread-safe.
package final class Services: Sendable {
    package let state: ReplicatedState
    /// Gives access to the state for work that is not part of a call.
    package let stateHandle: StateHandle
    /// The services of all capabilities.
    package let offeredServices: [Service]
    let recordedParameters: RecordedParameters
    package let admission: AdmissionControl
    package let pageTokens: PageTokens
    package let sessionKeys: SessionKeyCache
    package let identities: IdentityCache
    package let authorizer: Authorizer
    package let changeQueue: ChangeQueue
    package let quota: RequestQuota
    let longPollQuota: RequestQuota
    let lastUseRecorder: LastUseRecorder
    let failoverObserver: (any FailoverObserver)?
    /// Nil on a node without an audit trail.
    package let recorder: CallRecorder?
    /// The `short-schedules` setting: whether schedules and waiting periods may be shorter than AWS allows, for
    /// testing.
    package let allowsShortSchedules: Bool
    private let clock: @Sendable () -> Timestamp

    /// - Parameters:
    ///   - requestsPerSecondMax: The limit for each user and role; 0 for no limit.
    ///   - watchersMax: The limit on concurrent watchers, across all callers.
    ///   - clock: The wall clock.
    package init(
        state: ReplicatedState, offering offeredServices: [Service], requestsPerSecondMax: Int = 0,
        watchersMax: Int = 20_000,
        allowsShortSchedules: Bool = false, clock: @escaping @Sendable () -> Timestamp
    ) {
        for refusal in state.store.schema.refusals {
            precondition(refusal is any APIRefusal.Type, "\(refusal) must conform to APIRefusal")
        }
        for service in offeredServices {
            for kind in service.requiredComponents {
                precondition(state.hasComponent(kind), "\(service.name) needs \(kind), which no capability makes")
            }
        }
        self.state = state
        self.offeredServices = offeredServices
        recorder = state.components(of: CallRecorder.self).first
        failoverObserver = state.components(of: (any FailoverObserver).self).first
        self.allowsShortSchedules = allowsShortSchedules
        self.clock = clock
        stateHandle = StateHandle(store: state.store, log: state.log, visibility: state.applier, clock: clock)
        recordedParameters = RecordedParameters(joining: offeredServices.map(\.recordedParameters))
        identities = IdentityCache(
            store: state.store, applier: state.applier, signIns: state.components(of: (any SignInRegistry).self).first,
            approvals: state.components(of: (any ApprovalRegistry).self).first)
        authorizer = Authorizer(
            identityCache: identities, applier: state.applier,
            runnerSessions: state.components(of: (any RunnerSessionIssuer).self).first)
        changeQueue = ChangeQueue(journal: state.store.journal)
        admission = AdmissionControl(watchersMax: watchersMax)
        quota = RequestQuota(perSecondMax: requestsPerSecondMax)
        // Without heartbeats, Conclave's idle clients call every 9 to 10 seconds, which must not throttle a fleet within
        // `watchersMax`.
        let idlePollRate = (watchersMax + 8) / 9
        longPollQuota = RequestQuota(
            perSecondMax: requestsPerSecondMax == 0 ? 0 : max(requestsPerSecondMax, idlePollRate))
        lastUseRecorder = LastUseRecorder(state, identities)
        pageTokens = PageTokens(keyring: state.store.keyring)
        sessionKeys = SessionKeyCache(store: state.store, applier: state.applier)
    }

    /// The partition and region of every ARN.
    package var scope: ARNScope { state.store.scope }

    /// Runs periodic work. Call it about once a second; it does not block.
    package func everySecond() {
        for component in state.components { component.everySecond() }
        lastUseRecorder.flush(at: now())
        admission.dropExpiredEntries()
    }

    /// The node's wall clock.
    package func now() -> Timestamp { clock() }
}
