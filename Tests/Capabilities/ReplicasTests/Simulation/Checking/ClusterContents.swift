import Crypto
import Keyring
import LMDB

@testable import Identities
@testable import ParameterStore
@testable import Replicas
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

/// A secret or parameter in one cluster.
struct Item: Equatable {
    var name: String
    /// The item's key in this cluster's queues.
    var number: UInt64
    /// The name and suffix, which are the same in all regions, and differ after a deletion.
    var id: String
    /// What a replica must share with its primary, in plaintext.
    var content: String
    /// The values of all versions. Each write has a value of its own.
    var values: Set<String>
    var currentValue: String?
    var replication: SecretReplication?

    var isPrimary: Bool { replication?.primaryRegion == nil }
    var epoch: UInt32 { replication?.promotionEpoch ?? 0 }
    var replicas: [SecretReplication.Replica] { replication?.replicas ?? [] }
    /// Nil unless the item is a replica.
    var origin: SecretReplication.Origin? { replication?.origin }

    func replica(in region: String) -> SecretReplication.Replica? { replicas.first { $0.region == region } }

    var summary: String {
        let role =
            replication?.primaryRegion.map { (origin == nil ? "superseded by " : "replica of ") + $0 }
            ?? "primary" + replicas.map { " \($0.region):\($0.status)" }.joined()
        let orphanState = origin?.orphanState.map { " (\($0))" } ?? ""
        return "\(id) \(role)\(orphanState), epoch \(epoch): \(content)"
    }
}

/// What the checks read from a store.
struct ClusterContents: Equatable {
    /// A standby rule covers the names that contain "ruled".
    static let secretNames = ["ruled-1", "ruled-2", "plain-1", "plain-2"]
    static let parameterNames = ["/ruled/1", "/ruled/2"]
    static let names = secretNames + parameterNames

    var items: [String: Item] = [:]
    /// The IDs of the active access keys, of the root and of users.
    var activeKeys: Set<String> = []
    var home: AccountsHome?
    /// The target of a switch-over that has stopped writes.
    var fenceTarget: String?

    /// The rows that ``items`` and ``activeKeys`` came from, to decrypt only what has changed.
    private var secrets: [String: SecretRecord] = [:]
    private var parameters: [String: ParameterRecord] = [:]
    private var accountRevision: UInt64?

    /// This cluster's instance of another cluster's item.
    subscript(item: Item) -> Item? { items[item.name].flatMap { $0.id == item.id ? $0 : nil } }

    mutating func update(from store: StateStore) throws {
        let revision = try store.environment.read { txn in
            for name in Self.secretNames { try updateSecret(name, from: store, txn) }
            for name in Self.parameterNames { try updateParameter(name, from: store, txn) }
            home = try store.sharedAccounts.home(in: txn)
            fenceTarget = try store.standby.activeSwitchOver(in: txn).flatMap {
                $0.phase == .quiescing ? nil : $0.target
            }
            return try store.accountRevision(of: StoreFixture.account, in: txn)
        }
        guard exchange(&accountRevision, with: revision) != revision else { return }
        let userKeys = try store.loadIdentities().identities.users.all.flatMap(\.accessKeys)
        let rootKeys = try store.accessKeys()
        activeKeys = Set(rootKeys.filter(\.isActive).map(\.id) + userKeys.filter(\.isActive).map(\.id))
    }

    private mutating func updateSecret(_ name: String, from store: StateStore, _ txn: borrowing ReadTransaction) throws
    {
        let record = try store.secrets.record(SecretAddress.of(name).key, in: txn)
        defer { secrets[name] = record }
        guard let record else { return items[name] = nil }
        if record != secrets[name] {
            let secret = try store.secrets.loadWholeSecret(record, in: txn)
            let values = try store.values(of: secret)
            var parts = zip(secret.record.versions, values).filter(\.0.isLabelled).map { version, value in
                let labels = version.labels.map(\.rawValue).joined(separator: "+")
                return "\(labels):\(version.id.rawValue)=\(value)@\(version.createdAt.millisecondsSince1970)"
            }.sorted()
            parts += (record.tags ?? []).map { "\($0.key.rawValue)=\($0.value)" }
            parts += [record.description, record.type, secret.policy, record.deletion.map { _ in "deleted" }].compactMap
            { $0 }
            items[name] = Item(
                name: name, number: record.number, id: "\(name)-\(record.suffix.rawValue)",
                content: parts.joined(separator: " "), values: Set(values),
                // A version's ID is its value.
                currentValue: record.version(labelled: .current)?.id.rawValue)
        }
        items[name]?.replication = try store.replicas.replication(of: record.number, in: txn)
    }

    private mutating func updateParameter(_ name: String, from store: StateStore, _ txn: borrowing ReadTransaction)
        throws
    {
        guard let record = try store.parameters.parameter(try .of(name), in: txn) else { return items[name] = nil }
        if record != parameters[name] || record.retainedVersions.count != items[name]?.values.count,
            let parameter = try store.parameters.wholeParameter(record.id, in: txn)
        {
            let values = try parameter.versions.map { try store.value(of: $0, in: record.id) }
            let parts =
                ["\(record.currentVersion.number)=\(values[values.count - 1])"]
                + record.labels.map { "\($0.name):\($0.version)" }
                + record.tags.map { "\($0.key.rawValue)=\($0.value)" }
            // A parameter has no suffix until it is replicated, so clients put one into its description.
            items[name] = Item(
                name: name, number: record.parameterNumber, id: "\(name)-\(record.currentVersion.description ?? "")",
                content: parts.joined(separator: " "), values: Set(values), currentValue: values.last)
            parameters[name] = record
        }
        items[name]?.replication = try store.replicas.replication(of: record.parameterNumber, in: txn)
    }
}

extension ParameterID {
    static func of(_ name: String) throws -> ParameterID {
        ParameterID(account: StoreFixture.account, name: try ParameterName(name))
    }
}

extension StateStore {
    func loadIdentities() throws -> (identities: AccountIdentities, revision: UInt64) {
        var loaded = AccountIdentities(account: StoreFixture.account.description, partition: scope.partition)
        let rows = try identities(of: StoreFixture.account, after: 0)
        for row in rows?.changedRows ?? [] { try loaded.load(key: row.key, content: row.content) }
        return (loaded, rows?.revision ?? 0)
    }

    /// The values that `conclave region replaced restore` can bring back.
    func replacedValues() throws -> Set<String> {
        let secrets = try replicas.replacedSecrets()
        var parameters: [ArchivedParameter] = []
        try replicas.forEachReplacedParameter {
            parameters.append($0.parameter)
            return .continue
        }
        return try environment.read { txn in
            var found: Set<String> = []
            for secret in secrets {
                found.formUnion(try values(of: try self.secrets.loadWholeSecret(secret.record, in: txn)))
            }
            for parameter in parameters {
                for number in parameter.retainedVersions {
                    guard let version = try self.parameters.olderVersion(number, of: parameter.number, in: txn) else {
                        continue
                    }
                    found.insert(try value(of: version, in: parameter.id))
                }
            }
            return found
        }
    }

    func values(ofSecret name: String) throws -> [String] {
        try environment.read { txn in
            guard let record = try secrets.record(SecretAddress.of(name).key, in: txn) else { return [] }
            return try values(of: try secrets.loadWholeSecret(record, in: txn))
        }
    }

    fileprivate func values(of secret: WholeSecret) throws -> [String] {
        var values: [String] = []
        try secret.forEachPlaintext(with: keyring) { _, bytes in
            values.append(bytes.withUnsafeBytes { String(decoding: $0, as: UTF8.self) })
        }
        return values
    }

    func value(of version: ParameterVersion, in id: ParameterID) throws -> String {
        try version.plaintext(of: id.arn(in: scope), under: nil, keyring).withUnsafeBytes {
            String(decoding: $0, as: UTF8.self)
        }
    }
}
