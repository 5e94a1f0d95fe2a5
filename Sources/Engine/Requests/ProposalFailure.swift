/// The reason why a proposal has no outcome.
package enum ProposalFailure: Error, Hashable, Sendable, CustomStringConvertible {
    /// Refused before it entered the log: the disk has less free space than the reserve. Retry when there is room.
    case diskFull
    /// Refused before it entered the log: too much is waiting. Retry later.
    case overloaded
    /// Refused before it entered the log: the node is stopping. Retry on another node.
    case stopping
    /// Certainly not applied: no leader could be reached before the request's deadline. Retry later.
    case unavailable
    /// Refused before it entered the log: a node of the cluster may run a release that does not know the command.
    case needsUpgrade
    /// Refused before it entered the log: no majority of the nodes agrees with this node's clock. Retry on another
    /// node.
    case clocksDiffer
    /// Refused before it entered the log: this node's state is damaged, or differs from the majority's. Retry on
    /// another node.
    case stateUntrusted
    /// The mutation may or may not be applied: it timed out, or the node stopped, while it was in flight.
    case outcomeUnknown

    package var description: String {
        switch self {
        case .diskFull: "the disk is nearly full; free some space, then retry"
        case .overloaded: "too many requests are waiting; retry later"
        case .stopping: "the node is stopping; retry on another node"
        case .unavailable: "the cluster has no leader that this node can reach; retry later"
        case .needsUpgrade:
            "not every node of the cluster runs a release that can do this, or the upgrade is held; conclave cluster upgrade says what is missing"
        case .clocksDiffer:
            "this node's clock is more than five minutes from those of other nodes; set the clocks, or retry on another node"
        case .stateUntrusted:
            "the state of this node is damaged or differs from the majority's; use another node, and see 'conclave status'"
        case .outcomeUnknown: "it is not known whether the change was made; check before you retry"
        }
    }
}
