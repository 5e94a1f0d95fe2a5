package import State

extension StateStore {
    package var comparisons: ComparisonQueries { ComparisonQueries(store: self) }
}

/// Reads what regions compare, and the differences that they have found.
package struct ComparisonQueries: Sendable {
    package let store: StateStore
}
