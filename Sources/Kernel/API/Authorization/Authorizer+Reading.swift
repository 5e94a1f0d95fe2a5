internal import Access
package import Policies
package import State

/// Reads that authorize and answer from the same snapshot.
extension Authorizer {
    /// Runs `body` once this node's state includes all previously acknowledged changes to the caller's permissions and
    /// to `resource`.
    ///
    /// If the caller's permissions change while `body` runs, `body` runs again, because its snapshot may be newer than
    /// the authorization.
    ///
    /// - Parameters:
    ///   - resource: The resource that `body` reads; nil if it reads many.
    ///   - discard: Wipes the result of a run that turned out to be stale.
    ///   - body: Takes one snapshot of the state, and authorizes with ``CallerPermissions/require(_:on:_:)``.
    package func read<Value: Sendable>(
        _ resource: ResourceKey?, _ call: Call, discarding discard: @escaping @Sendable (Value) -> Void = { _ in },
        _ body: @escaping @Sendable (Call, CallerPermissions) throws(APIError) -> Value
    ) throws(APIError) -> Reply<Value> {
        if let value = try readWithoutWaiting(resource, call, discarding: discard, body) { return .now(value) }
        return try call.whenCurrent().flatMap { call throws(APIError) in
            try call.waitUntilVisible(resource).map {
                _ throws(APIError) in
                try run(body, call, try permissions(of: call), currentAt: nil, discard)
            }
        }
    }

    /// The fast path of ``read(_:_:discarding:_:)``. Returns nil if the read would have to wait, which is rare after
    /// the read barrier. Its closures do not escape, so they need no allocation.
    func readWithoutWaiting<Value>(
        _ resource: ResourceKey?, _ call: Call, discarding discard: (Value) -> Void,
        _ body: (Call, CallerPermissions) throws(APIError) -> Value
    ) throws(APIError) -> Value? {
        let accountChangeIndex = applier.accountChangeIndex
        guard call.state.isCurrent, resource.map(applier.isVisible) ?? applier.isEverythingVisible,
            let permissions = cachedPermissions(of: call)
        else {
            return nil
        }
        return try run(body, call, permissions, currentAt: accountChangeIndex, discard)
    }

    /// Runs `body` with the caller's current permissions, and reruns it if they changed meanwhile. Meant for jobs off
    /// the event loop.
    package func withStablePermissions<Value>(of call: Call, _ body: (CallerPermissions) throws(APIError) -> Value)
        throws(APIError) -> Value
    {
        try run(
            { _, permissions throws(APIError) in try body(permissions) }, call, try permissions(of: call),
            currentAt: nil
        ) { _ in }
    }

    /// - Parameter index: The ``Applier/accountChangeIndex`` at which `initialPermissions` is known to be current.
    private func run<Value>(
        _ body: (Call, CallerPermissions) throws(APIError) -> Value, _ call: Call,
        _ initialPermissions: CallerPermissions,
        currentAt index: UInt64?,
        _ discard: (Value) -> Void
    ) throws(APIError) -> Value {
        var usedPermissions = initialPermissions
        for _ in 0..<Self.attemptsMax {
            let result: Result<Value, APIError>
            do throws(APIError) { result = .success(try body(call, usedPermissions)) } catch {
                result = .failure(error)
            }
            if applier.accountChangeIndex == index { return try result.get() }
            let latestPermissions = Result { () throws(APIError) in try permissions(of: call) }
            if case .success(let latestPermissions) = latestPermissions,
                latestPermissions.basis == usedPermissions.basis,
                latestPermissions.sourceAccountBasis == usedPermissions.sourceAccountBasis
            {
                return try result.get()
            }
            if case .success(let value) = result { discard(value) }
            usedPermissions = try latestPermissions.get()
        }
        throw .accessChanged
    }
}

extension CallerPermissions {
    /// Authorizes an action on a resource that has already been looked up, whether or not it was found.
    ///
    /// - Throws: AccessDeniedException with AWS's message.
    package func require(_ action: Action, on resource: ResourceDescription, _ call: Call) throws(APIError) {
        try AccessCheck(call, self, on: .any, resource).require(action)
    }
}
