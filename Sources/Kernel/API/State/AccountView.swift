package import AuditRecords
package import NIOCore
package import State
package import Telemetry

/// One account's view of the state, for reads and writes during one API call or one step of a task.
///
/// Capabilities add their own queries and changes in extensions.
package struct AccountView: Sendable {
    package let replicatedState: ReplicatedState
    package let account: AccountID
    /// The node's wall-clock time when this view was created. Every mutation carries it.
    package let now: Timestamp
    /// The caller's event loop, on which asynchronous results are delivered.
    package let eventLoop: any EventLoop
    /// Whether reads need no barrier, because the barrier has already passed or the caller accepts stale state.
    package var isCurrent: Bool
    /// The state that the caller's authorization was based on. Mutations carry it; see ``Mutation/permit``.
    package var permit: Permit?
    /// The call's audit record, if the node keeps a trail. Decryptions and changes are added to it, and mutations carry
    /// it.
    package var audit: AuditRecordBuilder?
    /// Limits how late the call may write. Nil for work that is harmless at any time.
    package var arrival: RequestArrival?
    /// Set for an API call that may write. It stops the writes that have an ``arrival`` once the call is overdue.
    var exchange: Exchange?
}
