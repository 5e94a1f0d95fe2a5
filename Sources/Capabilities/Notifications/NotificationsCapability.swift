package import API
package import ArgumentParser
internal import AuditRecords
package import Operator
internal import Processes
package import State
internal import Synchronization

/// Announces findings and access requests to chat channels and webhooks.
package final class NotificationsCapability: SimpleCapability {
    package static var stateDescription: StateDescription { NotificationState.description }
    package static var services: [Service] { [] }
    package static var auditActions: [any DocumentedAuditAction] { NotificationsAuditAction.allCases }
    package static var findingCodes: [any FindingCode] { NotificationsFindingCode.allCases }
    package static var limits: [LimitSection] { NotificationsLimits.sections }
    package static var commands: [any ParsableCommand.Type] { [NotifyCommands.self] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRoutes: [AdminRoute<NotificationsCapability>] {
        [AdminRoute(NotifyRequest.self) { try await $1.answer(with: $0.sender) }]
    }

    private let sender: Sender
    private let outageTask = Mutex<Task<Void, Never>?>(nil)

    package init(on node: NodeContext) { sender = Sender(node: node) }

    package func makeComponents() -> [any Component] { [] }

    package func serve(_ services: Services) -> [any LeaderTask] {
        let timing = services.allowsShortSchedules ? Timing.short : Timing()
        let dispatcher = Dispatcher(source: OutageSource(node: sender.node), sender: sender, timing: timing)
        outageTask.withLock { $0 = Task { await dispatcher.run() } }
        return [ClusterAnnouncer(sender: sender, timing: timing)]
    }

    package func addMetrics(to page: inout MetricsPage) {
        let counts = sender.attemptCounts.withLock { $0 }
        page.add(
            "conclave_notification_attempts_total", .counter, "Attempts of this node to deliver a notification.",
            [([("result", "ok")], counts.succeeded), ([("result", "failed")], counts.failed)])
    }

    package func findings() async throws -> [Finding] {
        // Reads the receivers, so that an unreadable row fails the check instead of silently stopping all messages.
        try await runBlocking { [sender] in try sender.node.store.receivers().isEmpty ? [] : sender.findings }
    }

    package func close() async {
        let task = outageTask.withLock { $0.take() }
        task?.cancel()
        await task?.value
    }
}
