package import LMDB
package import State

/// Adds a paired region's stored state to the `ClusterPermissions`.
extension ReplicaQueries {
    /// - Parameter isAhead: Whether the current session has found the region's rollback counter ahead.
    package func deliveryPermission(to name: String, isAhead: Bool = false) throws -> ClusterPermissions.Permission {
        if store.servingCache.isFenced, case let permission = try store.permissions()[.deliver], !permission.isAllowed {
            return permission
        }
        return try store.environment.read { txn in try deliveryPermission(to: name, isAhead: isAhead, in: txn) }
    }

    /// A region that is not paired counts as paused.
    package func deliveryPermission(
        to name: String, isAhead: Bool = false, in txn: borrowing some Transaction & ~Copyable
    ) throws -> ClusterPermissions.Permission {
        var state = ClusterPermissions.RegionState.active
        if try region(name, in: txn)?.isPaused != false {
            state = try store.recovery.resumeHold(of: name, in: txn) == nil ? .paused : .awaitingResume
        }
        return try store.workPermissions(in: txn).deliver(to: state, isAhead: isAhead)
    }
}
