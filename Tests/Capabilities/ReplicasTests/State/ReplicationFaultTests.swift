import SeededRandom
import Testing

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// Simulates two clusters, each with its own secrets and replicas of the other's, whose deliveries are lost, repeated
/// and delayed.
private struct FaultSimulation {
    private static let names = ["a", "b", "c", "d"]

    let clusters: [RegionFixture]
    private var generator: SplitMix
    private var deliveries: [TestDelivery?] = [nil, nil]
    /// Batches delayed on a broken link.
    private var late: [(receiver: Int, command: RegionCommand)] = []
    private var count = 0
    /// Every state that each secret has had at its primary, keyed by region and ARN suffix.
    private var history: [String: [RegionFixture.Content]] = [:]
    /// The index in `history` that each replica has reached.
    private var replicaPositions: [String: Int] = [:]

    init(seed: UInt64) throws {
        generator = SplitMix(seed: seed)
        clusters = [try RegionFixture("eu-north-1"), try RegionFixture("us-east-1")]
        try clusters[0].pair(with: clusters[1])
    }

    mutating func step() throws {
        if generator.chance(50) {
            try change(clusters[Int.random(in: 0...1, using: &generator)])
            for place in clusters { try recordHistory(place) }
        } else {
            try deliver(from: Int.random(in: 0...1, using: &generator))
        }
    }

    // MARK: Changes

    /// Applies a random command, which the state may refuse.
    private mutating func change(_ place: RegionFixture) throws {
        let name = Self.names[Int.random(in: 0..<4, using: &generator)]
        let other = clusters.first { $0.region != place.region }?.region ?? ""
        let request = ReplicaRequest([.init(region: other)], isForced: generator.chance(30))
        count += 1
        guard let secret = try place.fixture.record(name)?.reference else {
            let suffix = String(repeating: "0", count: 6 - String(count).count) + String(count)
            try place.create(name, "value \(count)", suffix: suffix, replicas: generator.chance(70) ? request : nil)
            return
        }
        let version = NewVersion.of("v\(count)", "value \(count)", in: name)
        let command: Command =
            switch Int.random(in: 0..<24, using: &generator) {
            case 0..<7:
                .putSecretValue(
                    PutSecretValue(
                        secret: secret, version: version, stages: generator.chance(30) ? [StagingLabel("X")] : nil))
            case 7: .updateSecret(UpdateSecret(secret: secret, description: "\(count)"))
            case 8: .tagResource(secret, [SecretTag(key: TagKey("k\(count % 3)"), value: "\(count)")])
            case 9: .putResourcePolicy(secret, policy: "{\"\(count)\":1}")
            case 10: .deleteResourcePolicy(secret)
            case 11, 20, 21: .deleteSecret(secret, .immediately)
            case 12..<15: .region(.addReplicas(secret, request))
            case 15, 16, 22: .region(.removeReplicas(secret, regions: [other]))
            case 17: .region(.promote(secret))
            case 18: .region(.takeOver(secret))
            case 19: .region(.rejoin(region: other))
            default:
                .updateSecretVersionStage(
                    UpdateSecretVersionStage(
                        secret: secret, stage: StagingLabel("X"), moveTo: VersionID("v\(count - 1)")))
            }
        try place.fixture.apply(command)
    }

    private mutating func recordHistory(_ place: RegionFixture) throws {
        for name in Self.names {
            guard let content = try place.content(name), try place.replication(name)?.primaryRegion == nil else {
                continue
            }
            let key = place.region + content.suffix
            if history[key]?.last != content { history[key, default: []].append(content) }
        }
    }

    // MARK: Deliveries

    private mutating func deliver(from sender: Int) throws {
        let home = clusters[sender]
        let away = clusters[1 - sender]
        if !late.isEmpty, generator.chance(20) {
            let (receiver, command) = late.removeFirst()
            #expect(try clusters[receiver].apply(command) == .failed(.region(.sessionEnded)))
        }
        // Simulates an occasional broken link or leader change.
        if deliveries[sender] == nil || generator.chance(10) {
            deliveries[sender] = try TestDelivery(from: home, to: away)
        }
        guard let batch = try deliveries[sender]?.next() else { return }
        switch Int.random(in: 0..<10, using: &generator) {
        case 0: deliveries[sender] = nil
        case 1:
            late.append((1 - sender, batch.command))
            deliveries[sender] = try TestDelivery(from: home, to: away)
        case 2:
            // The answer is lost.
            try away.apply(batch.command)
            deliveries[sender] = nil
        default:
            let outcome = try away.apply(batch.command)
            // The sender's secrets change while the response is in flight.
            if generator.chance(30) { try change(home) }
            try recordHistory(home)
            try deliveries[sender]?.settle(batch, outcome)
        }
        try checkReplicas(at: away, from: home)
    }

    /// Checks that each replica matches a past state of its primary, and never moves back.
    private mutating func checkReplicas(at away: RegionFixture, from home: RegionFixture) throws {
        for name in Self.names {
            // A former primary keeps its own content until it receives its successor's.
            guard case .replica(let origin)? = try away.replication(name), origin.region == home.region,
                origin.requestIndex != 0,
                let content = try away.content(name)
            else { continue }
            let key = home.region + content.suffix
            let position = history[key]?[(replicaPositions[key] ?? 0)...].firstIndex(of: content)
            #expect(position != nil, "\(name) of \(home.region)")
            replicaPositions[key] = position ?? replicaPositions[key]
        }
    }

    // MARK: Final checks

    /// Delivers everything, then checks that each replica matches its primary and that each primary knows its replica's
    /// status.
    mutating func checkConvergence() throws {
        #expect(!replicaPositions.isEmpty, "replicas were there to be looked at")
        for _ in 0..<3 {
            for place in 0...1 { #expect(try TestDelivery.all(from: clusters[place], to: clusters[1 - place]) != nil) }
        }
        for place in clusters {
            guard let other = clusters.first(where: { $0.region != place.region }) else { continue }
            #expect(try place.fixture.rowCount("deliveries") == 0)
            let node = try StoreFixture(keyring: place.store.keyring, scope: place.store.scope)
            for mutation in place.fixture.log { try node.apply(mutation) }
            #expect(
                try node.store.committedStateHash() == place.store.committedStateHash(),
                "every node comes to the same bytes")
            for name in Self.names {
                switch try place.replication(name) {
                case nil: break
                case .replica:
                    #expect(
                        try other.status(name, in: place.region) == .inSync, "no replica is left without its primary")
                case .superseded: #expect(try other.status(name, in: place.region) == .failed(.superseded))
                case .primary(let replicas, _)?:
                    guard let replica = replicas.first else { break }
                    if replica.status == .inSync {
                        #expect(
                            try other.replication(name)?.primaryRegion == place.region
                                && other.content(name) == place.content(name))
                    } else if replica.status == .failed(.superseded) {
                        #expect(try other.replication(name)?.successor?.region == place.region)
                    } else {
                        #expect(
                            try replica.status == .failed(.nameTaken) && other.replication(name)?.primaryRegion == nil)
                    }
                }
            }
        }
    }
}

@Suite("Replicas under faults")
struct ReplicationFaultTests {
    @Test("replicas converge, and show only states that their primaries had", arguments: sampled(1...8))
    func convergence(seed: UInt64) throws {
        var simulation = try FaultSimulation(seed: seed)
        for _ in 0..<300 { try simulation.step() }
        try simulation.checkConvergence()
    }
}
