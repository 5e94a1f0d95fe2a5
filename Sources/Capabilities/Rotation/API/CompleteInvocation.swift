internal import API
internal import Crypto
internal import JSON
internal import RotationClient
internal import Secrets
internal import State

/// A runner reports the result of an invocation. A late or repeated report changes nothing.
enum CompleteInvocation: Operation {
    static let name = "CompleteInvocation"
    static let answersEarly = true
    static let cost = CostClass.light

    struct Input: InputStructure {
        let id: InvocationID?
        let result: InvocationResult

        init(reading members: inout Members) {
            id = InvocationID(members.required("Id", StringShape(1...64)))
            result = InvocationResult(
                isError: members.flag("IsError"), text: members.optional("Payload", StringShape()) ?? "",
                log: String((members.optional("Log", StringShape()) ?? "").unicodeScalars.suffix(4_096)),
                report: members.optional("Report", ReportShape()))
        }
    }

    private struct ReportShape: Shape {
        var placeholder: StepReport { StepReport() }

        func read(_ value: JSONValue, at path: MemberPath, _ problems: inout Problems) -> StepReport? {
            StepReport(value)
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try call.read { store -> [FunctionCommand] in
            guard let id = input.id, let invocation = try store.functions.invocation(id, of: call.account) else {
                return []
            }
            var result = try storedResult(of: input.result, invocation, store, call)
            if try invocation.secret == nil || store.level() < .v0_14 { result.sentReport = nil }
            return [.completeInvocation(invocation.key, nonce: id.nonce, secret: invocation.secret?.name, result)]
        }.flatMap { commands throws(APIError) in
            try call.propose(commands).map { _ in
                // Trigger a commit, so that runners that long-poll on this node see the next step.
                call.services.state.applier.whenVisibleOrStalled(nil) { _ in }
                return NoOutput()
            }
        }
    }

    /// Returns the part of a result that is stored. A direct invocation keeps its whole result. A rotation step keeps
    /// one message and its report, with the secret's values masked, since error messages can quote anything.
    private static func storedResult(
        of result: InvocationResult, _ invocation: Invocation, _ store: StateStore, _ call: Call
    ) throws -> InvocationResult {
        guard case .rotationStep(_, let secret, _, let isTest) = invocation.purpose else {
            let limit = StateLimits.functionPayloadBytesMax
            if result.text.utf8.count <= limit { return result }
            return .failure(
                "Function.ResponseSizeTooLarge",
                "Response payload size exceeded maximum allowed payload size (\(limit) bytes).")
        }
        var members = Members((try? JSONReader.read(result.text.utf8.span.bytes)) ?? .null)
        let parts = (result.isError ? ["errorType", "errorMessage"] : ["message"]).compactMap {
            members.optional($0, StringShape())
        }
        var message =
            parts.isEmpty && result.isError
            ? "The function failed without an error message." : parts.joined(separator: ": ")
        if !result.isError, !isTest {
            // A successful step keeps only the text from `Note: ` onwards.
            message.removeSubrange(..<(message.firstRange(of: StepNotes.marker)?.lowerBound ?? message.endIndex))
        }
        let function = try store.functions.function(of: invocation)
        // Any other function can say what it likes, so only its notes count.
        let isDatabaseFunction = function.flatMap { DatabaseFunctionKind(handler: $0.content.handler) } != nil
        var report = isDatabaseFunction ? result.sentReport : StepReport()
        if message.isEmpty, !result.isError, !isTest, report?.notes ?? StepNotes() == StepNotes() {
            return InvocationResult(isError: false, text: "", report: report)
        }
        let address = SecretAddress(
            key: SecretKey(account: invocation.key.account, name: secret.name), suffix: secret.suffix)
        // Masking reveals whether a guess was right, so keep the message only if the function is allowed to read the
        // value.
        let shape = try function?.loginShape(in: store)
        do throws(APIError) {
            guard let function else { throw .functionNotFound(invocation.key.function) }
            let values = try FunctionRole(of: function, call).values(of: address, call)
            let mask =
                isDatabaseFunction
                ? ValueMask(logins: values, shape: shape ?? LoginShape(form: .json)) : ValueMask(values)
            let text = mask.masking(message).printable
            var notes = report?.notes ?? StepNotes()
            if !isDatabaseFunction { notes = StepReport(parsing: text, isError: result.isError).notes }
            if !isDatabaseFunction, notes.sessions == .noneLeft { notes.sessions = nil }
            report?.notes = mask.masking(notes)
            return InvocationResult(isError: result.isError, text: text, report: report)
        } catch {
            return InvocationResult(
                isError: result.isError, text: error.message ?? "", report: report.map { _ in StepReport() })
        }
    }
}

/// A runner downloads a function's zip file, one part per call.
enum GetFunctionCode: Operation {
    static let name = "GetFunctionCode"
    static let cost = CostClass.light
    static let isReadOnly = true

    struct Input: InputStructure {
        let function: String
        let codeHash: String
        let partIndex: UInt16

        init(reading members: inout Members) {
            function = members.required("FunctionName", StringShape(1...64, pattern: FunctionARN.namePattern))
            codeHash = members.required("CodeSha256", StringShape(1...64))
            partIndex = UInt16(clamping: members.required("Part", IntegerShape(range: 0...Int64(UInt16.max))))
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<ClosureOutput> {
        try call.read { store -> ClosureOutput? in
            let function = try store.functions.function(
                FunctionARN(FunctionKey(account: call.account, name: input.function), in: store.scope))
            guard function?.content.codeHash == input.codeHash, let id = function?.code,
                let part = try store.functions.code(id, part: input.partIndex)
            else {
                return nil
            }
            return ClosureOutput { json in
                json.member("Content", base64: SecretBytes(copying: part.span.bytes))
                json.member("PartCount", Int64(id.partCount))
            }
        }.map { output throws(APIError) in
            guard let output else { throw APIError(.resourceNotFound, "The function's code has changed.") }
            return output
        }
    }
}
