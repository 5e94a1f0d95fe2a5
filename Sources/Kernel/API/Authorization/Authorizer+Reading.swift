internal import Access
package import Policies
package import State

/// Reads that decide by the same snapshot that they answer from.
extension Authorizer {
    /// Runs `body` once this node shows everything that was acknowledged before the call, of the caller's rights and of one resource.
    ///
    /// If the caller's rights change while `body` runs, it runs again: its snapshot may be newer than the right to see it.
    ///
    /// - Parameters:
    ///   - resource: Nil if `body` looks at many.
    ///   - discard: Wipes what an outdated run has made.
    ///   - body: Takes one snapshot of the state, and decides with ``CallerRights/require(_:on:_:)``.
    package func read<Value: Sendable>(
        _ resource: ResourceKey?, _ call: Call, discarding discard: @escaping @Sendable (Value) -> Void = { _ in },
        _ body: @escaping @Sendable (Call, CallerRights) throws(APIError) -> Value
    ) throws(APIError) -> Reply<Value> {
        if let value = try readAtOnce(resource, call, discarding: discard, body) { return .now(value) }
        return try call.current().flatMap { call throws(APIError) in
            try call.awsErrors { () throws(StateFailure) in try call.state.read(resource) { _ in () } }.map { _ throws(APIError) in
                try run(body, call, try rights(of: call), currentAt: nil, discard)
            }
        }
    }

    /// The same if there is nothing to wait for, as nearly always behind the barrier; else nil. Its closures need no allocation.
    func readAtOnce<Value>(
        _ resource: ResourceKey?, _ call: Call, discarding discard: (Value) -> Void, _ body: (Call, CallerRights) throws(APIError) -> Value
    ) throws(APIError) -> Value? {
        let index = applier.accountIndex
        guard call.state.isCurrent, resource.map(applier.isVisible) ?? applier.isEverythingVisible, let rights = knownRights(of: call) else {
            return nil
        }
        return try run(body, call, rights, currentAt: index, discard)
    }

    /// For a job on another thread: runs `body` with the caller's present rights, and again if they have changed by its end.
    package func withStableRights<Value>(of call: Call, _ body: (CallerRights) throws(APIError) -> Value) throws(APIError) -> Value {
        try run({ _, rights throws(APIError) in try body(rights) }, call, try rights(of: call), currentAt: nil) { _ in }
    }

    /// - Parameter index: The ``Applier/accountIndex`` up to which `first` is known to be right.
    private func run<Value>(
        _ body: (Call, CallerRights) throws(APIError) -> Value, _ call: Call, _ first: CallerRights, currentAt index: UInt64?,
        _ discard: (Value) -> Void
    ) throws(APIError) -> Value {
        var before = first
        for _ in 0..<Self.attemptsMax {
            let result: Result<Value, APIError>
            do throws(APIError) { result = .success(try body(call, before)) } catch { result = .failure(error) }
            if applier.accountIndex == index { return try result.get() }
            let after = Result { () throws(APIError) in try rights(of: call) }
            if case .success(let after) = after, after.basis == before.basis, after.lenderBasis == before.lenderBasis { return try result.get() }
            if case .success(let value) = result { discard(value) }
            before = try after.get()
        }
        throw .accessChanged
    }
}

extension CallerRights {
    /// Decides about a resource that the caller has looked up, or has found missing.
    ///
    /// - Throws: AccessDeniedException with AWS's sentence.
    package func require(_ action: Action, on resource: ResourceDescription, _ call: Call) throws(APIError) {
        try AccessCheck(call, self, on: .any, resource).require(action)
    }
}
