import Access
import Foundation
import Keyring
import LMDB
import Logging
import MemoryLog
import NIOCore
import NIOPosix
import Synchronization
import Testing

@testable import API
@testable import Crypto
@testable import HTTPServer
@testable import HTTPSupport
@testable import State

/// Runs the given services in this process, with a real log and a real store in a temporary folder. Signed requests go
/// straight to the responder.
final class TestService: Sendable {
    static let account = "123456789012"
    static let region = "us-east-1"
    static let host = "secrets.test"
    static let accessKeyID = "AKIDEXAMPLE"
    /// The example key published in AWS's documentation.
    private static let secretKey = SecretBytes(copying: "wJalrXUtnFEMI/K7MDENG+bPxRfiCYEXAMPLEKEY".utf8.span.bytes)

    let services: Services
    let responder: APIResponder
    let log: MemoryLog
    let store: StateStore
    let eventLoop: any EventLoop
    private let signers: [String: RequestSigner]
    private let directory: URL
    private let clock: Clock

    /// A wall clock that stands still until a test moves it.
    final class Clock: Sendable {
        /// 2026-01-02T03:04:05.678Z.
        static let start: Int64 = 1_767_323_045_678
        private let milliseconds = Mutex(start)
        var now: Timestamp { Timestamp(millisecondsSince1970: milliseconds.withLock { $0 }) }
        func advance(milliseconds count: Int64) { milliseconds.withLock { $0 += count } }
    }

    /// - Parameters:
    ///   - logger: Receives the responder's log line for each request.
    ///   - wrap: Wraps the log that operations use, so that a test can intercept it.
    ///   - makeComponents: Creates the components that the services require. A capability's own method needs a running
    ///     node, and there is none here.
    init(
        schema: Schema, offering offered: [Service], logger: Logger?,
        wrap: (MemoryLog) -> any ReplicatedLog,
        makeComponents: (StateStore, MemoryLog, Clock, Logger) -> [any Component]
    ) throws {
        var quiet = Logger(label: "test")
        quiet.logLevel = .critical
        let clock = Clock()
        directory = FileManager.default.temporaryDirectory.appendingPathComponent("gateway-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        let keyring = Keyring.forTesting()
        var environment = Environment.Configuration(path: directory.appendingPathComponent("state").path)
        environment.mapSizeBytes = 1 << 30
        environment.durability = .noMetaSync
        store = try StateStore(
            environment: Environment(environment), keyring: keyring, scope: ARNScope(region: Self.region),
            schema: schema)
        let account = try #require(AccountID(Self.account))
        let wrapped = keyring.wrapCredential(Self.secretKey, accessKeyID: Self.accessKeyID, account: Self.account)
        let first: [Command] = [
            .migrate, .createAccount,
            .putAccessKey(PutAccessKey(id: Self.accessKeyID, wrappedSecret: wrapped, isActive: true)),
        ]
        try store.environment.write { [store] txn in
            try store.passMembership([], level: .newest, at: 1, term: 0, in: &txn)
            for (index, command) in first.enumerated() {
                let mutation = Mutation(account: account, at: clock.now, keyTerm: keyring.currentTerm, command: command)
                _ = try store.apply(mutation, at: UInt64(index + 2), in: &txn)
            }
        }
        log = MemoryLog(stateMachine: store, appliedIndex: UInt64(first.count + 1), logger: quiet) {
            preconditionFailure($0)
        }
        let components = makeComponents(store, log, clock, quiet)
        let state = ReplicatedState(
            store: store, log: wrap(log), applier: log.applier, components: components, logger: quiet)
        services = Services(state: state, offering: offered, clock: { clock.now })
        let keys = AccessKeyCache(services, logger: quiet)
        responder = APIResponder(services: services, logger: logger ?? quiet) { service in
            RequestVerifier(region: Self.region, service: service, acceptsPresigned: true) {
                keys.find($0, sessionToken: $1)
            }
        }
        signers = Dictionary(
            uniqueKeysWithValues: Set(offered.map(\.name)).map { name in
                (
                    name,
                    RequestSigner(
                        accessKeyID: Self.accessKeyID, secret: Self.secretKey, region: Self.region, service: name)
                )
            })
        eventLoop = MultiThreadedEventLoopGroup.singleton.next()
        self.clock = clock
    }

    deinit {
        log.close()
        // A leftover temporary folder is harmless.
        try? FileManager.default.removeItem(at: directory)
    }

    var now: Timestamp { clock.now }
    func advance(milliseconds: Int64) { clock.advance(milliseconds: milliseconds) }
    func advance(days: Int) { clock.advance(milliseconds: Int64(days) * 86_400_000) }

    // MARK: Calls

    /// Makes a signed Secrets Manager call, as an AWS client would.
    ///
    /// - Parameter more: Additional headers, which the signature does not cover.
    func call(_ operation: String, json body: String, more: [(String, String)] = []) async throws -> TestAnswer {
        let headers = [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", "secretsmanager.\(operation)")]
        return try await send(headers: signed(headers, body, for: "secretsmanager") + more, body: body)
    }

    func kms(_ operation: String, _ members: [String: any Sendable] = [:]) async throws -> TestAnswer {
        let headers = [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", "TrentService.\(operation)")]
        let body = jsonText(members)
        return try await send(headers: signed(headers, body, for: "kms"), body: body)
    }

    /// Creates a KMS key that every account may use, and returns its ARN.
    @discardableResult
    func makeKey(_ alias: String) async throws -> String {
        let policy =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":"*","Action":"kms:*","Resource":"*"}}"#
        let made = try await kms("CreateKey", ["Policy": policy]).json["KeyMetadata"] as? [String: Any]
        let arn = try #require(made?["Arn"] as? String)
        #expect(try await kms("CreateAlias", ["AliasName": alias, "TargetKeyId": arn]).status == 200)
        return arn
    }

    /// Sends a signed form, as clients of the Query protocol do.
    ///
    /// - Parameter service: The service name to sign for.
    func query(_ form: String, service: String = "sts") async throws -> TestAnswer {
        try await send(
            headers: signed([("content-type", "application/x-www-form-urlencoded; charset=utf-8")], form, for: service),
            body: form)
    }

    /// Starts a signed call to any service that uses the AWS JSON protocol.
    func begin(target: String, of service: String, _ members: [String: any Sendable], from client: DisconnectNotifier)
        throws -> EventLoopFuture<
            TestAnswer
        >
    {
        let headers = [("content-type", "application/x-amz-json-1.1"), ("x-amz-target", target)]
        let body = jsonText(members)
        return begin(headers: try signed(headers, body, for: service), body: body, client: client)
    }

    /// Sends a signed POST to Lambda.
    func lambda(_ path: String, _ members: [String: any Sendable], headers: [(String, String)] = []) async throws
        -> TestAnswer
    {
        let body = jsonText(members)
        return try await send(path: path, headers: signed(headers, body, path: path, for: "lambda"), body: body)
    }

    private func signed(_ headers: [(String, String)], _ body: String, path: String = "/", for service: String) throws
        -> [(String, String)]
    {
        guard let signer = signers[service] else { throw UnknownService(name: service) }
        let headers = [("host", Self.host)] + headers
        return headers
            + signer.sign(
                path: path, headers: headers.map { (name: $0.0, value: $0.1) }, body: body.utf8.span.bytes,
                now: now.millisecondsSince1970
            )
            .map { ($0.name, $0.value) }
    }

    struct UnknownService: Error { var name: String }

    func call(_ operation: String, _ members: [String: any Sendable] = [:], more: [(String, String)] = []) async throws
        -> TestAnswer
    {
        try await call(operation, json: jsonText(members), more: more)
    }

    /// Makes a call and throws unless it succeeds.
    @discardableResult
    func ok(_ operation: String, _ members: [String: any Sendable] = [:]) async throws -> TestAnswer {
        let answer = try await call(operation, members)
        guard answer.status == 200 else { throw UnexpectedAnswer(operation: operation, answer: answer) }
        return answer
    }

    struct UnexpectedAnswer: Error {
        var operation: String
        var answer: TestAnswer
    }

    /// Passes a raw request to the responder on the event loop, as a connection would.
    func send(method: String = "POST", path: String = "/", headers: [(String, String)], body: String) async throws
        -> TestAnswer
    {
        try await begin(method: method, path: path, headers: headers, body: body).get()
    }

    /// Starts a raw request without awaiting it. Any task submitted to the event loop afterwards runs after the request
    /// has started.
    func begin(
        method: String = "POST", path: String = "/", headers: [(String, String)], body: String,
        client: DisconnectNotifier = DisconnectNotifier()
    ) -> EventLoopFuture<TestAnswer> {
        let responder = responder
        let eventLoop = eventLoop
        return eventLoop.flatSubmit {
            withRequest(method: method, path: path, headers: headers, body: body, client: client) { request in
                let promise = eventLoop.makePromise(of: HTTPResponse.self)
                promise.succeed(with: responder.respond(to: request, on: eventLoop))
                return promise.futureResult
            }
        }.map { response in
            TestAnswer(
                status: Int(response.status), contentType: response.contentType, headers: response.headers,
                body: String(buffer: response.body),
                isUnauthenticated: response.isUnauthenticated)
        }
    }

    /// Creates another account, as an operator would.
    func makeAccount(_ id: String) async throws {
        guard let account = AccountID(id) else { preconditionFailure("twelve digits are an account") }
        let mutation = Mutation(
            account: account, at: clock.now, keyTerm: store.keyring.currentTerm, command: .createAccount)
        try await withCheckedThrowingContinuation { (made: CheckedContinuation<Void, any Error>) in
            log.propose(mutation) { result in made.resume(with: result.map { _ in () }.mapError { $0 as any Error }) }
        }
    }

}
