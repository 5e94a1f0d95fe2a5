package import API
package import ArgumentParser
internal import Node
package import Operator
package import State

/// Implemented by the executable, which knows the capabilities whose resources can be watched.
package protocol WatchKindProvider: Sendable {
    /// The kinds, in the order of their members in requests and responses. A response always has the first kind's list
    /// of changes, and the others only if they are not empty.
    static var watchKinds: [any WatchKind.Type] { get }
}

/// Provides the long-poll call that waits for changes. The data that `apply` keeps for it belongs to the capabilities
/// whose resources change.
package struct WatchCapability<Main: WatchKindProvider>: SimpleCapability {
    package static var stateDescription: StateDescription {
        StateDescription(
            rows: [LogHistory.self], observers: [LogHistoryObserver()],
            comparisonRules: [.exempt(LogHistory.self, because: "a restore starts a new history")])
    }
    package static var services: [Service] { [service] }
    package static var auditActions: [any DocumentedAuditAction] { [] }
    package static var findingCodes: [any FindingCode] { [] }
    package static var limits: [LimitSection] { [] }
    package static var commands: [any ParsableCommand.Type] { [] }
    package static var operatorCommands: [any ParsableCommand.Type] { [] }
    package static var adminRequests: [any AdminRequest.Type] { [] }

    private let watchers: WatcherRegistry

    package init(on node: NodeContext) {
        watchers = WatcherRegistry(feed: node.store.changeFeed, log: node.member.node)
    }

    package func makeComponents() -> [any Component] { [watchers] }
    package func serve(_ services: Services) -> [any LeaderTask] { [] }

    package func addMetrics(to page: inout MetricsPage) {
        page.add("conclave_watchers", .gauge, "Calls that wait for changes at this node.", watchers.count)
        page.add(
            "conclave_watch_wakeups_total", .counter, "How often a change made a waiting call search the state.",
            watchers.wakeUpCount)
    }

    package func findings() async throws -> [Finding] { [] }
    package func close() async { await watchers.finishSearches() }

    /// The watch operation of the `conclave` service. A call's audit record names the resources in its response, not
    /// everything that it watched.
    private static var service: Service {
        Service(
            name: "conclave", format: .json(targetPrefix: "Conclave."), operations: [WatchSecrets<Main>.self],
            writeMode: .afterBarrier, recordedParameters: RecordedParameters(""), secretMembers: [],
            requiredComponents: Main.watchKinds.flatMap { $0.requiredComponents } + [WatcherRegistry.self]
        ).servingFailover()
    }
}
