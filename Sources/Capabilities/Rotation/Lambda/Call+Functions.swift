internal import API
internal import Secrets
internal import State

/// An operation on one function.
protocol FunctionOperation: RESTOperation where Input: FunctionInput {}

protocol FunctionInput: InputStructure {
    var target: FunctionTarget { get }
}

/// `FunctionName` and `Qualifier`.
struct FunctionTarget: FunctionInput {
    let name: String
    let qualifier: String?

    init(reading members: inout Members) {
        name = members.required("FunctionName", StringShape(1...256))
        qualifier = members.query("Qualifier").first
    }

    var target: FunctionTarget { self }
}

extension FunctionOperation {
    static var cost: CostClass { .light }

    static func resource(of input: Input, _ call: Call) throws(APIError) -> Resource {
        let name = input.target.name
        guard var arn = FunctionARN(name, of: call.account, in: call.services.scope) else {
            throw .invalidFunctionName(name)
        }
        guard arn.key.account == call.account else {
            throw APIError(.accessDenied, "Functions can only be reached from their own account.")
        }
        arn.qualifier = input.target.qualifier ?? arn.qualifier
        return .function(arn)
    }
}

extension APIError {
    static func invalidFunctionName(_ name: String) -> APIError {
        var problems = Problems()
        problems.violation(
            "Member must be 1 to 64 characters of \(FunctionARN.namePattern.text), or the ARN of a function of this region",
            value: .text(name),
            at: MemberPath(prefix: "", name: "FunctionName"))
        return problems.error ?? .internalFailure
    }
}

/// Helpers for the Lambda operations. They throw AWS's errors.
extension Call {
    /// Allows many retries, because Terraform adds all permissions of a function concurrently.
    private static let changeAttemptsMax = 20

    /// The ARN of the function that the call targets. Traps if the call's resource is not a function.
    var functionARN: FunctionARN {
        guard let function = resource.as(FunctionResource.self) else {
            preconditionFailure("the call touches the function that its input names")
        }
        return function.arn
    }

    /// Proposes a cleanup command regardless of the caller's current permissions and of the call's age, and does not
    /// wait for it. The command is left out of the call's audit record, which may reach the disk before the command is
    /// in the log.
    func proposeCleanup(_ command: FunctionCommand) {
        var cleanupState = state
        cleanupState.permit = nil
        cleanupState.audit = nil
        cleanupState.arrival = nil
        _ = cleanupState.propose(.function(command))
    }

    /// Reads the function that the call targets, and throws if it does not exist.
    func function() throws(APIError) -> Reply<LambdaFunction> {
        let arn = functionARN
        return try read { try $0.functions.function(arn) }.map { function throws(APIError) in
            guard let function else { throw .functionNotFound(arn.qualified) }
            return function
        }
    }

    /// Updates the function with compare-and-swap. After a concurrent update, `change` is called again with the newer
    /// function.
    ///
    /// - Parameter revision: The request's `RevisionId`.
    func updateFunction(
        ifRevision revision: String? = nil, attemptsLeft: Int = changeAttemptsMax,
        _ change: @escaping @Sendable (inout LambdaFunction) throws(APIError) -> Void
    ) throws(APIError) -> Reply<LambdaFunction> {
        try function().flatMap { currentFunction throws(APIError) in
            try currentFunction.check(revision: revision)
            var updatedFunction = currentFunction
            try change(&updatedFunction)
            updatedFunction.revision = .random()
            let command = FunctionCommand.putFunction(
                name: currentFunction.arn.key.name, expectedRevision: currentFunction.revision, updatedFunction.stored)
            return try Reply.result { () throws(APIError) in try propose(command) }.flatMap {
                [updatedFunction] result throws(APIError) in
                if case .failure(.functionChanged) = result, attemptsLeft > 1 {
                    return try updateFunction(ifRevision: revision, attemptsLeft: attemptsLeft - 1, change)
                }
                try result.get()
                return .now(updatedFunction)
            }
        }
    }

    func propose(_ command: FunctionCommand) throws(APIError) -> Reply<Void> {
        if let function = resource.as(FunctionResource.self) { record(resource: function.arn.description) }
        return try state.propose(.function(command)).map { outcome throws(APIError) in
            if case .failed(let failure) = outcome { throw APIError(failure) }
        }
    }

    /// Proposes all commands at once, and completes when all of them have been applied.
    func propose(_ commands: [FunctionCommand]) throws(APIError) -> Reply<Void> {
        var combinedReply = Reply.now(())
        for command in commands {
            let reply = try propose(command)
            combinedReply = combinedReply.flatMap { _ in reply }
        }
        return combinedReply
    }
}

extension LambdaFunction {
    func check(revision expected: String?) throws(APIError) {
        guard let expected, expected != revision.rawValue else { return }
        throw APIError(
            .lambda(.preconditionFailed),
            "The Revision Id provided does not match the latest Revision Id. Call the GetFunction/GetAlias API to retrieve the latest Revision Id"
        )
    }
}
