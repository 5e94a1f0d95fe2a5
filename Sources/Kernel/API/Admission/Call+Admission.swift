internal import HTTPServer
internal import NIOCore
internal import NIOPosix
package import State

// Each pool has one thread for each slot, so an admitted job starts at once. Dispatch queues are unsuitable: under load
// they start threads faster than idle ones exit, until the stacks exhaust a memory limit.
private let queryThreads = startThreadPool(for: .query)
private let revocationThreads = startThreadPool(for: .revocation)
private let keyGenerationThreads = startThreadPool(for: .keyGeneration)

private func startThreadPool(for cost: CostClass) -> NIOThreadPool {
    let pool = NIOThreadPool(numberOfThreads: cost.limits.concurrency.node)
    pool.start()
    return pool
}

extension Call {
    /// Runs `job` on another thread once the caller gets a slot, then continues on the call's event loop.
    ///
    /// The job must not touch the call's audit record. Split long work into several jobs, so that other callers can run
    /// in between.
    ///
    /// - Parameter byteCount: The memory that the job holds in addition to the call's input.
    /// - Parameter jobCost: The job's class, if only rare calls of a `light` operation have such a job.
    /// - Returns: The job's result. Fails with ThrottlingException if the queue is full and the caller exceeds its
    ///   share, or if the job waits too long.
    package func offload<Value: Sendable>(
        extraByteCount byteCount: Int = 0, as jobCost: CostClass? = nil, _ job: @escaping @Sendable () throws -> Value
    ) throws(APIError) -> Reply<Value> {
        // An operation that offloads work must declare a cost class other than `light`.
        guard jobCost ?? endpoint.cost != .light else { throw .internalFailure }
        let promise = eventLoop.makePromise(of: Value.self)
        let (cost, threads): (CostClass, NIOThreadPool) =
            switch jobCost ?? endpoint.cost {
            case .revocation: (.revocation, revocationThreads)
            case .keyGeneration: (.keyGeneration, keyGenerationThreads)
            default: (.query, queryThreads)
            }
        enqueue(cost, byteCount: estimatedByteCount + byteCount, promise) { slot in
            threads.submit { _ in
                let result = Result(catching: job)
                slot.finish()
                promise.completeWith(result)
            }
        }
        return .later(promise.futureResult)
    }

    /// Like ``read(_:)``, but runs a potentially slow query off the event loop.
    package func readOffloaded<Value: Sendable>(
        as jobCost: CostClass? = nil, _ query: @escaping @Sendable (StateStore) throws -> Value
    )
        throws(APIError) -> Reply<Value>
    {
        try waitUntilVisible().flatMap { [cluster = services.state] _ throws(APIError) in
            try offload(as: jobCost) { try cluster.query(query) }
        }
    }

    /// Whether the whole call needs a slot, rather than only the jobs that it offloads.
    var needsSlot: Bool {
        switch endpoint.cost {
        case .light, .query, .revocation, .keyGeneration, .watch: false
        case .status, .scan: true
        case .upload: uploadedMember != nil && !hasUploadSlot
        }
    }

    /// Runs `body` on the call's event loop once the caller gets a slot. The slot is held until the reply is complete.
    func runInSlot<Value: Sendable>(_ body: @escaping @Sendable () throws(APIError) -> Reply<Value>) throws(APIError)
        -> Reply<Value>
    {
        let initialPermissions = try services.authorizer.permissions(of: self)
        let promise = eventLoop.makePromise(of: Value.self)
        enqueue(endpoint.cost, byteCount: endpoint.cost == .upload ? uploadByteCount : estimatedByteCount, promise) {
            slot in
            eventLoop.execute {
                promise.futureResult.whenComplete { _ in slot.finish() }
                do throws(APIError) {
                    // The caller may have lost its key or a permission while it waited. If so, ``AuthorizationAttempt``
                    // authorizes the call again.
                    let currentPermissions = try services.authorizer.permissions(of: self)
                    guard
                        state.permit == nil
                            || currentPermissions.basis == initialPermissions.basis
                                && currentPermissions.sourceAccountBasis == initialPermissions.sourceAccountBasis
                    else { throw .accessChanged }
                    try body().cascade(to: promise)
                } catch {
                    promise.fail(error)
                }
            }
        }
        return .later(promise.futureResult)
    }

    /// Runs `body` in a slot of class `cost`. Use it for a part of a call that is more expensive than the call's own
    /// class allows.
    package func withSlot<Value>(of cost: CostClass, _ body: () async throws -> Value) async throws -> Value {
        let promise = eventLoop.makePromise(of: AdmissionControl.Slot.self)
        enqueue(cost, byteCount: estimatedByteCount, promise) { promise.succeed($0) }
        let slot = try await promise.futureResult.get()
        defer { slot.finish() }
        return try await body()
    }

    /// The estimated memory that a waiting call holds. Parsed input takes up to eight times the size of its text (for
    /// example, a list of one-letter names). A watcher keeps only its filters.
    private var estimatedByteCount: Int { 2_048 + (endpoint.cost == .watch ? 0 : 8 * bodyByteCount) }

    private func enqueue<Value: Sendable>(
        _ cost: CostClass, byteCount: Int, _ promise: EventLoopPromise<Value>,
        start: @escaping @Sendable (AdmissionControl.Slot) -> Void
    ) {
        let entryID = services.admission.enqueue(cost, for: CallerShare(of: principal), byteCount: byteCount) { slot in
            if let slot { start(slot) } else { promise.fail(APIError.throttled) }
        }
        if entryID == nil { promise.fail(APIError.throttled) }
    }
}
