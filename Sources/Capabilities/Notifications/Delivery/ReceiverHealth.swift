internal import Operator
internal import Synchronization

/// Turns the failures of one queue's deliveries into findings. Thread-safe.
final class ReceiverHealth: Sendable {
    /// Fewer consecutive failures are not reported, since a retry often succeeds.
    private static let reportedCountMin = 3
    /// A failure whose retry must wait longer than this is reported immediately.
    private static let unreportedDelayMax = Duration.seconds(60)

    private let name: String
    private let streak = Mutex<(count: Int, finding: Finding?)>((0, nil))
    private let refusal = Mutex<DeliveryState.Refusal?>(nil)

    init(receiverName: String) { name = receiverName }

    var findings: [Finding] { [streak.withLock { $0.finding }, refusalFinding].compactMap { $0 } }

    func recordFailure(_ failure: DeliveryFailure) {
        streak.withLock { streak in
            streak.count += 1
            guard streak.count >= Self.reportedCountMin || failure.retryAfter ?? .zero > Self.unreportedDelayMax else {
                return
            }
            streak.finding = Finding(
                NotificationsFindingCode.notificationsFailing, subject: "receiver \(name)",
                text: "Notifications do not reach the receiver \(name): \(failure).",
                advice: "Fix the cause, or remove the receiver. To try it: "
                    + "conclave notify test \(name) --data-dir DIRECTORY")
        }
    }

    func recordSuccess() { streak.withLock { $0 = (0, nil) } }

    func setRefusal(_ latest: DeliveryState.Refusal?) { refusal.withLock { $0 = latest } }

    private var refusalFinding: Finding? {
        guard let refusal = refusal.withLock({ $0 }) else { return nil }
        return Finding(
            NotificationsFindingCode.notificationRefused, subject: "receiver \(name)",
            text: "The receiver \(name) has refused the event \(refusal.event): \(refusal.reason). "
                + (refusal.isDropped ? "The event was dropped." : "The event was sent without names and reasons."),
            advice: "Check the filters of the receiver, and of any firewall in front of it. "
                + "This finding ends after an hour.")
    }
}
