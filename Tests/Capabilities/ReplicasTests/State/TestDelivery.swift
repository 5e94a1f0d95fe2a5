import API
import Crypto
import Encodings
import Logging
import NIOCore
import Requests
import SeededRandom
import Threads

@testable import RegionLinks
@testable import Replicas
@testable import State
@testable import StateSupport

/// Steps one session of the real `Outbox` between two fixtures, for tests that need an exact order of events. It
/// carries accounts and secrets, and the channels that a test names.
///
/// Unless the sender has stored the receiver's timeline, or a level with copy headers, the copies of secrets arrive
/// without headers. Old logs have such copies, so `apply` keeps its rules for them.
///
/// Unchecked, because the test waits while another thread takes a step.
final class TestDelivery: @unchecked Sendable {
    /// A batch of secrets that is on its way.
    struct Batch {
        var copies: [SecretCopy<ReplicaValue>]
        /// The entry that the receiver would propose.
        var command: RegionCommand
    }

    let session: UInt64
    private let source: String
    private let keepsHeaders: Bool
    private let receiver: LocalClusterContext
    private let runtime = FrozenRuntime()
    private var outbox: Outbox

    /// Begins a delivery session.
    init(from sender: RegionFixture, to receiver: RegionFixture, channelTypes: [any DeliveryChannel.Type] = []) throws {
        let local = FixtureLog(sender.fixture).context(channelTypes, runtime)
        let remote = FixtureLog(receiver.fixture).context(channelTypes, runtime)
        let start = try Self.wait { try await remote.beginSession(from: local.store.scope.region) }
        outbox = try Self.wait { try await Outbox(start, to: remote.store.scope.region, of: local) }
        session = start.number
        source = sender.region
        let level = try sender.store.replicas.level(ofRegion: receiver.region) ?? .v0_1
        keepsHeaders = try level >= .v0_11 || sender.store.replicas.timeline(ofRegion: receiver.region) != nil
        self.receiver = remote
    }

    /// - Returns: The next batch, or nil if nothing is pending.
    func next() throws -> Batch? {
        guard let batch = try Self.wait({ try await self.nextSecrets()?.batch }) else { return nil }
        let copies = try [SecretCopy<SecretBytes>](decoding: batch.bytes).map(receiver.store.replicas.encryptedReplica)
        return Batch(copies: copies, command: .deliver(from: source, session: session, copies))
    }

    /// Gives the outbox the response to the last batch.
    func settle(_ outcome: Outcome) throws {
        guard case .deliveries(let results) = outcome.regionAnswer else { throw RegionRefusal(outcome) ?? .malformed }
        try Self.wait { try await self.outbox.handleResponse(results.body) }
    }

    /// Delivers until nothing is pending.
    ///
    /// - Returns: The number of batches of secrets, or nil if the limit of 100 is reached.
    @discardableResult
    func drain() throws -> Int? {
        try Self.wait {
            for count in 0..<100 {
                guard let delivery = try await self.nextSecrets() else { return count }
                try await self.exchange(delivery)
            }
            return nil
        }
    }

    /// Drains a new session.
    @discardableResult
    static func all(from sender: RegionFixture, to receiver: RegionFixture) throws -> Int? {
        try TestDelivery(from: sender, to: receiver).drain()
    }

    func advanceTime(by duration: Duration) { runtime.now += duration }

    /// Exchanges the requests that precede a batch of secrets. Gives up after two empty rounds in a row.
    private func nextSecrets() async throws -> Delivery? {
        var emptyRounds = 0
        while emptyRounds < 2 {
            guard let delivery = try await outbox.nextDelivery() else {
                emptyRounds += 1
                continue
            }
            if delivery.kind == .secrets { return keepsHeaders ? delivery : try Self.withoutHeaders(delivery) }
            try await exchange(delivery)
            emptyRounds = 0
        }
        return nil
    }

    private static func withoutHeaders(_ delivery: Delivery) throws -> Delivery {
        var copies = try [SecretCopy<SecretBytes>](decoding: delivery.batch.bytes)
        for index in copies.indices { copies[index].header = nil }
        return Delivery(session: delivery.session, batch: copies.encode())
    }

    private func exchange(_ delivery: Delivery) async throws {
        let response = try await receiver.receive(delivery, from: source)
        try await outbox.handleResponse(response)
    }

    /// Runs a step without the cooperative pool, whose threads the waiting tests may all occupy.
    private static func wait<Value: Sendable>(_ step: @escaping @Sendable () async throws -> Value) throws -> Value {
        let result = Promise<Result<Value, any Error>>()
        WorkerThread("delivery") {
            let scheduler = Scheduler(seed: 0)
            scheduler.spawn {
                do { result.fulfill(.success(try await step())) } catch { result.fulfill(.failure(error)) }
            }
            scheduler.run(milliseconds: 0)
        }.join()
        guard let result = result.current else { throw SetUpFailure(description: "the outbox waits for an event") }
        return try result.get()
    }
}

/// Applies each proposal to a fixture at once. Unchecked, like ``TestDelivery``.
private final class FixtureLog: ReplicatedLog, @unchecked Sendable {
    private let fixture: StoreFixture

    init(_ fixture: StoreFixture) { self.fixture = fixture }

    func context(_ channelTypes: [any DeliveryChannel.Type], _ runtime: FrozenRuntime) -> LocalClusterContext {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let applier = Applier(stateMachine: fixture.store, appliedIndex: fixture.index, logger: logger) {
            preconditionFailure($0)
        }
        // Only its indexes are read.
        applier.close()
        return LocalClusterContext(
            ReplicatedState(store: fixture.store, log: self, applier: applier, components: [], logger: logger),
            channelTypes: channelTypes, runtime: runtime, clock: { self.fixture.now }
        ) { throw RegionLinkFailure.unreachable }
    }

    var isReadableNow: Bool { true }

    func readBarrier(completion: @escaping @Sendable (Result<Void, ProposalFailure>) -> Void) {
        completion(.success(()))
    }

    func propose(_ mutation: Mutation, completion: @escaping @Sendable (Result<Outcome, ProposalFailure>) -> Void) {
        completion(
            Result { try fixture.apply(mutation.command, account: mutation.account) }.mapError { _ in .stateUntrusted })
    }
}

/// Time stands still, so no heartbeat or retry becomes due by itself. Unchecked, like ``TestDelivery``.
private final class FrozenRuntime: RegionRuntime, @unchecked Sendable {
    var now = ContinuousClock.now

    func sleep(for duration: Duration) {}
    func runBlocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) throws -> Value { try work() }
    func makeRandomGenerator() -> any RandomNumberGenerator { SplitMix(seed: 0) }

    func connect(
        to address: NodeAddress, of region: RegionRecord, as credential: Credential, on group: any EventLoopGroup
    ) async throws(RegionLinkFailure) -> any RegionConnection {
        throw .unreachable
    }
}
