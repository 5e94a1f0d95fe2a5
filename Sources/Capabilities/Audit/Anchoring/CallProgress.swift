internal import AuditRecords

/// The presumed progress of a call on this node whose change has been applied, but whose audit record is still pending
/// in the state.
enum CallProgress {
    /// The call will most likely produce a receipt soon, so the trail's files are not searched for it.
    case recent
    /// The call may still write its own record.
    case slow
    /// The call has ended. If its record is not in the trail, the node writes it from the pending copy.
    case finished

    /// Both in milliseconds: how long to wait for a receipt, and for the call's own record.
    private static let receiptTimeout: Int64 = 500
    private static let recordTimeout: Int64 = 20_000

    /// - Parameter recordCount: The trail's length when the change was proposed.
    /// - Parameter opening: See ``Trail/atStartup``.
    /// - Parameter hasMissed: Whether this process has failed to write a record.
    init(
        of call: AuditRecord, after recordCount: UInt64, opening: (count: UInt64, time: Int64), hasMissed: Bool,
        now: Int64
    ) {
        // Check both: the count still works after the clock was set back, and the time still works while no record can
        // be written.
        let isFromThisProcess = recordCount > opening.count || call.time >= opening.time
        // An operator's command produces no receipt, and may keep writing for minutes.
        let isFromOperator = call.fields[.callerType] == "Operator"
        let age = abs(now - call.time)
        if !isFromThisProcess || age >= (isFromOperator && !hasMissed ? 30 : 1) * Self.recordTimeout {
            self = .finished
        } else {
            self = age < Self.receiptTimeout && !isFromOperator ? .recent : .slow
        }
    }
}
