internal import Operator

/// The codes of the findings that this capability reports.
enum NotificationsFindingCode: String, FindingCode {
    case notificationsFailing = "notifications-failing"
    case notificationRefused = "notification-refused"

    static let topic = "Notifications"

    var entry: FindingEntry {
        switch self {
        case .notificationsFailing:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    Three attempts in a row to deliver a [notification](docs/run/notifications.md) have failed, or the \
                    receiver asks to wait for more than a minute.
                    """,
                fix: "Fix the cause, and try it with `conclave notify test`. The message is sent again by itself.")
        case .notificationRefused:
            FindingEntry(
                .warning, fixTouches: .thisCluster, concernsStandby: false,
                meaning: """
                    Within the last hour, a working receiver has \
                    [refused an event](docs/run/notifications.md#when-delivery-fails), which was redacted or dropped.
                    """,
                fix: "Check the filters of the receiver, and of any firewall in front of it.")
        }
    }
}
