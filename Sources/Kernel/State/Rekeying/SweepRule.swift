package import LMDB

/// Describes how the sweep rewraps one table's rows, and the keys inside them, under the current keys.
package struct SweepRule: Sendable {
    /// Rewraps one row as part of `apply`, and returns its cost in ``SweepCost`` units. A keyring or codec error stops
    /// the sweep at this row.
    package typealias Rewrap = @Sendable (SweptRow, inout Transition, inout WriteTransaction) throws -> Int
    /// Describes a row that cannot be decrypted, for the operator. The text is stored in the state. Nil falls back to
    /// the table's name.
    package typealias DescribeRow = @Sendable (_ key: [UInt8], StateStore, borrowing WriteTransaction) -> String?

    let number: SweptTable
    let allowsConcurrentReads: Bool
    let countsAsProgress: Bool
    let describeRow: DescribeRow?
    let rewrap: Rewrap

    /// - Parameter allowsConcurrentReads: Whether rewrapping leaves the result of every single-resource read unchanged,
    ///   so that those reads need not wait for it.
    /// - Parameter countsAsProgress: False if the table's rows are processed together with those of another table.
    package init(
        _ number: SweptTable, allowsConcurrentReads: Bool = false, countsAsProgress: Bool = true,
        describeRow: DescribeRow? = nil, rewrap: @escaping Rewrap
    ) {
        self.number = number
        self.allowsConcurrentReads = allowsConcurrentReads
        self.countsAsProgress = countsAsProgress
        self.describeRow = describeRow
        self.rewrap = rewrap
    }

    /// The rule for sealed rows that contain no wrapped keys.
    package static func sealed(_ number: SweptTable, allowsConcurrentReads: Bool = false) -> SweepRule {
        SweepRule(number, allowsConcurrentReads: allowsConcurrentReads) { row, transition, txn in
            try transition.reseal(row, in: &txn).cost
        }
    }

    /// The rule for sealed rows that contain wrapped keys.
    ///
    /// - Parameter rewrapKeys: Returns the decrypted row with its keys rewrapped under the current keys.
    package static func sealed(
        _ number: SweptTable,
        rewrappingKeys rewrapKeys:
            @escaping @Sendable (_ plaintext: [UInt8], _ key: [UInt8], Transition) throws -> [UInt8]
    ) -> SweepRule {
        SweepRule(number) { row, transition, txn in
            try transition.reseal(row, in: &txn) { try rewrapKeys($0, row.key, $1) }.cost
        }
    }
}

/// The row that the sweep is visiting, in its stored form.
package struct SweptRow {
    package let table: StateTable
    package let key: [UInt8]
    package let bytes: [UInt8]
}

/// Estimated costs, roughly in microseconds. Clients wait during a step of the sweep, and `apply` uses these numbers to
/// decide where the step ends.
package enum SweepCost {
    static let stepBudget = 4_000
    package static let visitRow = 1
    static let resealRow = 4
    package static let rewrapKey = 15
    package static let bytesPerUnit = 1_024
}
