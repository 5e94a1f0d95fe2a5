internal import Operator
internal import Synchronization

/// The consecutive failures of one queue's deliveries. Thread-safe.
final class FailureStreak: Sendable {
    /// Fewer failures are not reported, since a retry often succeeds.
    private static let reportedCountMin = 3

    private let streak = Mutex<(count: Int, finding: Finding?)>((0, nil))

    var finding: Finding? { streak.withLock { $0.finding } }

    /// - Parameter reportsImmediately: For a failure that is not retried soon.
    func record(_ reason: String, of receiver: Receiver, reportsImmediately: Bool = false) {
        streak.withLock { streak in
            streak.count += 1
            guard reportsImmediately || streak.count >= Self.reportedCountMin else { return }
            streak.finding = Finding(
                NotificationsFindingCode.notificationsFailing, subject: "receiver \(receiver.name)",
                text: "Notifications do not reach the receiver \(receiver.name): \(reason).",
                advice: "Fix the cause, or remove the receiver. To try it: "
                    + "conclave notify test \(receiver.name) --data-dir DIRECTORY")
        }
    }

    func reset() { streak.withLock { $0 = (0, nil) } }
}
