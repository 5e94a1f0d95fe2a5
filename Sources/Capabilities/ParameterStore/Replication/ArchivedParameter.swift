package import ByteCodec
package import LMDB
package import State

/// A parameter that has given up its name, but can be restored. All its versions are rows of `parameterVersions`, where
/// a rotation of the cluster's keys finds them. The capability that archives a parameter stores this value.
package struct ArchivedParameter: Equatable, Sendable {
    package let id: ParameterID
    package let number: UInt64
    let versionNumber: Int64
    let labels: [ParameterLabel]
    let tags: [Tag]

    var retainedVersions: ClosedRange<Int64> { ParameterRecord.retainedVersions(upTo: versionNumber) }

    /// Writes `id | parameter number | newest version's number | labels | tags`.
    package func write(to bytes: inout [UInt8]) {
        bytes.write(id)
        bytes.write(number)
        bytes.write(versionNumber)
        bytes.write(labels: labels)
        bytes.write(list: tags)
    }
}

extension ArchivedParameter: ByteCodable {
    package init(from reader: inout ByteReader) throws(DecodingFailure) {
        self.init(
            id: try reader.parameterID(), number: try reader.number(), versionNumber: try reader.number(),
            labels: try reader.parameterLabels(), tags: try reader.parameterTags())
        guard versionNumber >= 1 else { throw .limitExceeded }
    }
}

extension Transition {
    /// Frees a parameter's name, and keeps its versions.
    ///
    /// - Parameter isNameReused: Whether the same command gives the name to another parameter. Watchers then see a
    ///   change instead of a deletion.
    package mutating func archiveParameter(_ id: ParameterID, isNameReused: Bool, in txn: inout WriteTransaction) throws
        -> ArchivedParameter?
    {
        guard let record = try store.parameters.parameter(id, in: txn) else { return nil }
        try writeOlderVersion(record.currentVersion, of: record, in: &txn)
        try removeKeepingVersions(record, leavesTombstone: !isNameReused, in: &txn)
        return ArchivedParameter(
            id: id, number: record.parameterNumber, versionNumber: record.currentVersion.number, labels: record.labels,
            tags: record.tags)
    }

    /// Restores the parameter as a writable one. If it has expired, it loses its policies, which would delete it again.
    ///
    /// - Throws: A refusal, before the first change, if the name is taken or the tier is full.
    package mutating func restore(_ archived: ArchivedParameter, in txn: inout WriteTransaction) throws {
        let id = archived.id
        guard try store.parameters.parameter(id, in: txn) == nil else { throw StoreFailure.parameter(.alreadyExists) }
        try checkChange(of: id, nil, in: txn)
        guard var version = try store.parameters.olderVersion(archived.versionNumber, of: archived.number, in: txn)
        else {
            throw StoreFailure.parameter(.notFound)
        }
        if let expiration = version.expiration, expiration <= mutation.at { version.policies = [] }
        // A running rotation of the cluster's keys may have swept the table `parameters` already.
        try version.rewrapDataKey(of: id, in: self)
        try updateCounts(in: id.account, from: nil, to: version.settings.tier, in: &txn)
        try delete(
            tables.parameterVersions, key: OlderVersion.key(of: archived.number, version.number).span.bytes, in: &txn)
        let record = ParameterRecord(
            id: id, parameterNumber: archived.number, changeIndex: index, changedAt: mutation.at,
            currentVersion: version, labels: archived.labels, tags: archived.tags)
        try create(record, in: &txn)
    }

    package mutating func destroy(_ archived: ArchivedParameter, in txn: inout WriteTransaction) throws {
        for version in archived.retainedVersions {
            try delete(
                tables.parameterVersions, key: OlderVersion.key(of: archived.number, version).span.bytes, in: &txn)
        }
    }
}

extension Salvage {
    /// Marks the lost versions of an archived parameter, and keeps the others.
    ///
    /// - Returns: False if the newest version is lost, so that the parameter cannot be restored.
    package func keepReadableVersions(of archived: ArchivedParameter, in txn: inout WriteTransaction) throws -> Bool {
        guard (try? store.parameters.olderVersion(archived.versionNumber, of: archived.number, in: txn)) != nil else {
            reportLoss(archived.id.arn(in: store.scope), "was replaced, and can no longer be restored")
            return false
        }
        try markLostVersions(archived.retainedVersions.dropLast(), of: archived.id, number: archived.number, in: &txn)
        resourceNumbers.insert(archived.number)
        return true
    }
}
