import ByteCodec
package import Keyring
import LMDB
import Raft
import State

extension StateStore {
    /// The seals of the cluster, without those of removed nodes.
    package func seals() throws -> SealRecord { try environment.read { txn in try seals(in: txn) } }

    fileprivate func seals(in txn: borrowing some Transaction & ~Copyable) throws -> SealRecord {
        guard let plaintext = try open(tables.cluster, key: StateKeys.seals.span.bytes, in: txn) else {
            return SealRecord()
        }
        var record = try decode(tables.cluster) { try SealRecord(decoding: plaintext.span.bytes) }
        let nodes = try activeNodes(in: txn)
        record.ownSealsByNode = record.ownSealsByNode.filter { nodes.contains($0.key) }
        return record
    }
}

extension Transition {
    mutating func execute(_ command: SealCommand, in txn: inout WriteTransaction) throws -> Outcome {
        var record = try store.seals(in: txn)
        let nodes = try store.activeNodes(in: txn)
        do throws(SealFailure) { record = try record.applying(by: command, nodes: nodes) } catch {
            throw StoreFailure.refusal(error)
        }
        try seal(tables.cluster, key: StateKeys.seals.span.bytes, plaintext: record.encode().span.bytes, in: &txn)
        guard case .setOwnSeals(let node, _) = command else { return .done }
        for case let observer as any SealObserver in store.schema.observers {
            try observer.sealsWereReported(by: node, in: &self, &txn)
        }
        return .done
    }
}

extension StateStore {
    /// Adds a shared seal to a state that is being restored, before its log begins. It replaces one of the same name.
    package func keepSharedSeal(afterRestore seal: Seal) throws {
        try environment.write { txn in
            var record = try seals(in: txn)
            guard !record.sharedSeals.contains(where: { $0.recipient == seal.recipient }) else { return }
            let otherSeals = record.sharedSeals.filter { $0.label.name != seal.label.name }
            record.sharedSeals = otherSeals.suffix(Seal.countMax - 1) + [seal]
            try sealOutsideLog(record.encode(), in: tables.cluster, key: StateKeys.seals, &txn)
        }
    }
}
