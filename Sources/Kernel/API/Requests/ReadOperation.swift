import JSON
package import NIOCore
package import State

/// An operation that reads one thing in one synchronous function: it looks up the row, decides, and writes the answer.
///
/// What it decides by and what it answers come from one snapshot of the state, so nothing can change between the two.
package protocol ReadOperation: Operation where Output == ByteBuffer {
    /// Whose pending changes the read waits for; nil for all changes. The call's ``Call/resource`` is set.
    static func key(of input: Input, _ call: Call) -> ResourceKey?

    /// Runs as the body of ``Authorizer/read(_:_:discarding:_:)``. It must ask `rights` before it tells anything, also that a thing is missing.
    static func read(_ input: Input, _ call: Call, _ rights: CallerRights) throws(APIError) -> ByteBuffer
}

extension ReadOperation {
    package static var cost: CostClass { .light }
    package static var isReadOnly: Bool { true }
    package static var decidesItself: Bool { true }

    package static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> {
        let (authorizer, key) = (call.services.authorizer, key(of: input, call))
        let answer = try authorizer.readAtOnce(key, call, discarding: JSONWriter.wipe) { call, rights throws(APIError) in
            try read(input, call, rights)
        }
        if let answer { return .now(answer) }
        return try authorizer.read(key, call, discarding: JSONWriter.wipe) { call, rights throws(APIError) in try read(input, call, rights) }
    }

    package static func encode(_ output: ByteBuffer, _ call: Call) -> ByteBuffer { output }
    package static func answer(_ input: Input, _ call: Call) throws(APIError) -> Reply<ByteBuffer> { try run(input, call) }
}
