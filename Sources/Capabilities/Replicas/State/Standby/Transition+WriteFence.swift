internal import ByteCodec
package import LMDB
internal import Rotation
internal import State

/// Enforces the write fence of a ``SwitchOver``.
extension Transition {
    /// Refuses a change to a primary that is moving. Before the fence, refuses only the start of a rotation.
    func checkNotFenced(_ number: UInt64, _ replication: SecretReplication?, in txn: borrowing WriteTransaction) throws
    {
        guard replication != nil, let switchOver = try store.standby.activeSwitchOver(in: txn),
            try store.standby.movingReplica(of: number, replication, to: switchOver.target, in: txn) != nil,
            try switchOver.phase != .quiescing || startsRotation(ofSecret: number, in: txn)
        else { return }
        throw SwitchOverFailure.inProgress(target: switchOver.target).asFailure
    }

    /// Refuses a change if writes are fenced, and `isAffected` says that it would have to reach the target.
    func checkNotFenced(in txn: borrowing WriteTransaction, if isAffected: (_ target: String) throws -> Bool) throws {
        guard let switchOver = try store.standby.activeSwitchOver(in: txn), switchOver.phase != .quiescing,
            try isAffected(switchOver.target)
        else { return }
        throw SwitchOverFailure.inProgress(target: switchOver.target).asFailure
    }

    /// Refuses to create or restore a resource that a rule would replicate to the target of a fenced switch-over.
    func checkCreatable(_ resource: ReplicatedResource, in txn: borrowing WriteTransaction) throws {
        try checkNotFenced(in: txn) { try store.standby.record(.outgoing, of: $0, in: txn).covers(resource) }
    }

    /// Ends a switch-over with `region` in either direction, because of a promotion or the end of the pairing. Demoted
    /// resources stay replicas until they are promoted, and have a finding meanwhile.
    package mutating func endSwitchOvers(with region: String, in txn: inout WriteTransaction) throws {
        try delete(IncomingSwitchOver.key(of: region), in: &txn)
        guard try store.standby.activeSwitchOver(in: txn)?.target == region else { return }
        try delete(SwitchOver.key, in: &txn)
    }
}
