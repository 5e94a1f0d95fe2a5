package import API
package import ArgumentParser
internal import AuditRecords
internal import Node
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
    package static var adminRequests: [any AdminRequest.Type] {
        [AddReceiverRequest.self, ListReceiversRequest.self, TestReceiverRequest.self, RemoveReceiverRequest.self]
    }

    private let node: NodeContext
    let sender: Sender
    private let receivers: ReceiverCache
    private let tasks = Mutex<[Task<Void, Never>]>([])

    package init(on node: NodeContext) {
        self.node = node
        sender = Sender(keyring: node.store.keyring, region: node.store.scope.region, logger: node.logger)
        receivers = ReceiverCache(in: node.directory, keyring: node.store.keyring)
    }

    package func makeComponents() -> [any Component] { [] }

    package func serve(_ services: Services) -> [any LeaderTask] {
        let timing = services.allowsShortSchedules ? Timing.short : Timing()
        let refreshTask = Task { [node, receivers] in
            await PeriodicTask("copy the receivers of notifications", node.store, node.logger).run(
                every: timing.pollInterval
            ) {
                try await runBlocking { try receivers.refresh(from: node.store) }
            }
        }
        let outageTask = Task { await makeDispatcher(OutageSource(node: node), timing).run() }
        tasks.withLock { $0 = [refreshTask, outageTask] }
        return [ClusterAnnouncer { [self] in makeDispatcher(ClusterSource(node: node, handle: $0), timing) }]
    }

    private func makeDispatcher(_ source: any NotificationSource, _ timing: Timing) -> Dispatcher {
        Dispatcher(
            source: source, receivers: receivers, sender: sender, timing: timing, taskFailures: node.store.taskFailures,
            clock: { [node] in node.member.node.clock.now })
    }

    package func addMetrics(to page: inout MetricsPage) {
        let counts = sender.attemptCounts.withLock { $0 }
        page.add(
            "conclave_notification_attempts_total", .counter, "Attempts of this node to deliver a notification.",
            [([("result", "ok")], counts.succeeded), ([("result", "failed")], counts.failed)])
    }

    package func findings() -> [Finding] { sender.findings }

    package func close() async {
        for task in tasks.withLock({ exchange(&$0, with: []) }) {
            task.cancel()
            await task.value
        }
    }
}
