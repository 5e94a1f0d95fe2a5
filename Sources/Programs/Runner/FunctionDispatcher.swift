internal import AWSClient
internal import Processes

/// Dispatches an invocation to a built-in function or to uploaded code, depending on the function's handler.
struct FunctionDispatcher: Sendable {
    /// Time reserved at the end of a claim for reporting the outcome.
    private static let reportMargin = Swift.Duration.seconds(3)

    let cluster: APIClient
    let programFunction: UploadedFunction
    let urlFunction: URLFunction
    let databaseHelper: DatabaseHelper

    func run(_ invocation: ClaimedInvocation) async -> FunctionOutcome {
        // The timeout of uploaded code starts only once the code is fetched and running, so only the claim limits it
        // here.
        let isUploadedCode = !invocation.handler.hasPrefix(BuiltInFunction.prefix)
        let deadline =
            isUploadedCode ? invocation.claimDeadline - Self.reportMargin : .now + .seconds(invocation.timeoutSeconds)
        do {
            return try await withDeadline(deadline, orThrow: invocation.timeoutFailure) {
                isUploadedCode ? try await programFunction.run(invocation) : try await runBuiltIn(invocation)
            }
        } catch {
            if Task.isCancelled {
                return FunctionOutcome(
                    FunctionFailure("Runner.Stopped", "The runner was stopped while the function ran."))
            }
            return FunctionOutcome(error as? FunctionFailure ?? .unavailable("The runner has failed: \(error)."))
        }
    }

    private func runBuiltIn(_ invocation: ClaimedInvocation) async throws -> FunctionOutcome {
        let strategy: any RotationStrategy
        switch BuiltInFunction.allCases.first(where: { $0.handler == invocation.handler }) {
        case .url: return try await urlFunction.run(invocation)
        case .generated: strategy = GeneratedValueStrategy()
        case .postgreSQLSingleUser:
            strategy = DatabaseStrategy(engine: .postgresql, userMode: .single, helper: databaseHelper)
        case .postgreSQLAlternatingUsers:
            strategy = DatabaseStrategy(engine: .postgresql, userMode: .alternating, helper: databaseHelper)
        case .mySQLSingleUser: strategy = DatabaseStrategy(engine: .mysql, userMode: .single, helper: databaseHelper)
        case .mySQLAlternatingUsers:
            strategy = DatabaseStrategy(engine: .mysql, userMode: .alternating, helper: databaseHelper)
        case .postgreSQLPersonalUser: strategy = PersonalUserStrategy(engine: .postgresql, helper: databaseHelper)
        case .mySQLPersonalUser: strategy = PersonalUserStrategy(engine: .mysql, helper: databaseHelper)
        case .valkey: strategy = ValkeyStrategy(helper: databaseHelper)
        case nil:
            throw FunctionFailure("Runtime.HandlerNotFound", "This runner has no function '\(invocation.handler)'.")
        }
        return FunctionOutcome(try await RotatingSecret(invocation, cluster: cluster).perform(strategy))
    }
}
