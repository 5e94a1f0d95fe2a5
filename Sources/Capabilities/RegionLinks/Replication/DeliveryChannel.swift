package import NIOCore
package import Crypto
internal import State

/// One subject of a delivery session besides accounts and secrets.
///
/// A channel is created for each session, and must start from the replicated state alone. Its requests reach the other
/// region whichever side dials, as far as its ``access`` allows. Any error ends the session.
package protocol DeliveryChannel: Sendable {
    static var kind: Delivery.Kind { get }
    static var access: ChannelAccess { get }

    init(to region: String, of localCluster: LocalClusterContext)

    /// Returns nil if there is nothing to send. Called before each batch of secrets, and at least every second.
    mutating func nextRequest() async throws -> SecretBytes?

    /// Returns the requests that the region must process before it receives a batch of secrets or parameters. Called
    /// after the batch was read, so it sees every change that the batch depends on. The responses are discarded.
    mutating func requestsBeforeValues() async throws -> [SecretBytes]

    /// Processes the response to the last request.
    mutating func handleResponse(_ response: ByteBuffer) async throws

    /// Handles a request in the receiving region. A command that it proposes must check `session`.
    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    )
        async throws -> ByteBuffer
}

/// When a ``DeliveryChannel`` runs.
package enum ChannelAccess: Sendable {
    /// Only in a delivery session, so never while this cluster has paused the region.
    case session
    /// Also while the region is paused, provided that it accepts this cluster. Such a request has the session 0, and
    /// answering it must change nothing.
    case whilePaused
    /// Like `whilePaused`, but also in a restored copy. The answer must contain no value.
    case fromCopy
}

extension DeliveryChannel {
    package static var access: ChannelAccess { .session }

    package func requestsBeforeValues() -> [SecretBytes] { [] }
}
