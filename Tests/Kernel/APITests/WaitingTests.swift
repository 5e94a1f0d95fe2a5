import NIOCore
import Testing

@testable import API
@testable import APISupport
@testable import HTTPServer
@testable import JSON
@testable import Secrets
@testable import State

@Suite("Calls that wait for the state", .timeLimit(.minutes(5)))
struct WaitingTests {
    /// No test should see the end of this, in milliseconds.
    private static let longWait = 40_000

    private let looks = Looks()
    private let client = ClientPresence()
    private let service: TestService

    init() throws {
        let waiting = Service(
            name: "test", format: .json(targetPrefix: "Test."), operations: [AwaitSecret.self], writes: .behindBarrier,
            recorded: RecordedParameters(""), secretMembers: [], components: [Looks.self])
        service = try TestService(extra: (waiting, looks))
    }

    /// Whether a wait finds a secret, and how long that takes.
    ///
    /// - Parameter meanwhile: Runs when the first look has found nothing.
    private func wait(
        milliseconds: Int, outlivesClient: Bool = false, meanwhile: () async throws -> Void
    ) async throws -> (isFound: Bool?, time: Duration) {
        let start = ContinuousClock.now
        let answer = try service.begin(
            target: "Test.AwaitSecret", of: "test", ["Milliseconds": milliseconds, "OutlivesClient": outlivesClient], from: client)
        for await _ in looks.stream { break }
        try await meanwhile()
        return (try await answer.get().json["Found"] as? Bool, .now - start)
    }

    @Test func `a commit wakes the call`() async throws {
        let end = try await wait(milliseconds: Self.longWait) { try await service.create("a") }
        #expect(end.isFound == true && end.time < .milliseconds(Self.longWait))
    }

    @Test func `a commit of something else leaves it waiting until its deadline`() async throws {
        let end = try await wait(milliseconds: 300) { try await service.makeAccount(TestService.otherAccount) }
        #expect(end.isFound == false && end.time >= .milliseconds(300))
    }

    @Test func `the wait ends when the client has gone`() async throws {
        let end = try await wait(milliseconds: Self.longWait) { client.leave() }
        #expect(end.isFound == false && end.time < .milliseconds(Self.longWait))
    }

    @Test func `a wait may outlive its client`() async throws {
        let end = try await wait(milliseconds: Self.longWait, outlivesClient: true) {
            client.leave()
            try await service.create("a")
        }
        #expect(end.isFound == true && end.time < .milliseconds(Self.longWait))
    }
}

/// Tells the test of each look that ``AwaitSecret`` has taken at the state.
private final class Looks: Component {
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
        let looks = call.services.state.component(Looks.self)
        return try call.wait(until: .now() + .milliseconds(input.milliseconds), endsWithClient: !input.outlivesClient) { store -> Bool? in
            defer { looks.continuation.yield() }
            return try store.secretCount() > 0 ? true : nil
        }.map { Output(isFound: $0 != nil) }
    }
}
