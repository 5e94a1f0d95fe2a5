import Identities
import Keyring
import MemoryLog
import Testing

@testable import APISupport
@testable import Secrets
@testable import SecretsManagerSupport

@testable import State

@Suite("Sessions end with the access key that created them", .timeLimit(.minutes(5)))
struct SessionKeyTests {
    private static let invalidToken = TestRefusal.service(
        "UnrecognizedClientException", "The security token included in the request is invalid.")

    /// Opens every kind of session that a user's key can create, including a chained and a cross-account one.
    private static func sessions(of user: TestCaller, in service: TestService) async throws -> [TestCaller] {
        let role = try await service.role("app", trust: trust(), policy: policy("*"))
        try await service.makeAccount(TestService.otherAccount)
        let foreign = try await service.role(
            "foreign", trust: trust(), policy: policy("*"), of: TestService.otherAccount)
        let inRole = try await user.session("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"])
        return [
            try await user.session("GetSessionToken"),
            try await user.session("GetFederationToken", ["Name": "bob", "Policy": policy("*")]), inRole,
            try await inRole.session("AssumeRole", ["RoleArn": role, "RoleSessionName": "s2"]),
            try await user.session("AssumeRole", ["RoleArn": foreign, "RoleSessionName": "s3"]),
        ]
    }

    @Test func `deactivating or deleting a key ends its sessions, and reactivating restores them`() async throws {
        let service = try TestService()
        let user = try await service.user("alice", policy: policy("*"))
        let sessions = try await Self.sessions(of: user, in: service)
        func expect(_ refusal: TestRefusal?) async throws {
            for (number, session) in sessions.enumerated() {
                let answer = try await service.call("ListSecrets", [:], as: session.signer, token: session.token)
                #expect(answer.status == 200 ? refusal == nil : answer.refusal == refusal, "\(number): \(answer.body)")
                #expect(try await session.call("GetCallerIdentity").status == (refusal == nil ? 200 : 403), "\(number)")
            }
        }
        try await expect(nil)
        try await service.changeIdentities {
            try $0.updateAccessKey(user.accessKeyID, of: .name("alice"), active: false)
        }
        try await expect(Self.invalidToken)
        try await service.changeIdentities {
            try $0.updateAccessKey(user.accessKeyID, of: .name("alice"), active: true)
        }
        try await expect(nil)
        try await service.changeIdentities { try $0.deleteAccessKey(user.accessKeyID, of: .name("alice")) }
        try await expect(Self.invalidToken)
    }

    @Test func `deactivating a root key ends its sessions`() async throws {
        let service = try TestService()
        let session = try service.session(try await service.callSTSAsRoot("GetSessionToken"))
        #expect(try await session.arn() != nil)
        let key = try #require(try service.store.accessKey(TestService.accessKeyID))
        let off = PutAccessKey(id: key.id, wrappedSecret: key.wrappedSecret, isActive: false)
        let mutation = Mutation(
            account: key.account, at: service.now, keyTerm: service.store.keyring.currentTerm,
            command: .putAccessKey(off))
        _ = try await withCheckedThrowingContinuation { continuation in
            service.log.propose(mutation) { continuation.resume(with: $0) }
        }
        #expect(try await session.call("GetCallerIdentity").error.type == "InvalidClientTokenId")
    }
}
