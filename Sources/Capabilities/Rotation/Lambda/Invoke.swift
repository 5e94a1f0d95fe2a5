internal import API
internal import AWSClient
internal import Crypto
internal import HTTPServer
internal import JSON
internal import NIOCore
internal import State
internal import TLS

/// Lambda's Invoke (lambda-api.md 3). The event is queued in the replicated state until a runner fetches it.
enum Invoke: FunctionOperation {
    static let name = "Invoke"
    static let action = "InvokeFunction"
    static let iamAction = "lambda:InvokeFunction"
    static let route = RESTRoute("POST", "/2015-03-31/functions/{FunctionName}/invocations")
    /// How long a caller waits for a runner to claim the invocation.
    private static let claimTimeout = TimeAmount.seconds(20)

    struct Input: FunctionInput {
        let target: FunctionTarget
        let payload: String
        let type: String?
        let wantsLog: Bool

        init(reading members: inout Members) {
            target = FunctionTarget(reading: &members)
            payload = members.required("Payload", StringShape())
            type = members.optional("InvocationType", StringShape(oneOf: ["Event", "RequestResponse", "DryRun"]))
            wantsLog = members.optional("LogType", StringShape(oneOf: ["None", "Tail"])) == "Tail"
        }
    }

    struct Output: OutputStructure {
        var status: Int64 = 200
        var result: InvocationResult?
        var includesLog = false

        func write(to json: inout JSONWriter) {
            json.member("StatusCode", status)
            guard let result else { return }
            json.member("Payload", result.text)
            json.member("ExecutedVersion", FunctionARN.latest)
            if result.isError { json.member("FunctionError", "Unhandled") }
            if includesLog { json.member("LogResult", PageTokens.base64(Array(result.log.utf8))) }
        }
    }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let arn = call.functionARN
        return try call.read { try $0.functions.function(arn) }.flatMap { function throws(APIError) in
            guard let function else { throw .functionNotFound("\(arn):\(arn.qualifier ?? FunctionARN.latest)") }
            if input.type == "DryRun" { return .now(Output(status: 204)) }
            try rejectDirectRotationStep(input.payload, of: function)
            try call.refuseWhilePaused { APIError(.lambda(.conflict), $0) }
            // Rotation steps are numbered by log index. Setting the top bit queues direct invocations after all of
            // them.
            let key = InvocationKey(
                account: call.account, function: arn.key.name, number: SecureRandom.identifier().low | 1 << 63)
            let isSynchronous = input.type != "Event"
            let command = FunctionCommand.invoke(
                function: key.function, number: key.number, payload: input.payload, isSynchronous: isSynchronous)
            return try call.propose(command).flatMap { _ throws(APIError) in
                guard isSynchronous else { return .now(Output(status: 202)) }
                return try waitForResult(of: key, function, call).map {
                    Output(result: $0, includesLog: input.wantsLog)
                }
            }
        }
    }

    /// Rejects a rotation step that is sent directly to a built-in function. Any caller who may rotate a secret may
    /// also invoke its function, and could otherwise skip straight to finishSecret.
    private static func rejectDirectRotationStep(_ payload: String, of function: LambdaFunction) throws(APIError) {
        guard function.content.handler.hasPrefix(BuiltInFunction.prefix),
            try parseEvent(payload.utf8.span.bytes)["Step"] != nil
        else { return }
        throw .invalidValue("A built-in function takes steps from rotations alone. Call RotateSecret.")
    }

    private static func waitForResult(of key: InvocationKey, _ function: LambdaFunction, _ call: Call) throws(APIError)
        -> Reply<InvocationResult>
    {
        // The function runs even if the client disconnects. Ending the wait on disconnect would remove the invocation
        // too early.
        try call.wait(until: .now() + claimTimeout, cancelsOnDisconnect: false) {
            try $0.functions.invocation(key)?.claim
        }
        .flatMap {
            claim throws(APIError) in
            let deadline = NIODeadline.now() + .seconds(claim == nil ? 0 : function.claimDurationSeconds)
            return try call.wait(until: deadline, cancelsOnDisconnect: false) { store -> InvocationResult? in
                guard case .pendingResult(let result)? = try store.functions.invocation(key)?.purpose else {
                    return nil
                }
                return result
            }.map { result throws(APIError) in
                // If this proposal is lost, the invocation still expires at its deadline.
                call.proposeCleanup(.removeInvocation(key))
                if let claim {
                    return result
                        ?? .failure("Runtime.Unknown", "The runner '\(claim.runnerName)' has not reported in time.")
                }
                throw APIError(
                    .lambda(.conflict),
                    "No runner has fetched the event. Start 'conclave function runner' with a key of this account.")
            }
        }
    }

    // MARK: Members carried in headers or as the whole body

    static func members(of request: borrowing HTTPRequest, secretMembers: [String]) throws(APIError) -> [JSONMember] {
        let limit = StateLimits.functionPayloadBytesMax
        guard request.bodyByteCount <= limit else {
            throw APIError(.tooLarge, "Request must be smaller than \(limit) bytes for the InvokeFunction operation")
        }
        let payload = try request.withBody { body throws(APIError) in
            guard body.byteCount > 0 else { return "{}" }
            _ = try parseEvent(body)
            return body.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
        }
        let texts = [
            "Payload": payload, "InvocationType": request.header("x-amz-invocation-type"),
            "LogType": request.header("x-amz-log-type"),
        ]
        return texts.compactMapValues { $0 }.map { JSONMember(name: $0.key, value: .string($0.value)) }
    }

    private static func parseEvent(_ body: RawSpan) throws(APIError) -> JSONValue {
        var limits = JSONLimits()
        limits.values = body.byteCount
        do throws(JSONError) { return try JSONReader.read(body, limits: limits) } catch {
            throw APIError(
                .lambda(.invalidRequestContent),
                "Could not parse request body into json: Could not parse payload into json: \(error)")
        }
    }

    static func response(_ output: ByteBuffer) -> HTTPResponse {
        defer { output.wipe() }
        var members = Members((try? JSONReader.read(output.readableBytesSpan)) ?? .null)
        let headers = [
            ("ExecutedVersion", "X-Amz-Executed-Version"), ("FunctionError", "X-Amz-Function-Error"),
            ("LogResult", "X-Amz-Log-Result"),
        ]
        return HTTPResponse(
            status: UInt16(members.required("StatusCode", IntegerShape())),
            contentType: ServiceProtocol.rest.contentType,
            headers: headers.compactMap { member, header in
                members.optional(member, StringShape()).map { HTTPHeader(header, $0) }
            },
            body: ByteBuffer(string: members.optional("Payload", StringShape()) ?? ""))
    }
}

extension InvocationResult {
    /// Builds a result in the format that Lambda uses to report a failed function to its caller.
    static func failure(_ type: String, _ message: String) -> InvocationResult {
        let text = JSONWriter.text { json in
            json.member("errorType", type)
            json.member("errorMessage", message)
        }
        return InvocationResult(isError: true, text: text)
    }
}
