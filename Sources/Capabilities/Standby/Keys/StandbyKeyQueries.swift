package import State

extension StateStore {
    package var standbyKeys: StandbyKeyQueries { StandbyKeyQueries(store: self) }
}

/// Reads the KMS keys that a standby needs, and how they compare with the primary's.
package struct StandbyKeyQueries: Sendable {
    package let store: StateStore
}
