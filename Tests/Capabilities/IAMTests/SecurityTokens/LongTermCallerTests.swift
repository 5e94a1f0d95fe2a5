import Access
import Identities
import Keyring
import MemoryLog
import Testing

@testable import APISupport
@testable import SecretsManagerSupport
@testable import State

@Suite("GetSessionToken and GetFederationToken", .timeLimit(.minutes(5)))
struct LongTermCallerTests {
    private static func refused(_ message: String) -> TestRefusal {
        TestRefusal(status: 403, type: "AccessDenied", message: message)
    }

    @Test func `a user's session acts as that user`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        let user = try await service.user("alice", policy: policy("secretsmanager:GetSecretValue"))
        #expect(try await user.call("GetSessionToken").element("Expiration") == "2026-01-02T15:04:05Z")
        let session = try await user.session("GetSessionToken", ["DurationSeconds": "129600"])
        #expect(try await session.arn() == "arn:aws:iam::123456789012:user/alice")
        #expect(try await session.read("s").string("SecretString") == "value")
        for action in ["GetSessionToken", "GetFederationToken"] {
            #expect(
                try await session.call(action, ["Name": "bob"]).error
                    == Self.refused("Cannot call \(action) with session credentials"))
        }
        try await service.changeIdentities { identities in
            try identities.deleteInlinePolicy("p", on: .user("alice"))
            try identities.deleteAccessKey(user.accessKeyID, of: .name("alice"))
            try identities.deleteUser("alice")
        }
        #expect(try await session.call("GetCallerIdentity").error.type == "InvalidClientTokenId")
    }

    @Test func `a user's session follows a rename of the user`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        let notCarol = Document.of(
            Document.statement(), Document.statement("Deny", ["*"], if: #"{"StringEquals":{"aws:username":"carol"}}"#),
            Document.statement(
                "Deny", ["*"], if: #"{"ArnEquals":{"aws:PrincipalArn":"arn:aws:iam::123456789012:user/dave"}}"#))
        let session = try await service.user("alice", policy: notCarol).session("GetSessionToken")
        for (old, new, status) in [
            ("alice", "bob", 200), ("bob", "carol", 400), ("carol", "dave", 400), ("dave", "alice", 200),
        ] {
            try await service.changeIdentities { try $0.updateUser(old, newName: new) }
            #expect(try await session.read("s").status == status, "\(new)")
        }
    }

    @Test func `a root session lasts at most one hour`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        #expect(
            try await service.callSTSAsRoot("GetSessionToken", ["DurationSeconds": "7200"]).element("Expiration")
                == "2026-01-02T04:04:05Z")
        let session = try service.session(
            try await service.callSTSAsRoot("GetSessionToken", ["DurationSeconds": "900"]))
        #expect(try await session.arn() == "arn:aws:iam::123456789012:root")
        #expect(try await session.read("s").status == 200)
        let role = try await service.role("app", trust: trust())
        #expect(
            try await session.call("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"]).error
                == Self.refused("Roles may not be assumed by root accounts."))
    }

    @Test func `a federated user gets only what both policies allow`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        let user = try await service.user(
            "alice", policy: policy("sts:GetFederationToken", "sts:AssumeRole", "secretsmanager:GetSecretValue"))
        let arn = "arn:aws:sts::123456789012:federated-user/bob"
        let answer = try await user.call("GetFederationToken", ["Name": "bob"])
        #expect(answer.element("FederatedUserId") == "123456789012:bob" && answer.element("Arn") == arn)
        #expect(answer.element("Expiration") == "2026-01-02T15:04:05Z" && answer.element("PackedPolicySize") != nil)

        let powerless = try await user.session("GetFederationToken", ["Name": "bob"])
        let refusal = try await powerless.read("s").refusal
        #expect(
            refusal.message?.hasSuffix("because no session policy allows the secretsmanager:GetSecretValue action")
                == true, "\(refusal)")
        let session = try await user.session("GetFederationToken", ["Name": "bob", "Policy": policy("*")])
        #expect(try await session.arn() == arn)
        #expect(try await session.read("s").string("SecretString") == "value")

        let role = try await service.role("app", trust: trust())
        #expect(
            try await session.call("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"]).error
                == Self.refused("User: \(arn) is not authorized to perform: sts:AssumeRole on resource: \(role)"))
        let unprivileged = try await service.user("carol")
        #expect(
            try await unprivileged.call("GetFederationToken", ["Name": "bob"]).error
                == Self.refused(
                    "User: arn:aws:iam::123456789012:user/carol is not authorized to perform: sts:GetFederationToken on resource: \(arn)"
                )
        )
        #expect(
            try await user.call(
                "GetFederationToken", ["Name": "bob", "Tags.member.1.Key": "k", "Tags.member.1.Value": "v"]
            ).error
                == Self.refused(
                    "User: arn:aws:iam::123456789012:user/alice is not authorized to perform: sts:TagSession on resource: \(arn)"
                ))
    }

    @Test func `a federated user of the root gets what the session policy allows`() async throws {
        let service = try TestService()
        try await service.create("s", "value")
        func read(_ parameters: [String: String]) async throws -> TestAnswer {
            try await service.session(try await service.callSTSAsRoot("GetFederationToken", parameters)).read("s")
        }
        #expect(
            try await read(["Name": "bob", "Policy": policy("secretsmanager:GetSecretValue")]).string("SecretString")
                == "value")
        #expect(
            try await read(["Name": "bob", "Policy": policy("secretsmanager:ListSecrets")]).refusal.type
                == "AccessDeniedException")
        #expect(try await read(["Name": "bob"]).refusal.type == "AccessDeniedException")
    }

    @Test func `role sessions can call IAM, and other sessions cannot`() async throws {
        let service = try TestService()
        let user = try await service.user("alice", policy: policy("*"))
        let role = try await service.role("app", trust: trust(), policy: policy("*"))
        let version = ["Version": "2010-05-08"]
        let inRole = try await user.session("AssumeRole", ["RoleArn": role, "RoleSessionName": "s1"])
        for caller in [user, inRole] { #expect(try await caller.call("ListUsers", version, of: "iam").status == 200) }

        let sessions = [
            try await user.session("GetSessionToken"),
            try await user.session("GetFederationToken", ["Name": "bob", "Policy": policy("*")]),
            try service.session(try await service.callSTSAsRoot("GetSessionToken")),
        ]
        for session in sessions {
            #expect(
                try await session.call("ListUsers", version, of: "iam").error
                    == TestRefusal(
                        status: 403, type: "InvalidClientTokenId",
                        message: "The security token included in the request is invalid"))
        }
    }

    @Test func `GetAccessKeyInfo returns the account of every kind of key`() async throws {
        let service = try TestService()
        let user = try await service.user("alice", policy: policy("sts:GetAccessKeyInfo"))
        let session = try await user.session("GetSessionToken")
        let foreign = AccessKeyID.make(prefix: .longTerm, account: TestService.otherAccount, random: [1, 2, 3, 4, 5])
        let imported = "brought_by_an_operator"
        let wrapped = service.store.keyring.wrapCredential(
            AccessKey.randomSecret(), accessKeyID: imported, account: TestService.account)
        let mutation = Mutation(
            account: try #require(AccountID(TestService.account)), at: service.now,
            keyTerm: service.store.keyring.currentTerm,
            command: .putAccessKey(PutAccessKey(id: imported, wrappedSecret: wrapped, isActive: true)))
        _ = try await withCheckedThrowingContinuation { continuation in
            service.log.propose(mutation) { continuation.resume(with: $0) }
        }
        try await service.changeIdentities { _ in }

        for (id, account) in [
            (user.accessKeyID, TestService.account), (session.accessKeyID, TestService.account),
            (imported, TestService.account),
            (foreign, TestService.otherAccount),
        ] {
            #expect(try await user.call("GetAccessKeyInfo", ["AccessKeyId": id]).element("Account") == account)
        }
        #expect(
            try await user.call("GetAccessKeyInfo", ["AccessKeyId": "nobody_has_this_one"]).error
                == TestRefusal(
                    type: "ValidationError", message: "The access key nobody_has_this_one belongs to no account."))
    }
}
