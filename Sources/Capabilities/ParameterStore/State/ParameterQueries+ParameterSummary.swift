internal import ByteCodec
internal import KMS
package import LMDB
package import State

extension ParameterQueries {
    /// Summarizes the parameter with a row key, for comparing two states. A replica has the same summary as its primary.
    ///
    /// - Returns: Nil if the parameter does not exist. `keyARN` names the customer's key of the current version.
    package func summary(at rowKey: [UInt8], withHistory: Bool, in txn: borrowing ReadTransaction) throws
        -> (summary: RowSummary, number: UInt64, keyARN: String?)?
    {
        guard let record = try parameter(at: rowKey.span.bytes, in: txn) else { return nil }
        let current = record.currentVersion
        let key = current.value.generation?.key
        var summary = RowSummary(type: "parameter", name: record.id.arn(in: store.scope))
        summary.setTags(record.tags)
        summary.set("labels", to: record.labels.map { "\($0.version) \($0.name)" })
        summary.set("type", to: [current.settings.type.name])
        // Each region has its own keys.
        summary.set("KMS key", to: key == nil ? [] : ["customer"])
        summary.liveVersions = [RowSummary.Version(id: "\(current.number)", createdAt: current.createdAt)]
        for number in withHistory ? Array(record.retainedVersions) : [] {
            guard let version = try version(number, of: record, in: txn) else { continue }
            summary.history.append(RowSummary.Version(id: "\(number)", createdAt: version.createdAt))
        }
        return (summary, record.parameterNumber, key?.arn(in: store.scope))
    }
}
