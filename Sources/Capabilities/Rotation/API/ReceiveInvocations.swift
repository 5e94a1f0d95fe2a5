internal import LMDB
internal import API
internal import Access
internal import Crypto
internal import IAM
internal import JSON
internal import NIOCore
internal import RotationClient
internal import Secrets
internal import State

/// A runner polls for its account's work. Each invocation is returned with its function and the credentials of the
/// function's role.
enum ReceiveInvocations: Operation {
    static let name = "ReceiveInvocations"
    static let cost = CostClass.light
    /// Caps the long poll, because a stopping node waits for its open requests.
    private static let waitSecondsMax: Int64 = 2

    struct Input: InputStructure {
        /// An idempotency token: a retry with the same ID returns the invocations that the first attempt claimed.
        let receiptID: String
        let runnerName: String
        let functions: [String]?
        let maxResults: Int
        let waitSeconds: Int64
        /// Every supported runner sends this flag.
        let supportsLoginShapes: Bool
        /// False for a runner of release 0.13.0, which ignores a binding, and would leave a login's followers behind.
        let supportsFollowers: Bool

        init(reading members: inout Members) {
            receiptID = members.required("ReceiptId", Shapes.clientRequestToken)
            runnerName = (members.optional("Runner", StringShape(0...64)) ?? "").printable
            functions = members.optional("Functions", StringListShape(count: 1...1_000, element: StringShape(1...64)))
            maxResults = Int(members.optional("MaxResults", IntegerShape(range: 1...32)) ?? 1)
            waitSeconds = members.optional("WaitSeconds", IntegerShape(range: 0...20)) ?? 0
            supportsLoginShapes = members.flag("SupportsLoginShapes")
            supportsFollowers = members.flag("SupportsFollowers")
        }
    }

    struct Output: OutputStructure {
        var assignments: [InvocationAssignment] = []

        func write(to json: inout JSONWriter) { json.member("Invocations", objects: assignments) }
    }

    private static let emptyResponse = Output().encoded

    static func isEmptyPoll(_ answer: ByteBuffer) -> Bool { answer == emptyResponse }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        // Such a runner could write a password that locks applications out.
        guard input.supportsLoginShapes else {
            throw APIError(.invalidRequest, "This runner is too old for the cluster, and gets no work. Upgrade it.")
        }
        let runner = RunnerRegistry.Runner(
            name: input.runnerName, caller: call.principal.arn, functions: input.functions,
            comparesLogins: input.supportsFollowers)
        call.services.state.component(RunnerRegistry.self).recordPoll(runner, of: call.account)
        // While rotations are paused, return nothing, not even invocations that the original cluster had assigned to
        // this runner.
        guard try call.store.runQuery({ try $0.permissions() }).rotate.isAllowed else {
            return try call.wait(until: .now() + .seconds(min(input.waitSeconds, waitSecondsMax))) {
                try $0.permissions().rotate.isAllowed ? true : nil
            }
            .map { _ in Output() }
        }
        return try call.whenCurrent().flatMap { call throws(APIError) in
            try call.read { store in
                let waiting = try waitingInvocations(for: input, limit: input.maxResults, call, store)
                return (
                    own: try claimedInvocations(by: input, call, store),
                    next: try claimCommands(of: waiting, for: input, call, store),
                    delayed: try store.rotations.delayedRotations(among: waiting, at: call.now)
                )
            }.flatMap { work throws(APIError) in
                // This is a retry after a lost response, so return the invocations that this receipt already claimed.
                guard work.own.isEmpty else { return try assign(work.own, call) }
                guard work.next.isEmpty else {
                    // The claim of a withdrawn step finds nothing.
                    return try call.withdrawIfInUse(work.delayed).flatMap { _ throws(APIError) in
                        try call.propose(work.next)
                    }.flatMap { _ throws(APIError) in
                        try call.read { try claimedInvocations(by: input, call, $0) }
                    }
                    .flatMap { claimedNow throws(APIError) in try assign(claimedNow, call) }
                }
                // New work only ends the long poll. The next call claims it, since this call's runner may be gone by
                // then. Scheduled work also ends the poll, because it becomes an invocation only through a log entry
                // from the leader's ``RotationScheduler``.
                return try call.wait(until: .now() + .seconds(min(input.waitSeconds, waitSecondsMax))) {
                    try waitingInvocations(for: input, limit: 1, call, $0).first
                }.map { _ in Output() }
            }
        }
    }

    private static func waitingInvocations(for input: Input, limit: Int, _ call: Call, _ store: StateStore) throws
        -> [Invocation]
    {
        var skipped: Set<String> = []
        while true {
            let waiting = try store.functions.waitingInvocations(
                of: call.account, functions: input.functions, except: skipped, limit: limit,
                hold: try call.rotationHold())
            let unsupported = try waiting.filter {
                try !input.supportsFollowers && store.functions.needsCurrentRunner($0.key.functionKey)
            }
            guard !unsupported.isEmpty else { return waiting }
            skipped.formUnion(unsupported.map(\.key.function))
        }
    }

    private static func claimCommands(of waiting: [Invocation], for input: Input, _ call: Call, _ store: StateStore)
        throws -> [FunctionCommand]
    {
        // Events of direct invocations may be large, so a response contains at most one.
        let count = waiting.prefix { $0.secret != nil }.count + 1
        return try waiting.prefix(count).map { invocation in
            let claim = InvocationClaim(
                nonce: SecureRandom.identifier().low, receiptID: input.receiptID, runnerName: input.runnerName)
            let seconds =
                try store.functions.function(of: invocation)?.claimDurationSeconds ?? LambdaFunction.claimMarginSeconds
            return .claimInvocation(
                invocation.key, claim, until: call.services.now().adding(milliseconds: seconds * 1_000))
        }
    }

    private static func claimedInvocations(by input: Input, _ call: Call, _ store: StateStore) throws -> [(
        Invocation, LambdaFunction?
    )] {
        let hold = try call.rotationHold()
        return try store.functions.claimedInvocations(of: call.account).filter { invocation in
            guard invocation.claim?.receiptID == input.receiptID else { return false }
            guard let secret = invocation.secret else { return true }
            let key = SecretKey(account: call.account, name: secret.name)
            return try store.environment.read { txn in try hold?.mayRotate(key, in: store, txn) != false }
        }.map { ($0, try store.functions.function(of: $0)) }
    }

    /// Builds the response. An invocation that cannot run is completed here as a failure, with the reason.
    private static func assign(_ claimed: [(Invocation, LambdaFunction?)], _ call: Call)
        throws(APIError) -> Reply<Output>
    {
        var output = Output()
        var completions: [FunctionCommand] = []
        for (invocation, function) in claimed {
            guard let id = InvocationID(invocation) else { continue }
            do throws(APIError) {
                if let assignment = try InvocationAssignment(invocation, id, function, call) {
                    output.assignments.append(assignment)
                }
            } catch {
                completions.append(completion(of: invocation, id, failingWith: error))
            }
        }
        return try call.propose(completions).map { [output] _ in output }
    }

    private static func completion(of invocation: Invocation, _ id: InvocationID, failingWith error: APIError)
        -> FunctionCommand
    {
        let reason = error.message ?? ""
        let result =
            invocation.secret == nil
            ? .failure(error.code.jsonForm.type, reason) : InvocationResult(isError: true, text: reason)
        return .completeInvocation(invocation.key, nonce: id.nonce, secret: invocation.secret?.name, result)
    }
}

/// An invocation together with everything that a runner needs to run it.
struct InvocationAssignment: OutputStructure {
    private let id: InvocationID
    private let payload: String
    private var isTest = false
    private var versions: StepVersions?
    private var boundLogin: BoundLogin?
    private let function: LambdaFunction
    private let session: NewSession

    /// Evaluates the function, its permission and its role as they are now, separately for each step.
    ///
    /// - Returns: Nil if the invocation has completed or timed out.
    fileprivate init?(_ invocation: Invocation, _ id: InvocationID, _ function: LambdaFunction?, _ call: Call)
        throws(APIError)
    {
        guard let deadline = invocation.deadline, deadline > call.now else { return nil }
        guard let function else { throw .functionNotFound(invocation.key.function) }
        var writable: [SecretARN]?
        switch invocation.purpose {
        case .pendingResult: return nil
        case .directCall(let event, _): payload = event
        case .rotationStep(let step, let secret, let token, let isTest):
            let arn = call.state.arn(of: secret)
            guard function.canRotate(arn) else { throw .cannotInvoke }
            self.isTest = isTest
            let address = SecretAddress(
                key: SecretKey(account: invocation.key.account, name: secret.name), suffix: secret.suffix)
            if let record = try call.store.runQuery({ try $0.secrets.record(at: address) }) {
                try call.requireReplaceableValue(of: record, by: function)
            }
            let author = try FunctionRole(of: function, call).sessionARN(call)
            let versions = try call.store.runQuery {
                try StepVersions(token: token, of: address, author: author, in: $0)
            }
            self.versions = versions
            if DatabaseFunctionKind(handler: function.content.handler)?.isShared == true {
                boundLogin = try call.store.runQuery { store in
                    try store.secrets.record(at: address).flatMap {
                        try store.rotations.report(of: $0).rotation.allowedLogin(in: invocation.key)
                    }
                }
            }
            writable = try call.store.runQuery { store in
                guard step == .finishSecret, !isTest, let record = try store.secrets.record(at: address) else {
                    return [arn]
                }
                return try [arn] + store.rotations.followers(of: record).map(store.secrets.arn(of:))
            }
            payload = JSONWriter.text { json in
                json.member("Step", "\(step)")
                json.member("SecretId", arn.description)
                json.member("ClientRequestToken", versions.version.rawValue)
                json.member("RotationToken", id.description)
            }
        }
        let role = try FunctionRole(of: function, call)
        self.id = id
        self.function = try role.withDecryptedEnvironment(function, call)
        let claim = Session.RunnerClaim(
            account: invocation.key.account.description, number: id.invocationNumber, nonce: id.nonce)
        session = try role.session(
            for: claim, until: deadline, rotating: writable, call)
    }

    func write(to json: inout JSONWriter) {
        json.member("Id", id.description)
        json.member("Payload", payload)
        json.member("IsTest", isTest)
        versions?.write(to: &json)
        if let boundLogin { json.object("BoundLogin") { boundLogin.write(to: &$0) } }
        json.object("Function") { function.write(to: &$0) }
        json.object("Credentials") { session.write(to: &$0) }
    }
}

extension LambdaFunction {
    /// Extra time for a runner to download the code, start it and report the result.
    fileprivate static let claimMarginSeconds: Int64 = 30

    /// How long a runner's claim on an invocation lasts.
    var claimDurationSeconds: Int64 { content.timeoutSeconds + Self.claimMarginSeconds }
}

extension FunctionQueries {
    func function(of invocation: Invocation) throws -> LambdaFunction? {
        try function(FunctionARN(invocation.key.functionKey, in: store.scope))
    }
}

extension InvocationKey {
    var functionKey: FunctionKey { FunctionKey(account: account, name: function) }
}
