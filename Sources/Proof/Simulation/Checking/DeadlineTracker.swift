import Raft
import Requests

/// Checks that no proposal enters a leader's log after its deadline (V31), by the world's time.
struct DeadlineTracker {
    private var deadlines: [ProposalID: UInt64] = [:]

    mutating func recordProposal(_ id: ProposalID, in world: World) {
        // The timeout may pass on the slowest clock, whose readings are exact to a few microseconds.
        let timeout = world.mix.requestTime.nanoseconds * 1_000_000 / UInt64(1_000_000 - world.mix.driftMax)
        deadlines[id] = world.now.nanoseconds + timeout + 100_000
    }

    /// - Parameter entries: What a leader has just appended.
    func check(_ entries: [Entry], at now: VirtualTime) throws(BrokenRule) {
        for entry in entries {
            guard case .command(let command) = entry.body, let id = RegisterCommand(command.payload, level: .max)?.id,
                let deadline = deadlines[id], now.nanoseconds > deadline
            else { continue }
            throw BrokenRule(
                rule: "V31 deadlines", text: "\(entry) is appended \(now.nanoseconds - deadline) ns after its deadline")
        }
    }
}
