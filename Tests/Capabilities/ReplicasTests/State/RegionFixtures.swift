import Keyring

@testable import Crypto

@testable import Replicas

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

/// One region's cluster, which can be paired with others.
final class RegionFixture {
    /// Shared, so that equal values have equal fingerprints in all regions.
    private static let keyring = Keyring.forTesting()

    let region: String
    let fixture: StoreFixture

    init(_ region: String) throws {
        self.region = region
        fixture = try StoreFixture(keyring: Self.keyring, scope: ARNScope(region: region))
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
        let secret = SecretReference.of(name, suffix: suffix)
        let command = CreateSecret(secret: secret, version: version("v1", value, of: secret))
        guard let replicas else { return try fixture.apply(.createSecret(command)) }
        return try apply(.createSecret(command, replicas))
    }

    func put(_ name: String, _ token: String, value: String = "v", stages: [String]? = nil) throws -> Outcome {
        let command = PutSecretValue(
            secret: .of(name), version: version(token, value, of: .of(name)), stages: stages?.map { StagingLabel($0) })
        return try fixture.apply(.putSecretValue(command))
    }

    /// Encrypts a value for the time of the fixture's next command.
    func version(
        _ token: String, _ value: String, of secret: SecretReference, in account: AccountID = StoreFixture.account
    ) -> NewVersion {
        store.secrets.valueCipher.newVersion(
            VersionID(token), (.string, Array(value.utf8).withUnsafeBytes { SecretBytes(copying: $0) }),
            of: store.scope.arn(account: account, secret), at: fixture.now.adding(milliseconds: 1_000))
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
            policy: try store.secrets.policy(at: .of(name))?.policy, versions: [:])
        for version in record.versions where version.isLabelled {
            let value = try store.secrets.value(at: .of(name), VersionSelector(id: version.id)).get()
            content.versions[version.id.rawValue] = Content.Version(
                labels: version.labels.map(\.rawValue),
                value: try store.secrets.valueCipher.plaintext(of: value, under: nil).withUnsafeBytes {
                    String(decoding: $0, as: UTF8.self)
                },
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
