/// Runs an invocation in the way that its function's handler names.
struct FunctionKinds: Sendable {
    /// What is left of a claim for the report.
    private static let reportTime = Swift.Duration.seconds(3)

    let cluster: RunnerClient
    let programs: ProgramFunction
    let urls: URLFunction
    let helper: DatabaseHelper

    func run(_ invocation: ClaimedInvocation) async -> FunctionOutcome {
        // A program's own time begins when it has been fetched and has started.
        let isProgram = !invocation.handler.hasPrefix("conclave.")
        let deadline = isProgram ? invocation.claimEnd - Self.reportTime : .now + .seconds(invocation.timeoutSeconds)
        do {
            return try await withDeadline(deadline, orThrow: invocation.timedOut) {
                isProgram ? try await programs.run(invocation) : try await runOwn(invocation)
            }
        } catch {
            if Task.isCancelled { return FunctionOutcome(FunctionFailure("Runner.Stopped", "The runner was stopped while the function ran.")) }
            return FunctionOutcome(error as? FunctionFailure ?? .unavailable("The runner has failed: \(error)."))
        }
    }

    private func runOwn(_ invocation: ClaimedInvocation) async throws -> FunctionOutcome {
        let recipe: any RotationRecipe
        switch invocation.handler {
        case "conclave.url": return try await urls.run(invocation)
        case "conclave.generated": recipe = GeneratedRecipe()
        case "conclave.postgresql-single-user": recipe = DatabaseRecipe(engine: .postgresql, users: .single, helper: helper)
        case "conclave.postgresql-alternating-users": recipe = DatabaseRecipe(engine: .postgresql, users: .alternating, helper: helper)
        case "conclave.mysql-single-user": recipe = DatabaseRecipe(engine: .mysql, users: .single, helper: helper)
        case "conclave.mysql-alternating-users": recipe = DatabaseRecipe(engine: .mysql, users: .alternating, helper: helper)
        default: throw FunctionFailure("Runtime.HandlerNotFound", "This runner has no function '\(invocation.handler)'.")
        }
        return FunctionOutcome(message: try await RotatingSecret(invocation, cluster: cluster).perform(recipe))
    }
}
