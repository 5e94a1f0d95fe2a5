internal import AWSClient
internal import Processes

/// Dispatches an invocation to a built-in function or to uploaded code, depending on the function's handler.
struct FunctionDispatcher: Sendable {
    /// Time reserved at the end of a claim for reporting the outcome.
    private static let reportMargin = Swift.Duration.seconds(3)

    let cluster: RunnerClient
    let programs: ProgramFunction
    let urls: URLFunction
    let helper: DatabaseHelper

    func run(_ invocation: ClaimedInvocation) async -> FunctionOutcome {
        // The timeout of uploaded code starts only once the code is fetched and running, so only the claim limits it
        // here.
        let isProgram = !invocation.handler.hasPrefix(BuiltInFunction.prefix)
        let deadline =
            isProgram ? invocation.claimDeadline - Self.reportMargin : .now + .seconds(invocation.timeoutSeconds)
        do {
            return try await withDeadline(deadline, orThrow: invocation.timeoutFailure) {
                isProgram ? try await programs.run(invocation) : try await runBuiltIn(invocation)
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
        let recipe: any RotationRecipe
        switch BuiltInFunction.allCases.first(where: { $0.handler == invocation.handler }) {
        case .url: return try await urls.run(invocation)
        case .generated: recipe = GeneratedRecipe()
        case .postgreSQLSingleUser: recipe = DatabaseRecipe(engine: .postgresql, users: .single, helper: helper)
        case .postgreSQLAlternatingUsers:
            recipe = DatabaseRecipe(engine: .postgresql, users: .alternating, helper: helper)
        case .mySQLSingleUser: recipe = DatabaseRecipe(engine: .mysql, users: .single, helper: helper)
        case .mySQLAlternatingUsers: recipe = DatabaseRecipe(engine: .mysql, users: .alternating, helper: helper)
        case .valkey: recipe = ValkeyRecipe(helper: helper)
        case nil:
            throw FunctionFailure("Runtime.HandlerNotFound", "This runner has no function '\(invocation.handler)'.")
        }
        return FunctionOutcome(message: try await RotatingSecret(invocation, cluster: cluster).perform(recipe))
    }
}
