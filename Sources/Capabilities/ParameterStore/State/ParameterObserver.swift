package import LMDB
package import State

/// Keeps another capability's rows in step with parameters, in the same entry of the log. A `number` is the
/// parameter's resource number.
package protocol ParameterObserver: Sendable {
    /// Returns the region of the parameter's primary; nil unless the parameter is a read-only replica.
    func primaryRegion(of number: UInt64, in store: StateStore, _ txn: borrowing some Transaction & ~Copyable) throws
        -> String?

    /// Returns the region from which this one may have had a replica of that name. Nil after a takeover.
    func primaryRegion(ofName id: ParameterID, in store: StateStore, _ txn: borrowing ReadTransaction) throws -> String?

    /// Returns the regions to which the parameter is replicated.
    func replicaRegions(of number: UInt64, in store: StateStore, _ txn: borrowing ReadTransaction) throws -> [String]

    /// Whether a switch-over between regions refuses changes to the parameter for now.
    func isFenced(_ number: UInt64, in store: StateStore, _ txn: borrowing ReadTransaction) throws -> Bool

    /// Throws a `StoreFailure` to refuse a change. `number` is nil for a parameter that is about to be created.
    func checkChange(of id: ParameterID, number: UInt64?, in transition: Transition, _ txn: borrowing WriteTransaction)
        throws

    func didCreate(_ id: ParameterID, number: UInt64, in transition: inout Transition, _ txn: inout WriteTransaction)
        throws
    func didChange(number: UInt64, in transition: inout Transition, _ txn: inout WriteTransaction) throws
    func didRemove(number: UInt64, in transition: inout Transition, _ txn: inout WriteTransaction) throws
}

/// Implemented by the executable, which knows the capabilities that depend on this one.
package protocol ParameterObserverProvider: Sendable {
    /// The order affects the state hash, so add new observers at the end.
    static var parameterObservers: [any ParameterObserver] { get }
}

final class ParameterObserverList: Sendable {
    let observers: [any ParameterObserver]

    init(_ observers: [any ParameterObserver]) { self.observers = observers }
}

extension ParameterQueries {
    var observers: [any ParameterObserver] { store.schema.context(ParameterObserverList.self).observers }

    /// Returns nil unless the parameter is a read-only replica.
    func primaryRegion(of record: ParameterRecord, in txn: borrowing some Transaction & ~Copyable) throws -> String? {
        for observer in observers {
            if let region = try observer.primaryRegion(of: record.parameterNumber, in: store, txn) { return region }
        }
        return nil
    }

    func replicaRegions(of record: ParameterRecord) throws -> [String] {
        try observers.flatMap { observer in
            try store.environment.read { txn in try observer.replicaRegions(of: record.parameterNumber, in: store, txn)
            }
        }
    }

    /// Returns nil unless this region may have been a standby for the name.
    func primaryRegion(ofName id: ParameterID, in txn: borrowing ReadTransaction) throws -> String? {
        for observer in observers {
            if let region = try observer.primaryRegion(ofName: id, in: store, txn) { return region }
        }
        return nil
    }
}
