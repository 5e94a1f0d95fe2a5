internal import ByteCodec
internal import Crypto
internal import Encodings
internal import Identities
internal import KMS
internal import LMDB
internal import Rotation
internal import Secrets
internal import State

extension RowSummary {
    /// The type of a row that holds nothing but an access key of an account's root.
    static let rootKeyType = "root-key"

    /// Summarizes a row that this release does not understand.
    init(unknownRow content: [UInt8], at key: [UInt8], of table: String) {
        let isText = key.allSatisfy { (0x20..<0x7F).contains($0) }
        let name = isText ? String(decoding: key, as: UTF8.self) : Hex.encode(Array(key))
        self.init(type: "row", name: "\(table)/\(name)", attributes: ["content": content])
    }
}

/// The summaries of secrets, identities and KMS keys.
extension ComparisonQueries {
    /// Includes only what a replica has in common with its primary.
    func summary(of record: SecretRecord, withHistory: Bool, in txn: borrowing ReadTransaction) throws -> RowSummary {
        var summary = RowSummary(
            type: "secret", name: store.secrets.arn(of: record).description, uniqueID: record.suffix.rawValue)
        let labelled = record.versions.filter(\.isLabelled)
        summary.liveVersions = labelled.map { .init(id: $0.id.rawValue, createdAt: $0.createdAt) }
        summary.set(
            "labels", to: labelled.flatMap { version in version.labels.map { "\(version.id.rawValue) \($0.rawValue)" } }
        )
        summary.setTags(record.tags ?? [])
        summary.attributes["policy"] = try store.open(
            store.tables.policies, key: StateKeys.number(record.number).span.bytes, in: txn)
        summary.attributes["description"] = record.description.map { Array($0.utf8) }
        summary.attributes["type"] = record.type.map { Array($0.utf8) }
        summary.attributes["deletion"] = record.deletion.map { Array("\($0.date.millisecondsSince1970)".utf8) }
        // A region or a snapshot of an earlier level has no binding, and a rotation without one binds by itself.
        if var rotation = try store.rotations.rotation(of: record.number, in: txn)?.replicatedRotation?.belowLevel13 {
            rotation.isDormant = false
            summary.attributes["rotation", default: []].write(rotation)
        }
        guard withHistory else { return summary }
        var whole = record
        try store.secrets.loadVersions(into: &whole, in: txn)
        summary.history = whole.versions.sorted { $0.valueNumber < $1.valueNumber }.map {
            .init(id: $0.id.rawValue, createdAt: $0.createdAt)
        }
        return summary
    }

    func summary(ofIdentity content: [UInt8]?, at key: [UInt8]) throws -> RowSummary? {
        let account = try account(inKey: key, of: store.tables.identities.name)
        let identity: IdentityRowSummary?
        do throws(UnreadableRow) {
            identity = try IdentityRowSummary(
                key: Array(key.dropFirst(MemoryLayout<UInt64>.size)), content: content, account: "\(account)",
                partition: store.scope.partition)
        } catch {
            return content.map { RowSummary(unknownRow: $0, at: key, of: store.tables.identities.name) }
        }
        guard let identity else { return nil }
        var summary = RowSummary(type: identity.type, name: identity.arn, uniqueID: identity.uniqueID)
        for (name, texts) in identity.attributes { summary.set(name, to: texts) }
        if identity.type == "access-grant" { summary.attributes["terms"] = content }
        if identity.type == "grant-revocation" { summary.attributes["files"] = content }
        summary.accessKeys = identity.accessKeys
        return summary
    }

    func summary(of key: StoredAccessKey) -> RowSummary {
        var summary = RowSummary(type: RowSummary.rootKeyType, name: rootARN(of: key.account))
        summary.accessKeys[key.id] = key.isActive
        return summary
    }

    func summary(ofKMSRow content: [UInt8], at rowKey: [UInt8]) throws -> RowSummary {
        var summary = RowSummary(unknownRow: content, at: rowKey, of: TableDescription.keys.name)
        switch try store.kms.keyChange(rowKey: rowKey, content: content) {
        case .key(let key):
            summary = RowSummary(type: "key", name: key.id.arn(in: store.scope))
            summary.set("policy", to: [key.policy])
            summary.set("state", to: ["\(key.state)"])
            summary.set("key material", to: ["\(key.rotations.count)"])
            summary.set("rotation schedule", to: ["\(key.schedule?.days ?? 0)"])
            summary.setTags(key.tags)
        case .alias(let alias):
            summary = RowSummary(type: "alias", name: store.scope.kmsARN(account: alias.key.account, alias.name))
            summary.set("key", to: [alias.key.uuid])
        // A grant never changes.
        case .grant(let grant):
            summary = RowSummary(type: "grant", name: grant.id)
            summary.owner = grant.key.arn(in: store.scope)
        default: break
        }
        return summary
    }

    func rootARN(of account: AccountID) -> String { "arn:\(store.scope.partition):iam::\(account):root" }

    /// Returns the account that a row key starts with.
    func account(inKey key: [UInt8], of table: String) throws -> AccountID {
        let prefix = Array(key.prefix(MemoryLayout<UInt64>.size))
        guard let account = StateKeys.number(decoding: prefix.span.bytes).flatMap(AccountID.init(rawValue:)) else {
            throw StoreError.corrupted(table: table)
        }
        return account
    }
}
