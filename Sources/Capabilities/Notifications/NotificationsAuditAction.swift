internal import AuditRecords
internal import Operator

/// The operator commands that this capability records.
enum NotificationsAuditAction: String, DocumentedAuditAction {
    case addReceiver = "AddNotificationReceiver"
    case testReceiver = "TestNotificationReceiver"
    case removeReceiver = "RemoveNotificationReceiver"

    static let topic = "Notifications"

    var summary: String {
        switch self {
        case .addReceiver: "An operator added a receiver of notifications. The record has only the host of its URL."
        case .testReceiver: "An operator sent a test message to a receiver."
        case .removeReceiver: "An operator removed a receiver."
        }
    }
}
