internal import AuditRecords

/// The presumed progress of a call on this node whose change has been applied, but whose audit record is still pending
/// in the state.
enum CallProgress {
    /// The call will most likely produce a receipt soon, so the trail's files are not searched for it.
    case awaitingReceipt
    /// The call may still write its own record.
    case awaitingRecord
    /// The call has ended. If its record is not in the trail, the node writes it from the pending copy.
    case finished

    /// Both in milliseconds: how long to wait for a receipt, and for the call's own record. A busy node looks at its
    /// pending records up to a second after a commit, and still sees those that were cleared since.
    private static let receiptTimeout: Int64 = 2_000
    private static let recordTimeout: Int64 = 20_000

    /// - Parameter recordCount: The trail's length when the change was proposed.
    /// - Parameter trailAtStartup: The trail's record count and the time when this process started.
    /// - Parameter hasMissedRecords: Whether this process has failed to write a record.
    init(
        of call: AuditRecord, after recordCount: UInt64, trailAtStartup: (count: UInt64, time: Int64),
        hasMissedRecords: Bool,
        now: Int64
    ) {
        // Check both the record count and the time: the count still works after the clock was set back, and the time
        // still works while no record can be written.
        let isFromThisProcess = recordCount > trailAtStartup.count || call.time >= trailAtStartup.time
        // An operator's command produces no receipt, and may keep writing for minutes.
        let isFromOperator = call.fields[.callerType] == "Operator"
        let age = abs(now - call.time)
        if !isFromThisProcess || age >= (isFromOperator && !hasMissedRecords ? 30 : 1) * Self.recordTimeout {
            self = .finished
        } else {
            self = age < Self.receiptTimeout && !isFromOperator ? .awaitingReceipt : .awaitingRecord
        }
    }
}
