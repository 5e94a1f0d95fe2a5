package import Keyring
import LMDB
import Raft
package import State

extension SealRecord {
    /// Returns the seals of the cluster, without those of removed nodes.
    package static func current(in store: StateStore) throws -> Self {
        try store.environment.read { txn in try current(in: store, txn) }
    }

    /// Returns the last `operator close`. Unlike ``current(in:)``, it works while the members cannot be read.
    static func lastClose(in store: StateStore) throws -> (number: UInt64, nodes: [NodeID]) {
        let record = try store.get(key) ?? SealRecord()
        return (record.closeNumber, record.closedNodes)
    }

    fileprivate static func current(in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws -> Self
    {
        guard var record = try store.get(key, in: txn) else { return SealRecord() }
        let nodes = try store.activeNodes(in: txn)
        record.ownSealsByNode = record.ownSealsByNode.filter { nodes.contains($0.key) }
        return record
    }

    /// Adds a shared seal to a state that is being restored, before its log begins. It replaces one of the same name.
    package static func keepSharedSeal(afterRestore seal: Seal, in store: StateStore) throws {
        try store.environment.write { txn in
            var record = try current(in: store, txn)
            guard !record.sharedSeals.contains(where: { $0.recipient == seal.recipient }) else { return }
            let otherSeals = record.sharedSeals.filter { $0.label.name != seal.label.name }
            record.sharedSeals = otherSeals.suffix(Seal.countMax - 1) + [seal]
            try store.sealOutsideLog(record, at: key, &txn)
        }
    }
}

extension Transition {
    mutating func execute(_ command: SealCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try SealRecord.current(in: store, txn)
        let nodes = try store.activeNodes(in: txn)
        do throws(SealFailure) { record = try record.applying(by: command, nodes: nodes) } catch {
            throw StoreFailure.refusal(error)
        }
        try put(record, in: &txn)
        guard case .setOwnSeals(let node, _) = command else { return .done }
        for case let observer as any SealObserver in store.schema.observers {
            try observer.sealsWereReported(by: node, in: &self, &txn)
        }
        return .done
    }
}
