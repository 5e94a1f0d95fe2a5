internal import ByteCodec
internal import KMS
internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// The versions of a parameter that one customer's key encrypts in the primary's region.
struct ParameterKeyUse: Equatable, Sendable {
    /// See ``StandbyKey/name``.
    var keyName: String
    var versions: [Int64]

    func write(to writer: inout some ByteWriter) {
        writer.write(keyName)
        writer.write(list: versions) { $0.write($1) }
    }
}

extension ParameterKeyUse {
    init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            keyName: try reader.text(max: StateLimits.kmsKeyIDBytesMax), versions: try reader.parameterVersionNumbers())
    }
}

extension StandbyKeyResolver {
    mutating func keyUses(of id: ParameterID, in txn: borrowing ReadTransaction) throws -> [ParameterKeyUse] {
        var versionsByName: [String: [Int64]] = [:]
        for version in try store.parameters.customerKeyVersions(of: id, in: txn) {
            let name = try key(matching: version.key, named: version.keyName, for: id.account, in: txn).name
            versionsByName[name ?? version.key.arn(in: store.scope), default: []].append(version.number)
        }
        return versionsByName.sorted { $0.key < $1.key }.map { ParameterKeyUse(keyName: $0.key, versions: $0.value) }
    }
}

extension Transition {
    /// Withholds the replica's versions whose key does not match the primary's, and releases the others.
    mutating func withholdVersions(
        of id: ParameterID, unlessUnder keys: [ParameterKeyUse], in txn: inout WriteTransaction
    ) throws {
        var expectedKeys: [Int64: KeyID] = [:]
        for use in keys {
            let key = try store.replicas.keyID(named: use.keyName, for: id.account, in: txn)
            for number in use.versions { expectedKeys[number] = key }
        }
        let withheld = try store.parameters.customerKeyVersions(of: id, in: txn).filter {
            expectedKeys[$0.number] != $0.key
        }
        try setWithheldVersions(withheld.map(\.number), of: id, in: &txn)
    }
}
