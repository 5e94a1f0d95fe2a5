package import State

extension Call {
    /// This node's state as it is. Behind ``current()`` it shows all that was acknowledged about accounts.
    package var store: StateStore { services.state.store }

    /// When the call came in, in seconds since 1970.
    package var second: Int64 { now.millisecondsSince1970 / 1000 }
}

extension StateStore {
    /// A query by somebody who has waited for the state already.
    package func ask<Value>(_ query: (StateStore) throws -> Value) throws(APIError) -> Value {
        do { return try query(self) } catch {
            suspectDamage()
            var failure = APIError.stateDamaged
            failure.hiddenCause = "the state could not be read: \(error)"
            throw failure
        }
    }
}
