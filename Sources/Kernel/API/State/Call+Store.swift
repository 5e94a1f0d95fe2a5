package import State

extension Call {
    /// This node's state, without a read barrier. After ``current()`` it shows all acknowledged changes to accounts.
    package var store: StateStore { services.state.store }

    /// The call's arrival time, in seconds since 1970.
    package var epochSeconds: Int64 { now.millisecondsSince1970 / 1000 }
}

extension StateStore {
    /// Runs a query without a read barrier, for callers that have already passed one. A failure marks the state as
    /// possibly damaged.
    package func runQuery<Value>(_ query: (StateStore) throws -> Value) throws(APIError) -> Value {
        do { return try query(self) } catch {
            suspectDamage()
            var failure = APIError.stateDamaged
            failure.hiddenCause = "the state could not be read: \(error)"
            throw failure
        }
    }
}
