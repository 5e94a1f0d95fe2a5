internal import Logging
internal import State

/// Plans the rotations again that a wrong clock has put beyond their schedule.
///
/// A search reads every planned rotation. It runs when a leadership begins or the clock steps back, and then at growing
/// intervals, since rotations that were under way may still plan by the wrong time.
struct Rescheduler: LeaderTask {
    private static let proposalsMax = 200
    private static let searchMillisecondsMin: Int64 = 4_000
    private static let searchMillisecondsMax: Int64 = 3_600_000

    let logger: Logger

    func run(with state: StateHandle) async {
        var previousTime = state.now
        var nextSearch = previousTime
        var interval = Self.searchMillisecondsMin
        await PeriodicTask("correct the dates of rotations", state, logger).run(every: .seconds(1)) {
            let now = state.store.steadyClock.latestTime(state.now)
            if now < exchange(&previousTime, with: now) {
                nextSearch = now
                interval = Self.searchMillisecondsMin
            }
            guard now >= nextSearch, try state.store.permissions().write.isAllowed else { return }
            let commands = try state.store.rotations.reschedulingCommands(at: now)
            for start in stride(from: 0, to: commands.count, by: Self.proposalsMax) {
                // The next search finds a refused one again, such as a secret that a switch-over has fenced.
                _ = try await state.propose(all: Array(commands[start...].prefix(Self.proposalsMax)))
            }
            if !commands.isEmpty {
                logger.notice(
                    "rotations that were due beyond their schedule are planned again",
                    metadata: ["count": "\(commands.count)"])
            }
            nextSearch = now.adding(milliseconds: interval)
            interval = min(interval * 4, Self.searchMillisecondsMax)
        }
    }
}
