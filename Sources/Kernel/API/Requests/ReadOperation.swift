import JSON
package import NIOCore
package import State

/// An operation that reads one resource in a single synchronous function: it looks up the row, authorizes, and encodes
/// the response.
///
/// Authorization and the response use the same snapshot of the state, so nothing can change between them.
package protocol ReadOperation: Operation where Output == ByteBuffer {
    /// Returns the resource whose pending changes the read waits for, or nil to wait for all changes. The call's
    /// ``Call/resource`` is already set.
    static func resourceKey(of input: Input, _ call: Call) -> ResourceKey?

    /// Runs as the body of ``Authorizer/read(_:_:discarding:_:)``. It must check `permissions` before it reveals
    /// anything, even that the resource is missing.
    static func read(_ input: Input, _ call: Call, _ permissions: CallerPermissions) throws(APIError) -> ByteBuffer
}

extension ReadOperation {
    package static var cost: CostClass { .light }
    package static var isReadOnly: Bool { true }
    package static var isSelfAuthorizing: Bool { true }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        let authorizer = call.services.authorizer
        let key = resourceKey(of: input, call)
        let responseBody = try authorizer.readWithoutWaiting(key, call, discarding: JSONWriter.wipe) {
            call, permissions throws(APIError) in
            try read(input, call, permissions)
        }
        if let responseBody { return .now(responseBody) }
        return try authorizer.read(key, call, discarding: JSONWriter.wipe) { call, permissions throws(APIError) in
            try read(input, call, permissions)
        }
    }

    package static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }
    package static func runAndEncode(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        try run(input, call)
    }
}
