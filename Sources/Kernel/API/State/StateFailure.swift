package import Requests
package import State

/// Why a read or write of the state failed.
package enum StateFailure: Error, Equatable {
    /// The state machine rejected the change.
    case refused(StoreFailure)
    /// The log did not accept the request, or the outcome is unknown.
    case log(ProposalFailure)
    /// The last change is in the log, but cannot be made visible while the disk is full.
    case storageFull
    /// The state cannot be read, because it is damaged or a key is missing. The node logs the cause.
    case unreadable
}
