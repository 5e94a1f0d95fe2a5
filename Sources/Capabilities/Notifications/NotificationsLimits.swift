internal import Operator

/// This capability's limits, for docs/reference/limits.md.
enum NotificationsLimits {
    static let sections = [
        LimitSection(
            "Notifications",
            [
                .count(Receiver.countMax, "Receivers of a region"),
                .count(MessagePlanner.eventCountMax, "Events in a message"),
                .count(ChatLine.countMax, "Events that a chat message lists"),
                .bytes(
                    FindingSummary.subjectByteCountMax, "A finding's subject in a message; a longer one is shortened"),
                .seconds(Sender.timeoutSeconds, "Time for a receiver to answer"),
            ])
    ]
}
