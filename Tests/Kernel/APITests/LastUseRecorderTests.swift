import Access
import Identities
import MemoryLog
import Testing

@testable import API

@testable import APISupport
@testable import Secrets
@testable import SecretsManagerSupport

@testable import State

@Suite("The last use of keys and roles", .timeLimit(.minutes(5)))
struct LastUseRecorderTests {
    /// Returns the service that the key was last used for, and how many seconds ago.
    private func lastUse(of key: String, in service: TestService) async throws -> String? {
        // Proposes a mutation after the recorder's. Once it is answered, the recorder's mutations have been applied.
        try await service.makeAccount(TestService.account)
        await withCheckedContinuation { continuation in
            service.log.applier.whenEverythingIsVisible { continuation.resume() }
        }
        let identities = try service.services.identities.account(
            try #require(service.services.state.store.accounts().first))?.identities
        let use = try #require(identities?.lastUse(ofAccessKey: key)).use
        return use.map { "\($0.service) \(service.now.millisecondsSince1970 / 1_000 - $0.at)" }
    }

    @Test func `uses are flushed once a minute, and at most once an hour per key`() async throws {
        let service = try TestService()
        let ann = try await service.makeUser("ann")
        let bob = try await service.makeUser("bob")
        // A refused call also counts as a use.
        #expect(try await service.call("ListSecrets", json: "{}", as: ann).status == 400)
        service.services.everySecond()
        #expect(try await lastUse(of: ann.accessKeyID, in: service) == "secretsmanager 0")

        _ = try await service.call("ListSecrets", json: "{}", as: bob)
        service.services.everySecond()
        #expect(try await lastUse(of: bob.accessKeyID, in: service) == nil)
        service.advance(milliseconds: 60_000)
        service.services.everySecond()
        #expect(try await lastUse(of: bob.accessKeyID, in: service) == "secretsmanager 60")

        for (age, kept) in [(3_539, 3_599), (1, 0)] as [(Int64, Int64)] {
            service.advance(milliseconds: age * 1_000)
            _ = try await service.call("ListSecrets", json: "{}", as: ann)
            service.services.everySecond()
            #expect(try await lastUse(of: ann.accessKeyID, in: service) == "secretsmanager \(kept)")
        }
    }

    @Test func `a use is not lost to a concurrent change of the account`() async throws {
        let service = try TestService()
        let ann = try await service.makeUser("ann")
        _ = try await service.call("ListSecrets", json: "{}", as: ann)
        let (change, _) = try service.identityChange {
            try $0.putInlinePolicy("q", Document.everything, on: .user("ann"))
        }
        service.log.propose(change) { _ in }
        // The recorder builds its mutation from the current state, which is outdated by the time it is applied.
        service.services.everySecond()
        while try await lastUse(of: ann.accessKeyID, in: service) == nil { service.services.everySecond() }
        #expect(try await service.call("ListSecrets", json: "{}", as: ann).status == 200)
    }
}
