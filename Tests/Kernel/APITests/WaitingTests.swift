import NIOCore
import Testing

@testable import API
@testable import APISupport
@testable import HTTPServer
@testable import JSON
@testable import Secrets
@testable import SecretsManagerSupport
@testable import State

@Suite("Calls that wait for a state change", .timeLimit(.minutes(5)))
struct WaitingTests {
    /// A timeout, in milliseconds, that no test should reach.
    private static let longWait = 120_000

    private let checks = StateChecks()
    private let client = DisconnectNotifier()
    private let service: TestService

    init() throws {
        let waiting = Service(
            name: "test", format: .json(targetPrefix: "Test."), operations: [AwaitSecret.self],
            writeMode: .afterBarrier,
            recordedParameters: RecordedParameters(""), secretMembers: [], requiredComponents: [StateChecks.self])
        service = try TestService(extra: (waiting, checks))
    }

    /// Runs a waiting call and returns whether it found a secret and how long it took.
    ///
    /// - Parameter meanwhile: Runs after the first check has found nothing.
    private func wait(
        milliseconds: Int, outlivesClient: Bool = false, meanwhile: () async throws -> Void
    ) async throws -> (isFound: Bool?, time: Duration) {
        let start = ContinuousClock.now
        let answer = try service.begin(
            target: "Test.AwaitSecret", of: "test", ["Milliseconds": milliseconds, "OutlivesClient": outlivesClient],
            from: client)
        for await _ in checks.stream { break }
        try await meanwhile()
        return (try await answer.get().json["Found"] as? Bool, .now - start)
    }

    @Test func `a commit wakes the call`() async throws {
        let end = try await wait(milliseconds: Self.longWait) { try await service.create("a") }
        #expect(end.isFound == true && end.time < .milliseconds(Self.longWait))
    }

    @Test func `an unrelated commit leaves the call waiting until its deadline`() async throws {
        let end = try await wait(milliseconds: 300) { try await service.makeAccount(TestService.otherAccount) }
        #expect(end.isFound == false && end.time >= .milliseconds(300))
    }

    @Test func `the wait ends when the client disconnects`() async throws {
        let end = try await wait(milliseconds: Self.longWait) { client.markDisconnected() }
        #expect(end.isFound == false && end.time < .milliseconds(Self.longWait))
    }

    @Test func `a wait may outlive its client`() async throws {
        let end = try await wait(milliseconds: Self.longWait, outlivesClient: true) {
            client.markDisconnected()
            try await service.create("a")
        }
        #expect(end.isFound == true && end.time < .milliseconds(Self.longWait))
    }
}

/// Notifies the test each time ``AwaitSecret`` checks the state.
private final class StateChecks: Component {
    let stream: AsyncStream<Void>
    let continuation: AsyncStream<Void>.Continuation

    init() { (stream, continuation) = AsyncStream.makeStream() }

    func everySecond() {}
}

/// Waits until there is a secret.
private enum AwaitSecret: API.Operation {
    static let name = "AwaitSecret"
    static let cost = CostClass.light

    struct Input: InputStructure {
        let milliseconds: Int64
        let outlivesClient: Bool

        init(reading members: inout Members) {
            milliseconds = members.required("Milliseconds", IntegerShape())
            outlivesClient = members.flag("OutlivesClient")
        }
    }

    struct Output: OutputStructure {
        let isFound: Bool

        func write(to json: inout JSONWriter) { json.member("Found", isFound) }
    }

    static func resource(of input: Input, _ call: Call) -> Resource { .any }

    static func run(_ input: Input, _ call: Call) throws(APIError) -> Reply<Output> {
        let checks = call.services.state.component(StateChecks.self)
        return try call.wait(
            until: .now() + .milliseconds(input.milliseconds), cancelsOnDisconnect: !input.outlivesClient
        ) {
            store -> Bool? in
            defer { checks.continuation.yield() }
            return try store.secrets.count() > 0 ? true : nil
        }.map { Output(isFound: $0 != nil) }
    }
}
