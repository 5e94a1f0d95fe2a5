package import State

extension StateLimits {
    static let rotationEventsMax = 30
    static let rotationDetailCharactersMax = 600
    static let scheduleBytesMax = 256
    package static let functionARNBytesMax = 400
    /// Maximum size of an event, a result or one part of a zip file. Each is replicated in a single log entry.
    package static let functionPayloadBytesMax = 192 << 10
    /// How long a test or a direct invocation waits for a runner, and how long a result is kept for its caller.
    static let invocationWaitMilliseconds: Int64 = 300_000
    /// Lambda's Invoke is throttled once an account has this many invocations. Rotations are never throttled.
    static let invocationsPerAccountMax = 1_000
}
