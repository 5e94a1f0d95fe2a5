import Requests
import Synchronization
import Testing

@testable import APISupport
@testable import HTTPServer
@testable import SecretsManagerSupport

@Suite("Reads that may be stale", .timeLimit(.minutes(5)))
struct StaleReadTests {
    let service: TestService
    private let log: InterposedLog

    init() throws {
        let holder = LogHolder()
        service = try TestService { inner in holder.keep(InterposedLog(inner)) }
        log = try #require(holder.log.withLock { $0 })
    }

    private func get(_ more: (String, String)...) async throws -> TestAnswer {
        try await service.call("GetSecretValue", ["SecretId": "s"], more: more)
    }

    private func staleness(_ answer: TestAnswer) -> String? { answer.headers.first { $0.name == "x-conclave-staleness" }?.value }

    @Test func `are answered without the cluster, and say how old they may be`() async throws {
        try await service.create("s", "here")
        log.barrierFailure.withLock { $0 = .unavailable }
        #expect(try await get().status == 503)
        for (known, told) in [(nil, "unknown"), (40, "40")] as [(UInt64?, String)] {
            log.staleness.withLock { $0 = known }
            let answer = try await get(("x-conclave-consistency", "stale"))
            #expect(answer.string("SecretString") == "here" && staleness(answer) == told)
        }
        let refusal = try await service.call("DescribeSecret", ["SecretId": "none"], more: [("x-conclave-consistency", "stale")])
        #expect(refusal.refusal == .notFound && staleness(refusal) == "40")
    }

    @Test func `are linearizable where the state is older than the caller allows`() async throws {
        try await service.create("s")
        log.barrierFailure.withLock { $0 = .unavailable }
        log.staleness.withLock { $0 = 40 }
        let stale = ("x-conclave-consistency", "stale")
        #expect(try await get(stale, ("x-conclave-staleness-max", "40")).status == 200)
        for bound in ["39", "0", "-1", "soon", ""] { #expect(try await get(stale, ("x-conclave-staleness-max", bound)).status == 503) }
        log.staleness.withLock { $0 = nil }
        #expect(try await get(stale, ("x-conclave-staleness-max", "999999")).status == 503)
        log.barrierFailure.withLock { $0 = nil }
        let answer = try await get(stale, ("x-conclave-staleness-max", "1"))
        #expect(answer.status == 200 && staleness(answer) == nil)
    }

    @Test func `are for queries alone`() async throws {
        try await service.create("s")
        log.barrierFailure.withLock { $0 = .unavailable }
        let untag: [String: any Sendable] = ["SecretId": "s", "TagKeys": ["k"]]
        #expect(try await service.call("UntagResource", untag, more: [("x-conclave-consistency", "stale")]).status == 503)
    }
}
