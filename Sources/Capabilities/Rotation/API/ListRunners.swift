internal import API
internal import JSON
internal import NIOCore
internal import State

/// Lists the runners of the caller's account that recently polled any node.
enum ListRunners: Operation {
    static let name = "ListRunners"
    static let cost = CostClass.status
    static let isReadOnly = true

    struct Input: InputStructure {
        init(reading members: inout Members) {}
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        let registry = call.services.state.component(RunnerRegistry.self)
        return try call.read { try runningCounts(of: call.account, in: $0) }.flatMap { runningCountByRunner in
            let output = call.eventLoop.makeFutureWithTask {
                let (runners, isComplete) = try await registry.recentActivity(of: call.account)
                return ClosureOutput { json in
                    json.array("Runners", runners) { json, activity in
                        json.object {
                            write(activity, runningCount: runningCountByRunner[activity.runner.name] ?? 0, to: &$0)
                        }
                    }
                    json.member("Complete", isComplete)
                }
            }
            return .later(output)
        }
    }

    /// Counts the claimed, unfinished invocations by runner name.
    private static func runningCounts(of account: AccountID, in store: StateStore) throws -> [String: Int64] {
        try store.functions.claimedInvocations(of: account).reduce(into: [:]) { counts, invocation in
            if case .pendingResult = invocation.purpose { return }
            if let name = invocation.claim?.runnerName { counts[name, default: 0] += 1 }
        }
    }

    private static func write(_ activity: RunnerRegistry.RunnerActivity, runningCount: Int64, to json: inout JSONWriter)
    {
        let runner = activity.runner
        json.member("Name", runner.name)
        json.member("Caller", runner.caller)
        json.member("SecondsSinceSeen", activity.secondsAgo)
        json.member("Running", runningCount)
        if let functions = runner.functions { json.array("Functions", functions) { $0.string($1) } }
        if runner.hasMoreFunctions { json.member("MoreFunctions", true) }
    }
}
