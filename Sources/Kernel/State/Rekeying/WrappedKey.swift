internal import Keyring

/// A key in a command, which the proposer has wrapped under one of the cluster's keys.
package struct WrappedKey {
    let term: UInt32
    /// The sweep reaches the key at this position or later.
    let sweepPosition: SweepCursor

    /// - Parameter key: The key of the row that will hold the wrapped key; empty if unknown.
    /// - Returns: Nil if the bytes are not wrapped under one of the cluster's keys.
    package init?(_ wrapped: RawSpan, in table: SweptTable, key: [UInt8] = []) {
        guard let term = Keyring.term(ofWrapped: wrapped) else { return nil }
        self.term = term
        sweepPosition = SweepCursor(table: table, key: key)
    }

    package static func all(_ wrapped: [[UInt8]], in table: SweptTable, key: [UInt8] = []) -> [WrappedKey] {
        wrapped.compactMap { WrappedKey($0.span.bytes, in: table, key: key) }
    }
}
