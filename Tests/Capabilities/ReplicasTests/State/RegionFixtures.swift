import Keyring

@testable import Crypto

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// One region's cluster, which can be paired with others.
final class RegionFixture {
    let region: String
    let fixture: StoreFixture

    init(_ region: String) throws {
        self.region = region
        fixture = try StoreFixture(scope: ARNScope(region: region))
        try fixture.apply(.createAccount)
    }

    var store: StateStore { fixture.store }

    /// The description of this cluster that other regions store when they pair with it.
    var regionInfo: Region {
        Region(
            name: region, clusterID: "cluster of \(region)", caPEM: "CA of \(region)",
            endpoints: [.of("\(region).example:1")])
    }

    func pair(with other: RegionFixture) throws {
        for (one, another) in [(self, other), (other, self)] {
            _ = try one.apply(.pair(another.regionInfo, token: nil))
        }
    }

    @discardableResult
    func apply(_ command: RegionCommand) throws -> Outcome { try fixture.apply(.region(command)) }

    /// - Parameter suffix: The suffix of the secret's ARN.
    @discardableResult
    func create(_ name: String, _ value: String, suffix: String = "AbC123", replicas: ReplicaRequest? = nil) throws
        -> Outcome
    {
        let command = CreateSecret(secret: .of(name, suffix: suffix), version: .of("v1", value, in: name))
        guard let replicas else { return try fixture.apply(.createSecret(command)) }
        return try apply(.createSecret(command, replicas))
    }

    func replication(_ name: String) throws -> SecretReplication? { try fixture.record(name)?.replication }

    func status(_ name: String, in region: String) throws -> SecretReplication.Status? {
        try replication(name)?.replicas.first { $0.region == region }?.status
    }

    /// Returns the caller-visible content of a secret, which its replicas must match.
    func content(_ name: String) throws -> Content? {
        guard let record = try fixture.record(name) else { return nil }
        var content = Content(
            suffix: record.suffix.rawValue, description: record.description, type: record.type, tags: record.tags ?? [],
            policy: try store.policy(at: .of(name))?.policy, versions: [:])
        for version in record.versions where version.isLabelled {
            let value = try store.value(at: .of(name), VersionSelector(id: version.id)).get()
            content.versions[version.id.rawValue] = Content.Version(
                labels: version.labels.map(\.rawValue), value: String(decoding: value.value.ciphertext, as: UTF8.self),
                createdAt: version.createdAt,
                fingerprint: version.fingerprint)
        }
        return content
    }

    struct Content: Equatable {
        var suffix: String
        var description: String?
        var type: String?
        var tags: [SecretTag]
        var policy: String?
        var versions: [String: Version]

        struct Version: Equatable {
            var labels: [String]
            var value: String
            var createdAt: Timestamp
            var fingerprint: Digest
        }
    }
}

/// Delivers pending replication from one cluster to another, as the leader's task does, but without encryption.
struct TestDelivery {
    let sender: RegionFixture
    let receiver: RegionFixture
    private(set) var session: UInt64 = 0
    private var position: UInt64 = 0

    struct Batch {
        var pending: [PendingDelivery]
        var command: RegionCommand
    }

    /// Begins a delivery session.
    init(from sender: RegionFixture, to receiver: RegionFixture) throws {
        self.sender = sender
        self.receiver = receiver
        guard
            case .session(let session, let history) = try receiver.apply(.beginSession(from: sender.region))
                .regionAnswer
        else { return }
        self.session = session
        try sender.apply(.setHistoryID(of: receiver.region, to: history))
    }

    /// - Returns: The next batch, or nil if nothing is pending.
    mutating func next() throws -> Batch? {
        var pending = try sender.store.pendingDeliveries(to: receiver.region, after: position)
        if pending.isEmpty { pending = try sender.store.pendingDeliveries(to: receiver.region, after: 0) }
        guard let last = pending.last else { return nil }
        position = last.secretNumber
        let copies = pending.map { delivery in
            delivery.copy.mapValues { version, value in
                let text = String(decoding: value.ciphertext, as: UTF8.self)
                let fingerprint = NewVersion.of(
                    version.id.rawValue, text, in: delivery.copy.secret.name.rawValue, kind: version.kind
                ).fingerprint
                return ReplicaValue(value: value, fingerprint: fingerprint)
            }
        }
        return Batch(pending: pending, command: .deliver(from: sender.region, session: session, copies))
    }

    func settle(_ batch: Batch, _ outcome: Outcome) throws {
        guard case .deliveries(let results) = outcome.regionAnswer else { return }
        try sender.apply(
            .settleDeliveries(region: receiver.region, zip(batch.pending, results).map { Settlement($0, $1) }))
    }

    /// Delivers until nothing is pending.
    ///
    /// - Returns: The number of batches, or nil if the limit of 100 batches is reached.
    @discardableResult
    static func all(from sender: RegionFixture, to receiver: RegionFixture) throws -> Int? {
        var delivery = try TestDelivery(from: sender, to: receiver)
        for count in 0..<100 {
            guard let batch = try delivery.next() else { return count }
            try delivery.settle(batch, try receiver.apply(batch.command))
        }
        return nil
    }
}
