import Synchronization
import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("The shared request path", .timeLimit(.minutes(5)))
struct RequestPathTests {
    @Test func `a batch, and a read after a write, each pass the read barrier once`() async throws {
        let holder = LogHolder()
        let service = try TestService { inner in holder.keep(InterposedLog(inner)) }
        let log = try #require(holder.log.withLock { $0 })
        for name in ["a", "b", "c"] { try await service.create(name, name) }
        log.delaysBarriers.store(true, ordering: .relaxed)
        var before = log.barrierCount.load(ordering: .relaxed)
        for members in [["SecretIdList": ["a", "b", "c", "none"]], ["Filters": [filter("name", ["a", "b", "c"])]]]
            as [[String: any Sendable]]
        {
            #expect(try await service.ok("BatchGetSecretValue", members).list("SecretValues").count == 3)
            #expect(log.barrierCount.load(ordering: .relaxed) == before + 1)
            before += 1
        }

        let request = #"{"SecretId":"a"}"#
        try await service.ok("GetSecretValue", ["SecretId": "a"])
        try await service.put("a", "new")
        before = log.barrierCount.load(ordering: .relaxed)
        #expect(try await service.call("GetSecretValue", json: request).string("SecretString") == "new")
        #expect(log.barrierCount.load(ordering: .relaxed) == before + 1)
    }

    @Test func `a value that others just read is still denied to an unauthorized caller`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        let allowed =
            #"{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"secretsmanager:GetSecretValue","Resource":"*"}}"#
        let reader = try await service.makeUser("reader", policy: allowed)
        let unauthorized = try await service.makeUser("stranger")
        let request = #"{"SecretId":"s"}"#
        try await service.ok("GetSecretValue", ["SecretId": "s"])
        for _ in 0..<3 {
            #expect(
                try await service.call("GetSecretValue", json: request, as: reader).string("SecretString") == "value")
            let refusal = try await service.call("GetSecretValue", json: request, as: unauthorized).refusal
            #expect(refusal.type == "AccessDeniedException")
            #expect(
                refusal.message
                    == "User: arn:aws:iam::123456789012:user/stranger is not authorized to perform: secretsmanager:GetSecretValue "
                    + "on resource: s because no identity-based policy allows the secretsmanager:GetSecretValue action")
        }
    }
}
