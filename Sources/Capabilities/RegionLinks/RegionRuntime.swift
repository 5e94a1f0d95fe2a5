package import Crypto
package import NIOCore
import Processes
package import Replicas
package import Encodings
import TLS

/// The timers, threads, randomness and network of the region protocol. The protocol uses no others, so that a
/// simulation can replace them and repeat a run exactly.
package protocol RegionRuntime: Sendable {
    /// Monotonic time, for intervals. Timestamps come from ``LocalClusterContext/clock``.
    var now: ContinuousClock.Instant { get }

    /// - Throws: `CancellationError` as soon as the task is cancelled.
    func sleep(for duration: Duration) async throws

    /// Runs work that would block a thread of the cooperative pool for too long.
    func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value

    /// Returns a generator for choices that need not be secret, such as jitter.
    func makeRandomGenerator() -> any RandomNumberGenerator

    /// Connects to an address, and verifies that the peer is a current node of `region`.
    func connect(
        to address: NodeAddress, of region: RegionRecord, as credential: Credential, on group: any EventLoopGroup
    )
        async throws(RegionLinkFailure) -> any RegionConnection
}

/// The runtime of a real node.
package struct SystemRegionRuntime: RegionRuntime {
    package init() {}

    package var now: ContinuousClock.Instant { .now }

    package func sleep(for duration: Duration) async throws { try await Task.sleep(for: duration) }

    package func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
        try await Processes.runBlocking(work)
    }

    package func makeRandomGenerator() -> any RandomNumberGenerator { SecureRandom.Generator() }

    package func connect(
        to address: NodeAddress, of region: RegionRecord, as credential: Credential, on group: any EventLoopGroup
    )
        async throws(RegionLinkFailure) -> any RegionConnection
    {
        try await RegionLink.open(to: address, frameBytesMax: InboundRegionConnection.frameBytesMax, on: group) {
            () throws(TLSError) in
            try TLSContext.peer(
                credential: credential, trusting: region.region.caPEM, applicationProtocol: RegionProtocol.link
            ) { region.isCurrentNode($0) }.makeSessionToAnyPeer()
        }
    }
}
