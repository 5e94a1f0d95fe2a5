internal import Requests
internal import State

/// Whether a node passes `/health`, and if not, whether calls can still finish on it.
package enum NodeHealth: Sendable {
    case healthy
    /// The node works, but clients should use another: its cluster is superseded, for example, or its certificate has
    /// expired. Calls that it accepts wait for nothing.
    case unfit
    /// No read passes the node's barrier.
    case withoutLeader
    /// The node's disk, state, audit trail or clock keeps calls from finishing.
    case stalled

    /// The error of a call that this node gives up on; nil if calls can finish.
    var overdueError: APIError? {
        switch self {
        case .healthy, .unfit: nil
        case .withoutLeader: APIError(StateFailure.log(.unavailable))
        case .stalled: APIError(.serviceUnavailable, "This node cannot serve at the moment. Try again.")
        }
    }
}
