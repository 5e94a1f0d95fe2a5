/// How often holds are renewed, and when they lapse.
///
/// A node has its first holds renewed promptly, and all further ones slowly, so that a large fleet costs little. The
/// prompt ones are also the evidence, after a restart of all nodes, that slow ones may still be missing.
struct HoldTiming {
    static let promptHoldsPerNodeMax = 100
    /// The slow period must stay below the time that a connection may be idle.
    static let slowFactor = 8

    let promptSeconds: Int

    func renewSeconds(isPrompt: Bool) -> Int { promptSeconds * (isPrompt ? 1 : Self.slowFactor) }

    /// Leaves a holder two prompt periods to reach another node.
    func lifetime(isPrompt: Bool) -> Duration { .seconds(renewSeconds(isPrompt: isPrompt) + 2 * promptSeconds) }

    /// The time in which every lost hold is stated again, in a cluster that knows this many.
    func recoveryTime(holdCount: Int) -> Duration { lifetime(isPrompt: holdCount < Self.promptHoldsPerNodeMax / 2) }
}
