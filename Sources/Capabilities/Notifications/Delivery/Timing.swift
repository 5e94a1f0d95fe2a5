/// The delays that debounce and batch notifications.
struct Timing: Sendable {
    /// For the setting `short-schedules`.
    static let short = Timing(
        pollInterval: .milliseconds(500), settleTime: .seconds(1), batchWindow: .seconds(2),
        warningInterval: .seconds(2), endDelay: .seconds(3), flappingWindow: .seconds(20),
        refusalRetention: .seconds(20))

    var pollInterval = Duration.seconds(2)
    /// How long a finding must last to be announced, so that a node's restart is not.
    var settleTime = Duration.seconds(10)
    /// How long a change waits for others to join its message.
    var batchWindow = Duration.seconds(10)
    /// The minimum time between two messages, unless the second is urgent.
    var warningInterval = Duration.seconds(60)
    /// How long a finding must be absent before its end is announced. It also covers the time that a new leader needs
    /// to find what only a leader sees.
    var endDelay = Duration.seconds(60)
    /// A finding that returns within this time after its announced end is flapping. It must then be absent for this
    /// long before its end is announced again.
    var flappingWindow = Duration.seconds(3_600)
    /// How long a refused event remains a finding, and how long a dropped finding waits for its next attempt.
    var refusalRetention = Duration.seconds(3_600)
}
