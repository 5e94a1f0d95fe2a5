internal import API
internal import Crypto
internal import JSON
internal import Secrets
internal import State

/// A runner says what came of an invocation. A late or repeated report changes nothing.
enum CompleteInvocation: Operation {
    static let name = "CompleteInvocation"
    static let cost = CostClass.light

    struct Input: InputStructure {
        let id: InvocationID?
        let result: InvocationResult

        init(reading members: inout Members) {
            id = InvocationID(members.required("Id", StringShape(1...64)))
            result = InvocationResult(
                isError: members.flag("IsError"), text: members.optional("Payload", StringShape()) ?? "",
                log: String((members.optional("Log", StringShape()) ?? "").unicodeScalars.suffix(4_096)))
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<NoOutput> {
        try call.read { store -> [FunctionCommand] in
            guard let id = input.id, let invocation = try store.invocation(id, of: call.account) else { return [] }
            let result = try kept(of: input.result, invocation, store, call)
            return [.complete(invocation.key, nonce: id.nonce, secret: invocation.secret?.name, result)]
        }.flatMap { commands throws(APIError) in
            try call.propose(commands).map { _ in
                // So that runners who wait here see the next step.
                call.services.state.applier.whenVisibleOrStalled(nil) { _ in }
                return NoOutput()
            }
        }
    }

    /// A caller gets the whole result. Of a step one sentence is kept, without the secret's values: errors of programs quote all sorts of things.
    private static func kept(of result: InvocationResult, _ invocation: Invocation, _ store: StateStore, _ call: Call) throws -> InvocationResult {
        guard case .step(_, let secret, _, let isTest) = invocation.purpose else {
            let limit = Limits.functionPayloadBytesMax
            if result.text.utf8.count <= limit { return result }
            return .failure("Function.ResponseSizeTooLarge", "Response payload size exceeded maximum allowed payload size (\(limit) bytes).")
        }
        var members = Members((try? JSONReader.read(result.text.utf8.span.bytes)) ?? .null)
        let parts = (result.isError ? ["errorType", "errorMessage"] : ["message"]).compactMap { members.optional($0, StringShape()) }
        var sentence = parts.isEmpty && result.isError ? "The function has failed, and does not say why." : parts.joined(separator: ": ")
        if !result.isError, !isTest {
            // Of a step that went well only the notes are kept. Nodes older than release 0.9 would drop them.
            guard let notes = sentence.firstRange(of: "Note: "), try store.level() >= .v0_9 else {
                return InvocationResult(isError: false, text: "")
            }
            sentence.removeSubrange(..<notes.lowerBound)
        }
        let address = SecretAddress(key: SecretKey(account: invocation.key.account, name: secret.name), suffix: secret.suffix)
        // What is hidden tells whether a guess was right, so only a function that may know the value is heard.
        let function = try store.function(of: invocation)
        do throws(APIError) {
            guard let function else { throw .functionNotFound(invocation.key.function) }
            let values = try FunctionRole(of: function, call).values(of: address, call)
            return InvocationResult(isError: result.isError, text: ValueMask(values).masking(sentence).printable)
        } catch {
            return InvocationResult(isError: result.isError, text: error.message ?? "")
        }
    }
}

/// A runner fetches a function's zip file, part by part.
enum GetFunctionCode: Operation {
    static let name = "GetFunctionCode"
    static let cost = CostClass.light
    static let isReadOnly = true

    struct Input: InputStructure {
        let function: String
        let hash: String
        let part: UInt16

        init(reading members: inout Members) {
            function = members.required("FunctionName", StringShape(1...64, pattern: FunctionARN.namePattern))
            hash = members.required("CodeSha256", StringShape(1...64))
            part = UInt16(clamping: members.required("Part", IntegerShape(range: 0...Int64(UInt16.max))))
        }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<PlainOutput> {
        try call.read { store -> PlainOutput? in
            let function = try store.function(FunctionARN(FunctionKey(account: call.account, name: input.function), in: store.scope))
            guard function?.content.codeHash == input.hash, let id = function?.code, let part = try store.code(id, part: input.part) else {
                return nil
            }
            return PlainOutput { json in
                json.member("Content", base64: SecretBytes(copying: part.span.bytes))
                json.member("PartCount", Int64(id.partCount))
            }
        }.map { output throws(APIError) in
            guard let output else { throw APIError(.resourceNotFound, "The function has other code by now.") }
            return output
        }
    }
}
