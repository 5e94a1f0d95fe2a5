internal import Crypto
internal import Encodings
internal import NIOHTTP1
internal import Processes
internal import Synchronization
internal import Telemetry

/// The Lambda Runtime API for one invocation. Thread-safe.
///
/// Every sandbox and every local user can reach its port, and runtime clients do not authenticate. They do send the
/// host name in the `Host` header, so that name acts as the password: it is random, and appears only in one sandbox's
/// /etc/hosts.
final class RuntimeAPI: Sendable {
    private static let basePath = "/2018-06-01/runtime/"

    enum State {
        case starting
        case running
        case answered(FunctionOutcome)
    }

    struct Reply {
        let status: HTTPResponseStatus
        let body: String
        var headers: HTTPHeaders = [:]

        static func refusal(_ status: HTTPResponseStatus, _ type: String) -> Reply {
            Reply(status: status, body: FunctionOutcome(FunctionFailure(type, status.reasonPhrase)).payload)
        }
    }

    let host = "r" + RuntimeAPI.randomHex(bytes: 16) + ".runtime.internal"
    private let invocation: ClaimedInvocation
    private let timer: ProcessTimer
    private let lockedState = Mutex(State.starting)

    /// - Parameter timer: The program's timer. It restarts when the event is delivered, and expires when the program
    ///   responds.
    init(_ invocation: ClaimedInvocation, timer: ProcessTimer) {
        self.invocation = invocation
        self.timer = timer
    }

    var state: State { lockedState.withLock { $0 } }

    /// Checks the `Host` header. Compares digests, so that timing reveals nothing about the secret name.
    func isAuthorized(_ head: HTTPRequestHead) -> Bool {
        let receivedHost = Array((head.headers.first(name: "host") ?? "").prefix { $0 != ":" }.utf8)
        let expectedHost = Array(host.utf8)
        return SHA256.hash(receivedHost.span.bytes) == SHA256.hash(expectedHost.span.bytes)
    }

    /// - Returns: Nil if the program requests a second event; that request hangs until the program is killed.
    func reply(to head: HTTPRequestHead, body: [UInt8], trailers: HTTPHeaders?) -> Reply? {
        guard head.uri.hasPrefix(Self.basePath) else { return .refusal(.notFound, "NotFound") }
        let route = String(head.uri.dropFirst(Self.basePath.count))
        let responseRoute = "invocation/\(invocation.id)/response"
        let errorRoute = "invocation/\(invocation.id)/error"
        return lockedState.withLock { state in
            switch (head.method, route, state) {
            case (.GET, "invocation/next", .starting):
                state = .running
                timer.restart(.seconds(invocation.timeoutSeconds))
                return eventReply
            case (.GET, "invocation/next", _): return nil
            case (.POST, responseRoute, .running), (.POST, errorRoute, .running), (.POST, "init/error", .starting):
                // Go's runtime client sets this trailer if it fails partway through a response, and leaves it empty
                // otherwise.
                let lateError = trailers?.first(name: "lambda-runtime-function-error-type") ?? ""
                state = .answered(FunctionOutcome(answer: body, isError: route != responseRoute || !lateError.isEmpty))
                timer.expire()
                return body.count > FunctionOutcome.payloadBytesMax
                    ? .refusal(.payloadTooLarge, "RequestEntityTooLarge")
                    : Reply(status: .accepted, body: #"{"status":"OK"}"#)
            case (.POST, responseRoute, _), (.POST, errorRoute, _), (.POST, "init/error", _):
                return .refusal(.forbidden, "InvalidStateTransition")
            case (.POST, _, _) where route.hasPrefix("invocation/"): return .refusal(.badRequest, "InvalidRequestID")
            default: return .refusal(.notFound, "NotFound")
            }
        }
    }

    private var eventReply: Reply {
        let deadline = Int64(WallClock.milliseconds) + Int64(invocation.timeoutSeconds) * 1_000
        let headers: HTTPHeaders = [
            "Lambda-Runtime-Aws-Request-Id": invocation.id,
            "Lambda-Runtime-Invoked-Function-Arn": invocation.functionARN,
            "Lambda-Runtime-Deadline-Ms": "\(deadline)", "Lambda-Runtime-Trace-Id": Self.newTraceID(),
        ]
        return Reply(status: .ok, body: invocation.payload, headers: headers)
    }

    /// Returns an ID in X-Ray's format. Nothing is actually traced.
    private static func newTraceID() -> String {
        "Root=1-\(String(WallClock.milliseconds / 1_000, radix: 16))-\(randomHex(bytes: 12));Parent=\(randomHex(bytes: 8));Sampled=0"
    }

    private static func randomHex(bytes count: Int) -> String { Hex.encode(SecureRandom.bytes(count)) }
}
