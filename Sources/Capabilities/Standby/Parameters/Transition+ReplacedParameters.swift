internal import ByteCodec
internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// Retains, restores and purges ``ReplacedParameter``s.
extension Transition {
    /// Frees the parameter's name.
    ///
    /// - Parameter days: The recovery window; 0 destroys the parameter now.
    /// - Parameter isNameReused: Whether the same command gives the name to another parameter.
    mutating func retainReplaced(
        _ resource: LocalResource, replacedBy region: String, days: Int, isNameReused: Bool,
        in txn: inout WriteTransaction
    ) throws {
        guard case .parameter(let id, _) = resource.id,
            let parameter = try archiveParameter(id, isNameReused: isNameReused, in: &txn)
        else { return }
        guard days > 0 else { return try destroy(parameter, in: &txn) }
        let replaced = ReplacedParameter(
            region: region, replacedAt: mutation.at, deletionDate: mutation.latestTime.adding(days: days),
            parameter: parameter)
        try put(replaced, at: replaced.key.rowKey, in: &txn)
        auditEvent(.parameterReplaced, on: id, region: region, error: nil)
    }

    mutating func restoreReplaced(_ id: ParameterID, at key: ReplacedParameter.Key, in txn: inout WriteTransaction)
        throws
    {
        guard let replaced = try store.get(key.rowKey, in: txn), replaced.parameter.id == id else {
            throw StoreFailure.secretNotFound
        }
        try restore(replaced.parameter, in: &txn)
        try delete(key.rowKey, in: &txn)
    }

    mutating func purgeReplacedParameters(_ keys: [ReplacedParameter.Key], in txn: inout WriteTransaction) throws {
        for key in keys where key.deletionDate <= mutation.at {
            guard let replaced = try store.get(key.rowKey, in: txn) else { continue }
            try destroy(replaced.parameter, in: &txn)
            try delete(key.rowKey, in: &txn)
            auditEvent(.replacedParameterPurged, on: replaced.parameter.id, region: replaced.region, error: nil)
        }
    }
}
