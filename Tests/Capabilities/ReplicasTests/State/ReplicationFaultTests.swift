import SeededRandom
import Testing

@testable import Replicas

@testable import Secrets

@testable import State
@testable import StateSupport

/// Two clusters, each with secrets of its own and replicas of the other's, whose deliveries are lost, repeated and late.
private struct Story {
    private static let names = ["a", "b", "c", "d"]

    let places: [Place]
    private var generator: SplitMix
    private var deliveries: [TestDelivery?] = [nil, nil]
    /// Batches that a broken link still holds.
    private var late: [(receiver: Int, command: RegionCommand)] = []
    private var count = 0
    /// What each secret has been like in the region of its primary, by that region and suffix, and how far its replica has come.
    private var history: [String: [Place.Content]] = [:]
    private var shown: [String: Int] = [:]

    init(seed: UInt64) throws {
        generator = SplitMix(seed: seed)
        places = [try Place("eu-north-1"), try Place("us-east-1")]
        try places[0].pair(with: places[1])
    }

    mutating func step() throws {
        if generator.chance(50) {
            try change(places[Int.random(in: 0...1, using: &generator)])
            for place in places { try note(place) }
        } else {
            try deliver(from: Int.random(in: 0...1, using: &generator))
        }
    }

    // MARK: Changes

    /// Whether it is refused is for the rules to say.
    private mutating func change(_ place: Place) throws {
        let name = Self.names[Int.random(in: 0..<4, using: &generator)]
        let other = places.first { $0.region != place.region }?.region ?? ""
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
            case 0..<7: .putSecretValue(PutSecretValue(secret: secret, version: version, stages: generator.chance(30) ? [StagingLabel("X")] : nil))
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
            default: .updateSecretVersionStage(UpdateSecretVersionStage(secret: secret, stage: StagingLabel("X"), moveTo: VersionID("v\(count - 1)")))
            }
        try place.fixture.apply(command)
    }

    private mutating func note(_ place: Place) throws {
        for name in Self.names {
            guard let content = try place.content(name), try place.replication(name)?.primaryRegion == nil else { continue }
            let key = place.region + content.suffix
            if history[key]?.last != content { history[key, default: []].append(content) }
        }
    }

    // MARK: Deliveries

    private mutating func deliver(from sender: Int) throws {
        let (home, away) = (places[sender], places[1 - sender])
        if !late.isEmpty, generator.chance(20) {
            let (receiver, command) = late.removeFirst()
            #expect(try places[receiver].apply(command) == .failed(.region(.sessionEnded)))
        }
        // A link breaks now and then, or another node becomes the leader.
        if deliveries[sender] == nil || generator.chance(10) { deliveries[sender] = try TestDelivery(from: home, to: away) }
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
            // Its secrets change while the answer is on its way.
            if generator.chance(30) { try change(home) }
            try note(home)
            try deliveries[sender]?.settle(batch, outcome)
        }
        try look(at: away, from: home)
    }

    /// A replica is as its primary once was, and never goes back.
    private mutating func look(at away: Place, from home: Place) throws {
        for name in Self.names {
            // A former primary shows its own until it is sent the other's.
            guard case .replica(let origin)? = try away.replication(name), origin.region == home.region, origin.request != 0,
                let content = try away.content(name)
            else { continue }
            let key = home.region + content.suffix
            let place = history[key]?[(shown[key] ?? 0)...].firstIndex(of: content)
            #expect(place != nil, "\(name) of \(home.region)")
            shown[key] = place ?? shown[key]
        }
    }

    // MARK: The end

    /// Once everything is delivered, each replica is as its primary, and each primary knows how it stands.
    mutating func end() throws {
        #expect(!shown.isEmpty, "replicas were there to be looked at")
        for _ in 0..<3 { for place in 0...1 { #expect(try TestDelivery.all(from: places[place], to: places[1 - place]) != nil) } }
        for place in places {
            guard let other = places.first(where: { $0.region != place.region }) else { continue }
            #expect(try place.fixture.rowCount("deliveries") == 0)
            let node = try StoreFixture(keyring: place.store.keyring, scope: place.store.scope)
            for mutation in place.fixture.log { try node.apply(mutation) }
            #expect(try node.store.committedStateHash() == place.store.committedStateHash(), "every node comes to the same bytes")
            for name in Self.names {
                switch try place.replication(name) {
                case nil: break
                case .replica: #expect(try other.status(name, in: place.region) == .inSync, "no replica is left without its primary")
                case .superseded: #expect(try other.status(name, in: place.region) == .failed(.superseded))
                case .primary(let replicas, _)?:
                    guard let replica = replicas.first else { break }
                    if replica.status == .inSync {
                        #expect(try other.replication(name)?.primaryRegion == place.region && other.content(name) == place.content(name))
                    } else if replica.status == .failed(.superseded) {
                        #expect(try other.replication(name)?.successor?.region == place.region)
                    } else {
                        #expect(try replica.status == .failed(.nameTaken) && other.replication(name)?.primaryRegion == nil)
                    }
                }
            }
        }
    }
}

@Suite("Replicas under faults")
struct ReplicationFaultTests {
    @Test("end as their primaries, and show nothing that these never were", arguments: sampled(1...8))
    func story(seed: UInt64) throws {
        var story = try Story(seed: seed)
        for _ in 0..<300 { try story.step() }
        try story.end()
    }
}
