/// Background work that only the leader runs, such as migrating the state to a new layout.
///
/// A capability lists its tasks in its `Capability`; `Node` runs them. Most run a ``PeriodicTask``.
package protocol LeaderTask: Sendable {
    /// Starts when this node becomes leader. The task is cancelled when leadership ends, and should then return
    /// promptly; the next leader starts over from the replicated state alone.
    ///
    /// - Parameter state: Accepts proposals only during this leadership, so that the work of a deposed leader never
    ///   mixes with that of its successor. Its clock is the node's wall clock.
    func run(with state: StateHandle) async
}
