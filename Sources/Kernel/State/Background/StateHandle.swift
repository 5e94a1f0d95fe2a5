internal import Keyring
package import Requests
internal import Telemetry

/// Access to the replicated state for work outside API calls: leader tasks, admin requests and links to other clusters.
///
/// The handle proposes commands on behalf of the cluster itself, and waits until queries of ``store`` see them.
/// Thread-safe.
package struct StateHandle: Sendable {
    package typealias Clock = @Sendable () -> Timestamp
    /// Sleeps for the duration, or until the task is cancelled.
    package typealias Sleep = @Sendable (Duration) async -> Void

    package let store: StateStore
    private var log: any ReplicatedLog
    private let visibility: any StateVisibility
    private var clock: Clock
    private var sleeper: Sleep = { try? await Task.sleep(for: $0) }

    /// - Parameter visibility: The log's ``Applier``.
    /// - Parameter clock: Supplies the timestamps of mutations.
    package init(store: StateStore, log: any ReplicatedLog, visibility: any StateVisibility, clock: @escaping Clock) {
        self.store = store
        self.log = log
        self.visibility = visibility
        self.clock = clock
    }

    /// Returns a copy of the handle that is valid for one leadership.
    ///
    /// - Parameter log: A log that refuses proposals once that leadership is over.
    package func forLeadership(on log: any ReplicatedLog, sleep: @escaping Sleep) -> StateHandle {
        var handle = self
        handle.log = log
        handle.sleeper = sleep
        return handle
    }

    /// Returns a copy of the handle that uses another clock.
    package func timed(by clock: @escaping Clock) -> StateHandle {
        var handle = self
        handle.clock = clock
        return handle
    }

    package var now: Timestamp { clock() }

    /// Sleeps for the duration, or until the task is cancelled.
    package func sleep(_ duration: Duration) async { await sleeper(duration) }

    // MARK: Proposing

    /// Proposes a command and returns its outcome. Queries may not see its changes yet.
    ///
    /// - Parameter time: The mutation's time; ``now`` if nil.
    package func propose(_ command: Command, in account: AccountID = .nobody, at time: Timestamp? = nil)
        async throws(ProposalFailure) -> Outcome
    {
        try await submit(mutation(command, in: account, at: time))
    }

    /// Proposes a command, and returns once queries see its changes.
    package func proposeAndWait(_ command: Command, in account: AccountID = .nobody) async throws(ProposalFailure)
        -> Outcome
    {
        let outcome = try await propose(command, in: account)
        await waitUntilVisible()
        return outcome
    }

    /// Proposes independent commands concurrently and waits for all of them.
    ///
    /// - Returns: The outcomes, in any order.
    /// - Throws: The failure of one proposal. The others may have been applied.
    package func propose(all commands: [(account: AccountID, command: Command)], at time: Timestamp? = nil)
        async throws -> [Outcome]
    {
        try await withThrowingTaskGroup(of: Outcome.self) { group in
            for (account, command) in commands {
                let mutation = mutation(command, in: account, at: time)
                group.addTask { try await submit(mutation) }
            }
            return try await group.reduce(into: []) { $0.append($1) }
        }
    }

    /// Builds the mutation that ``propose(_:in:at:)`` would submit, for callers that must adjust it or cannot wait.
    package func mutation(_ command: Command, in account: AccountID = .nobody, at time: Timestamp? = nil) -> Mutation {
        Mutation(account: account, at: time ?? now, keyTerm: store.keyring.currentTerm, command: command)
    }

    /// Proposes a mutation, and returns its outcome. In a task that handles a request, the request's arrival limits how
    /// late that may happen.
    package func submit(_ mutation: Mutation) async throws(ProposalFailure) -> Outcome {
        var mutation = mutation
        let arrival = RequestArrival.current
        if let arrival {
            guard !arrival.hasStalled else { throw .unavailable }
            mutation.receivedAt = arrival.timeoutStart
        }
        let outcome = try await withCheckedContinuation { continuation in
            log.propose(mutation) { continuation.resume(returning: $0) }
        }.get()
        if case .failed = outcome { return outcome }
        arrival?.recordSuccessfulWrite()
        return outcome
    }

    // MARK: Waiting

    /// Returns when queries see everything that the cluster had acknowledged before this call.
    package func catchUp() async throws(ProposalFailure) {
        try await passReadBarrier()
        await waitUntilVisible()
    }

    /// Like ``catchUp()``, but throws `diskFull` instead of waiting for space on this node's disk.
    package func catchUpUnlessStalled() async throws(ProposalFailure) {
        try await passReadBarrier()
        guard await waitUntilVisibleOrStalled() else { throw .diskFull }
    }

    /// Returns when queries see everything that this node has applied. This may take long if the disk is full.
    package func waitUntilVisible() async {
        await withCheckedContinuation { continuation in visibility.whenEverythingIsVisible { continuation.resume() } }
    }

    /// Like ``waitUntilVisible()``, but returns false if a full disk prevents the changes from being written.
    @discardableResult
    package func waitUntilVisibleOrStalled() async -> Bool {
        await withCheckedContinuation { continuation in
            visibility.whenEverythingIsVisibleOrStalled { continuation.resume(returning: $0) }
        }
    }

    /// Returns when this node has applied everything that the cluster had acknowledged before this call. Queries may not
    /// see it yet.
    package func passReadBarrier() async throws(ProposalFailure) {
        try await withCheckedContinuation { continuation in log.readBarrier { continuation.resume(returning: $0) } }
            .get()
    }
}

/// Notifies callers when queries can see what the log has applied. In a node, the ``Applier`` implements it.
package protocol StateVisibility: Sendable {
    func whenEverythingIsVisible(_ body: @escaping @Sendable () -> Void)
    /// `body` gets false when a full disk keeps the changes from being written.
    func whenEverythingIsVisibleOrStalled(_ body: @escaping @Sendable (_ isVisible: Bool) -> Void)
}

extension Applier: StateVisibility {
    package func whenEverythingIsVisibleOrStalled(_ body: @escaping @Sendable (_ isVisible: Bool) -> Void) {
        whenVisibleOrStalled(nil, body)
    }
}
