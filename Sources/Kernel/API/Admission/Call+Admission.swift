internal import NIOCore
internal import NIOPosix
package import State

// Each pool has one thread for each turn, so an admitted job starts at once. Dispatch queues would not do: under load
// they start threads faster than idle ones exit, until the stacks exhaust a memory limit.
private let queryThreads = startThreadPool(for: .query)
private let revocationThreads = startThreadPool(for: .revocation)

private func startThreadPool(for cost: CostClass) -> NIOThreadPool {
    let pool = NIOThreadPool(numberOfThreads: cost.limits.running.node)
    pool.start()
    return pool
}

extension Call {
    /// Runs `job` on another thread once the caller gets a turn, then continues on the call's event loop.
    ///
    /// The job must not touch the call's audit record. Split long work into several jobs, so that other callers get
    /// turns in between.
    ///
    /// - Parameter byteCount: The memory that the job holds in addition to the call's input.
    /// - Returns: The job's result. Fails with ThrottlingException if the queue is full and the caller exceeds its
    ///   share, or if the job waits too long.
    package func offload<Value: Sendable>(
        holding byteCount: Int = 0, _ job: @escaping @Sendable () throws -> Value
    ) throws(APIError) -> Reply<Value> {
        // An operation that offloads work must declare a cost class other than `light`.
        guard endpoint.cost != .light else { throw .internalFailure }
        let promise = eventLoop.makePromise(of: Value.self)
        let cost: CostClass = endpoint.cost == .revocation ? .revocation : .query
        enqueue(cost, byteCount: heldByteCount + byteCount, promise) { turn in
            (cost == .revocation ? revocationThreads : queryThreads).submit { _ in
                let result = Result(catching: job)
                turn.finish()
                promise.completeWith(result)
            }
        }
        return .later(promise.futureResult)
    }

    /// Like ``read(_:)``, but runs a potentially slow query off the event loop.
    package func readOffloaded<Value: Sendable>(_ query: @escaping @Sendable (StateStore) throws -> Value)
        throws(APIError) -> Reply<Value>
    {
        try waitUntilVisible().flatMap { [cluster = services.state] _ throws(APIError) in
            try offload { try cluster.query(query) }
        }
    }

    /// Whether the whole call needs a turn, rather than only the jobs that it offloads.
    var needsTurn: Bool {
        switch endpoint.cost {
        case .light, .query, .revocation, .watch: false
        case .status, .scan: true
        case .upload: uploadedMember != nil && !hasUploadTurn
        }
    }

    /// Runs `body` on the call's event loop once the caller gets a turn. The turn lasts until the reply is complete.
    func inTurn<Value: Sendable>(_ body: @escaping @Sendable () throws(APIError) -> Reply<Value>) throws(APIError)
        -> Reply<Value>
    {
        let before = try services.authorizer.rights(of: self)
        let promise = eventLoop.makePromise(of: Value.self)
        enqueue(endpoint.cost, byteCount: endpoint.cost == .upload ? uploadByteCount : heldByteCount, promise) { turn in
            eventLoop.execute {
                promise.futureResult.whenComplete { _ in turn.finish() }
                do throws(APIError) {
                    // The caller may have lost its key or a permission while it waited. If so, ``AuthorizationAttempt``
                    // authorizes the call again.
                    let after = try services.authorizer.rights(of: self)
                    guard
                        state.permit == nil
                            || after.basis == before.basis && after.sourceAccountBasis == before.sourceAccountBasis
                    else { throw .accessChanged }
                    switch try body() {
                    case .now(let value): promise.succeed(value)
                    case .later(let future): future.cascade(to: promise)
                    }
                } catch {
                    promise.fail(error)
                }
            }
        }
        return .later(promise.futureResult)
    }

    /// Runs `body` in a turn of class `cost`. Use it for a part of a call that is more expensive than the call's own
    /// class allows.
    package func withTurn<Value>(of cost: CostClass, _ body: () async throws -> Value) async throws -> Value {
        let promise = eventLoop.makePromise(of: AdmissionControl.Turn.self)
        enqueue(cost, byteCount: heldByteCount, promise) { promise.succeed($0) }
        let turn = try await promise.futureResult.get()
        defer { turn.finish() }
        return try await body()
    }

    /// The estimated memory that a waiting call holds. Parsed input takes up to eight times the size of its text (for
    /// example, a list of one-letter names). A watcher keeps only its filters.
    private var heldByteCount: Int { 2_048 + (endpoint.cost == .watch ? 0 : 8 * bodyByteCount) }

    private func enqueue<Value: Sendable>(
        _ cost: CostClass, byteCount: Int, _ promise: EventLoopPromise<Value>,
        start: @escaping @Sendable (AdmissionControl.Turn) -> Void
    ) {
        let number = services.admission.enqueue(cost, for: CallerShare(of: principal), byteCount: byteCount) { turn in
            if let turn { start(turn) } else { promise.fail(APIError.throttled) }
        }
        if number == nil { promise.fail(APIError.throttled) }
    }
}
