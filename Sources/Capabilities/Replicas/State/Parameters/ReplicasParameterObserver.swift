internal import ByteCodec
internal import Crypto
package import LMDB
package import ParameterStore
internal import Requests
internal import Secrets
package import State

/// Enrolls new parameters under the standby rules, and queues their changes.
package struct ReplicasParameterObserver: ParameterObserver {
    package init() {}

    package func primaryRegion(of number: UInt64, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable)
        throws -> String?
    {
        try store.replicas.replication(of: number, in: txn)?.primaryRegion
    }

    package func primaryRegion(ofName id: ParameterID, in store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> String?
    {
        let home = try store.sharedAccounts.home(in: txn)
        let isHome = home?.region == store.scope.region && home?.isTakenOver == false
        func coversName(_ record: StandbyRecord) -> Bool {
            record.rules.contains { $0.covers(.parameter, named: id.name.path, in: id.account) }
        }
        var formerPrimary: String?
        for region in try store.replicas.regions(in: txn).map(\.region.name) {
            // After a takeover, the new primary is the accounts' home and replicates in the other direction.
            let outgoing = try store.standby.record(.outgoing, of: region, in: txn)
            if coversName(try store.standby.record(.incoming, of: region, in: txn)) {
                if !(isHome && coversName(outgoing)) { return region }
            } else if try store.contains(KeyReport.key(.incoming, of: region), in: txn) {
                // Replicas and key reports outlive their rule, and nothing records which names it covered.
                let isReversed =
                    try store.contains(KeyReport.key(.outgoing, of: region), in: txn) || !outgoing.rules.isEmpty
                if !(isHome && isReversed) { formerPrimary = formerPrimary ?? region }
            }
        }
        return formerPrimary
    }

    package func replicaRegions(of number: UInt64, in store: StateStore, _ txn: borrowing ReadTransaction) throws
        -> [String]
    {
        try store.replicas.replication(of: number, in: txn)?.replicas.map(\.region) ?? []
    }

    package func isFenced(_ number: UInt64, in store: StateStore, _ txn: borrowing ReadTransaction) throws -> Bool {
        guard let switchOver = try store.standby.activeSwitchOver(in: txn), switchOver.phase != .quiescing else {
            return false
        }
        let replication = try store.replicas.replication(of: number, in: txn)
        return try store.standby.movingReplica(of: number, replication, to: switchOver.target, in: txn) != nil
    }

    package func checkChange(
        of id: ParameterID, number: UInt64?, in transition: Transition, _ txn: borrowing WriteTransaction
    ) throws {
        guard let number else {
            let resource = try transition.localResource(id, number: transition.position.nextResourceNumber, in: txn)
            // The operator may still restore a replaced parameter, as a way to rescue it.
            if !(transition.mutation.command.value is any StandbyStateCommand) {
                try transition.checkNameNotTakenOver(resource.id, in: txn)
            }
            return try transition.checkCreatable(resource.id, in: txn)
        }
        try transition.checkWritable(number, try transition.store.replicas.replication(of: number, in: txn), in: txn)
    }

    package func didCreate(
        _ id: ParameterID, number: UInt64, in transition: inout Transition, _ txn: inout WriteTransaction
    ) throws {
        try transition.enroll(try transition.localResource(id, number: number, in: txn), in: &txn)
    }

    package func didChange(number: UInt64, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        guard let row = try transition.store.replicas.replicationRow(of: number, in: txn) else { return }
        try transition.enqueueDeliveries(
            row.replication.replicas, of: LocalResource(number: number, id: row.resource), in: &txn)
    }

    package func didRemove(number: UInt64, in transition: inout Transition, _ txn: inout WriteTransaction) throws {
        guard let row = try transition.store.replicas.replicationRow(of: number, in: txn) else { return }
        let resource = LocalResource(number: number, id: row.resource)
        try transition.saveTombstone(of: resource, in: &txn)
        try transition.removeReplication(of: resource, in: &txn)
    }
}

extension Transition {
    /// Returns the parameter with the suffix in its replication row, or with a new suffix if it has no row yet.
    ///
    /// - Parameter isNew: False if the parameter existed before this mutation. Its suffix then does not depend on the
    ///   mutation, so that a region restored to a time before the enrollment recognizes the same parameter.
    func localResource(_ id: ParameterID, number: UInt64, isNew: Bool = true, in txn: borrowing WriteTransaction) throws
        -> LocalResource
    {
        if let row = try store.replicas.replicationRow(of: number, in: txn) {
            return LocalResource(number: number, id: row.resource)
        }
        var seed: [UInt8] = []
        if isNew { seed.write(mutation.id.low) } else { seed.write(store.scope.region) }
        seed.write(number)
        return LocalResource(number: number, id: .parameter(id, ARNSuffix(derivedFrom: SHA256.hash(seed.span.bytes))))
    }
}

extension ARNSuffix {
    fileprivate init(derivedFrom digest: Digest) {
        let letters = (0..<Self.characterCount).map { UInt8(ascii: "a") + digest.bytes[$0] % 26 }
        guard let suffix = ARNSuffix(String(decoding: letters, as: UTF8.self)) else {
            preconditionFailure("six letters are a suffix")
        }
        self = suffix
    }
}
