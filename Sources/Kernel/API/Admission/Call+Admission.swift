internal import Dispatch
internal import NIOCore
package import State

extension Call {
    /// Runs `job` on another thread when it is the caller's turn, and continues on the call's event loop.
    ///
    /// The job must not touch the call's audit record. Long work belongs in several jobs, so that other callers get turns in between.
    ///
    /// - Parameter byteCount: The memory that the job holds besides the call's input.
    /// - Returns: Fails with ThrottlingException if the caller has more than its share of a full queue, or has waited too long.
    package func offload<Value: Sendable>(
        holding byteCount: Int = 0, _ job: @escaping @Sendable () throws -> Value
    ) throws(APIError) -> Reply<Value> {
        // An operation that does such work must declare it.
        guard endpoint.cost != .light else { throw .internalFailure }
        let promise = eventLoop.makePromise(of: Value.self)
        enqueue(endpoint.cost == .revocation ? .revocation : .query, byteCount: heldByteCount + byteCount, promise) { turn in
            // A queue of its own gets a thread at once. The turns limit the number of these threads.
            DispatchQueue(label: "conclave.query").async {
                let result = Result(catching: job)
                turn.finish()
                promise.completeWith(result)
            }
        }
        return .later(promise.futureResult)
    }

    /// As ``read(_:)``, for a query that may take long.
    package func readAtLength<Value: Sendable>(_ query: @escaping @Sendable (StateStore) throws -> Value) throws(APIError) -> Reply<Value> {
        try read { _ in () }.flatMap { [cluster = services.state] _ throws(APIError) in try offload { try cluster.query(query) } }
    }

    /// Whether the whole call needs a turn, and not only the jobs that it offloads.
    var needsTurn: Bool {
        switch endpoint.cost {
        case .light, .query, .revocation, .watch: false
        case .status, .scan: true
        case .upload: uploadedMember != nil && !hasUploadTurn
        }
    }

    /// Runs `body` on the call's event loop when it is the caller's turn. The turn lasts until the reply is complete.
    func inTurn<Value: Sendable>(_ body: @escaping @Sendable () throws(APIError) -> Reply<Value>) throws(APIError) -> Reply<Value> {
        let before = try services.authorizer.rights(of: self)
        let promise = eventLoop.makePromise(of: Value.self)
        enqueue(endpoint.cost, byteCount: endpoint.cost == .upload ? uploadByteCount : heldByteCount, promise) { turn in
            eventLoop.execute {
                promise.futureResult.whenComplete { _ in turn.finish() }
                do throws(APIError) {
                    // The caller may have lost its key or a right while it waited. An ``Attempt`` then decides again.
                    let after = try services.authorizer.rights(of: self)
                    guard state.permit == nil || after.basis == before.basis && after.lenderBasis == before.lenderBasis else { throw .accessChanged }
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

    /// For a part of a call that costs more than its class allows.
    package func withTurn<Value>(of cost: CostClass, _ body: () async throws -> Value) async throws -> Value {
        let promise = eventLoop.makePromise(of: AdmissionControl.Turn.self)
        enqueue(cost, byteCount: heldByteCount, promise) { promise.succeed($0) }
        let turn = try await promise.futureResult.get()
        defer { turn.finish() }
        return try await body()
    }

    /// What a waiting call holds. Parsed input takes up to eight times its text, as in a list of one-letter names.
    /// A watcher keeps only its filters.
    private var heldByteCount: Int { 2_048 + (endpoint.cost == .watch ? 0 : 8 * bodyByteCount) }

    private func enqueue<Value: Sendable>(
        _ cost: CostClass, byteCount: Int, _ promise: EventLoopPromise<Value>, start: @escaping @Sendable (AdmissionControl.Turn) -> Void
    ) {
        let number = services.admission.enqueue(cost, for: Share(of: principal), byteCount: byteCount) { turn in
            if let turn { start(turn) } else { promise.fail(APIError.throttled) }
        }
        if number == nil { promise.fail(APIError.throttled) }
    }
}
