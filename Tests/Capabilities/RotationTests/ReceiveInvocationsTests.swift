import NIOCore
import Testing

@testable import APISupport
@testable import AWSClient
@testable import HTTPServer
@testable import MemoryLog
@testable import Rotation
@testable import SecretsManagerSupport
@testable import State

@Suite("Runners polling for work", .timeLimit(.minutes(5)))
struct ReceiveInvocationsTests {
    private func receive(_ service: TestService, from client: DisconnectNotifier) async throws -> TestAnswer {
        try await service.begin(
            target: "Conclave.ReceiveInvocations", of: "conclave",
            ["ReceiptId": newToken(), "SupportsLoginShapes": true], from: client
        ).get()
    }

    private func claimCount(_ service: TestService) async throws -> Int {
        await withCheckedContinuation { continuation in
            service.log.applier.whenEverythingIsVisible { continuation.resume() }
        }
        return try service.store.functions.claimedInvocations(of: try #require(AccountID(TestService.account))).count
    }

    @Test func `a half-closed runner still receives pending work`() async throws {
        let service = try TestService()
        let trust =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Principal":{"Service":"lambda.amazonaws.com"},"Action":"sts:AssumeRole"}}"#
        let function: [String: any Sendable] = [
            "FunctionName": "f", "Role": try await service.role("f", trust: trust), "Runtime": "provided",
            "Handler": BuiltInFunction.generated.handler, "Code": [String: String](),
        ]
        let made = try await service.lambda("/2015-03-31/functions", function)
        try #require(made.status == 201, "\(made.body)")
        let invoked = try await service.lambda(
            "/2015-03-31/functions/f/invocations", [:], headers: [("x-amz-invocation-type", "Event")])
        try #require(invoked.status == 202, "\(invoked.body)")

        let gone = DisconnectNotifier()
        gone.markDisconnected()
        #expect(try await receive(service, from: gone).list("Invocations").count == 1)
        #expect(try await claimCount(service) == 1)
    }
}
