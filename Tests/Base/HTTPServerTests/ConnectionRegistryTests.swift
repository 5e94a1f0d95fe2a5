import NIOCore
import NIOEmbedded
import Telemetry
import Testing

@testable import HTTPServer

@Suite struct ConnectionRegistryTests {
    /// The margin is 8.
    private let registry = ConnectionRegistry(
        limits: ConnectionRegistry.Limits(connectionsMax: 64, handshakesMax: 10, longPollConnections: 4), listener: .api
    )

    private func connect(_ stage: ConnectionRegistry.Stage = .established, as caller: String? = nil) throws
        -> (number: ConnectionRegistry.Number, channel: EmbeddedChannel)
    {
        let channel = EmbeddedChannel()
        try channel.connect(to: SocketAddress(ipAddress: "127.0.0.1", port: 1)).wait()
        let number = try #require(registry.add(channel, address: "proxy"))
        registry.advance(number, to: stage)
        if let caller { _ = registry.admit(number, for: CallerShare(account: "a", caller: caller)) }
        return (number, channel)
    }

    private static let stages: [ConnectionRegistry.Stage] = [.silent, .handshaking, .established]

    @Test(arguments: stages, stages)
    func `a flood evicts only connections at its own stage`(
        flood: ConnectionRegistry.Stage, other: ConnectionRegistry.Stage
    ) throws {
        // These take the protected places.
        for _ in 0..<2 { _ = try connect(.handshaking) }
        let bystander = try connect(other)
        for _ in 0..<100 { _ = try connect(flood) }
        #expect(bystander.channel.isActive == (flood != other))
    }

    @Test(arguments: stages)
    func `a flood through a load balancer spares its other clients`(stage: ConnectionRegistry.Stage) throws {
        func connectClient(_ address: String) throws -> EmbeddedChannel {
            let (number, channel) = try connect(.silent)
            registry.setAddress(address, of: number)
            registry.advance(number, to: stage)
            return channel
        }
        // These take the protected places.
        for _ in 0..<2 { _ = try connect(.handshaking) }
        let bystander = try connectClient("modest")
        let flood = try (0..<100).map { _ in try connectClient("greedy") }
        #expect(bystander.isActive && !flood[0].isActive)
    }

    @Test func `a storm of clients that reconnect at once ends`() throws {
        var waiting = try (0..<30).map { _ in try connect(.handshaking) }
        for _ in 0..<1_000 where !waiting.isEmpty {
            let client = waiting.removeFirst()
            if client.channel.isActive {
                registry.remove(client.number)
            } else {
                waiting.append(try connect(.handshaking))
            }
        }
        #expect(waiting.isEmpty)
    }

    @Test(arguments: [nil, "greedy"])
    func `a displaced connection finishes its calls during a flood`(flooder: String?) throws {
        let greedy = try (0..<64).map { _ in try connect(as: "greedy") }
        _ = try connect(as: "modest")
        for _ in 0..<20 { _ = try connect(as: flooder) }
        #expect(greedy.allSatisfy { $0.channel.isActive })
        registry.markDrained(greedy[0].number)
        for _ in 0..<20 { _ = try connect(as: "greedy") }
        #expect(!greedy[0].channel.isActive)
    }

    @Test func `displaced connections leave half of the margin to new clients`() throws {
        for _ in 0..<64 { _ = try connect(as: "greedy") }
        for _ in 0..<20 { _ = try connect(as: "modest") }
        let newcomers = try (0..<4).map { _ in try connect() }
        #expect(newcomers.allSatisfy { $0.channel.isActive })
    }

    @Test func `callers share the connections for long polls`() throws {
        for (caller, share) in [("greedy", 4), ("modest", 2), ("greedy", 0)] {
            let movedCount = try (0..<5).count { _ in registry.noteLongPoll(try connect(as: caller).number) }
            #expect(movedCount == share)
        }
    }
}
