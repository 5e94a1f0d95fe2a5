package import ByteCodec
internal import Encodings
package import KMS
package import LMDB
package import State

/// A parameter with all its versions, for a restore or an undo. The values are still encrypted.
package struct WholeParameter: Sendable {
    var record: ParameterRecord
    /// Oldest first, without lost versions.
    var olderVersions: [ParameterVersion]

    package var id: ParameterID { record.id }
    var changeIndex: UInt64 { record.changeIndex }
    var versions: [ParameterVersion] { olderVersions + [record.currentVersion] }

    package var changedAt: Timestamp { record.changedAt }
    package var tags: [Tag] {
        get { record.tags }
        set { record.tags = newValue }
    }

    /// The KMS key of each version, oldest first; nil if reading it needs none.
    package var keyIDs: [KeyID?] { versions.map { $0.value.generation?.key } }

    /// False for another parameter that has got the name. A restored one has a new number, but the same versions.
    package func isLaterState(of earlier: WholeParameter) -> Bool {
        record.parameterNumber == earlier.record.parameterNumber
            || versions.contains { version in
                earlier.versions.contains { $0.number == version.number && $0.createdAt == version.createdAt }
            }
    }

    /// Whether version 1 was written after `time`.
    package func wasCreated(after time: Timestamp) -> Bool {
        versions.first.map { $0.number == 1 && $0.createdAt > time } ?? false
    }

    /// The date and the author of each version, in the order of writing.
    package var writes: [(time: Timestamp, author: String)] { versions.map { ($0.createdAt, $0.author) } }

    /// Returns the parameter without its newest versions and their labels; nil if no version is left.
    package func droppingNewestVersions(_ count: Int) -> WholeParameter? {
        let keptVersions = versions.dropLast(count)
        guard let newest = keptVersions.last else { return nil }
        var earlier = WholeParameter(record: record, olderVersions: Array(keptVersions.dropLast()))
        earlier.record.currentVersion = newest
        earlier.record.labels.removeAll { $0.version > newest.number }
        return earlier
    }
}

/// The encoding for a temporary file.
extension WholeParameter {
    package func encode(to bytes: inout [UInt8]) {
        bytes.write(field: record.encoded, length: .uint32)
        bytes.write(list: olderVersions) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        let recordBytes = try reader.field(length: .uint32, max: .max)
        record = try ParameterRecord(decoding: recordBytes.span.bytes)
        olderVersions = try reader.list { reader throws(DecodingFailure) in try reader.parameterVersion() }
    }
}

/// A parameter's metadata, with that of its current version.
package struct ParameterSummary: Sendable {
    package let resourceNumber: UInt64
    package let changeIndex: UInt64
    package let version: Int64
    package let writtenAt: Timestamp
    package let author: String
    package let labels: [String: Int64]
    package let tags: [Tag]
}

extension ParameterQueries {
    package func summary(_ id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws
        -> ParameterSummary?
    {
        guard let record = try parameter(id, in: txn) else { return nil }
        let version = record.currentVersion
        return ParameterSummary(
            resourceNumber: record.parameterNumber, changeIndex: record.changeIndex, version: version.number,
            writtenAt: version.createdAt, author: version.author,
            labels: Dictionary(record.labels.map { ($0.name, $0.version) }) { first, _ in first }, tags: record.tags)
    }

    /// Returns the tags that a parameter had when it was last deleted; nil if its tombstone has expired.
    package func tagsAtDeletion(of id: ParameterID) throws -> [Tag]? {
        var tags: [Tag]?
        try store.environment.read { txn in
            try store.forEachRemoved(ChangedParameter.self, of: id.account, in: txn) { _, removed in
                if removed.id == id { tags = removed.attributes.tags }
                return .continue
            }
        }
        return tags
    }

    package func wholeParameter(_ id: ParameterID) throws -> WholeParameter? {
        try store.environment.read { txn in try wholeParameter(id, in: txn) }
    }

    package func wholeParameter(_ id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws
        -> WholeParameter?
    {
        guard let record = try parameter(id, in: txn) else { return nil }
        var parameter = WholeParameter(record: record, olderVersions: [])
        for number in record.retainedVersions.dropLast() {
            if let version = try version(number, of: record, in: txn) { parameter.olderVersions.append(version) }
        }
        return parameter
    }

    /// Returns the log index of the parameter's last change; nil if it does not exist.
    package func changeIndex(of id: ParameterID, in txn: borrowing some Transaction & ~Copyable) throws -> UInt64? {
        try parameter(id, in: txn)?.changeIndex
    }

    package func ids(changedAfter time: Timestamp) throws -> [ParameterID] {
        var ids: [ParameterID] = []
        try store.environment.read { txn in
            try store.scan(ParameterRecord.all, in: txn) { _, record in
                if record.changedAt > time { ids.append(record.id) }
                return .continue
            }
        }
        return ids
    }
}

extension Command {
    package enum ParameterChange: Sendable {
        case put(author: String)
        case deletion, expiration, other
    }

    /// The parameters that the command may change, and how; nil for a command of another family.
    package var parameterChange: (ids: [ParameterID], kind: ParameterChange)? {
        guard let command = value as? ParameterCommand else { return nil }
        let kind: ParameterChange =
            switch command {
            case .put(let put): .put(author: put.author)
            case .delete: .deletion
            case .enforcePolicies: .expiration
            case .label, .unlabel, .tag, .untag, .pruneTombstones, .restore: .other
            }
        return (command.parameterIDs, kind)
    }
}

extension ParameterID {
    /// Ignores the ARN's partition and region.
    package init?(arn text: String) {
        guard let arn = ARN(text), arn.service == "ssm", let account = AccountID(arn.account),
            let path = arn.resource(after: "parameter"), let name = try? ParameterName(path)
        else { return nil }
        self.init(account: account, name: name)
    }

    /// Returns nil for a name that PutParameter would refuse.
    package init?(account: AccountID, name text: String, in scope: ARNScope) {
        guard let name = try? ParameterName(text), !name.begins(with: "aws"), !name.begins(with: "ssm"),
            name.levelCount <= Self.levelsMax
        else { return nil }
        self.init(account: account, name: name)
        guard arn(in: scope).utf8.count <= Self.arnCharactersMax else { return nil }
    }
}
