import Identities
import Testing

@testable import APISupport
@testable import Secrets
@testable import SecretsManagerSupport

@testable import State

@Suite("Users and roles in the policies of secrets", .timeLimit(.minutes(5)))
struct PolicyPrincipalTests {
    private let service: TestService
    private let unsupported = TestRefusal.malformedPolicy("This resource policy contains an unsupported principal.")

    init() async throws {
        service = try TestService()
        try await service.create("s")
    }

    private func document(_ principals: String...) -> String {
        let list = principals.map { "\"\($0)\"" }.joined(separator: ", ")
        return
            "{ \"Version\": \"2012-10-17\",\n\t\"Statement\": {\(Document.statement(principal: "{ \"AWS\" : [\(list)] }").dropFirst()) }"
    }

    private var returnedPolicy: String? {
        get async throws { try await service.ok("GetResourcePolicy", ["SecretId": "s"]).string("ResourcePolicy") }
    }

    @Test func `principals must exist in some account of the cluster`() async throws {
        try await service.makeAccount(TestService.otherAccount)
        let names = [
            "arn:aws:iam::123456789012:user/u", "arn:aws:iam::210987654321:role/r",
            "arn:aws:sts::210987654321:assumed-role/r/s",
        ]
        for name in names {
            for operation in ["PutResourcePolicy", "ValidateResourcePolicy"] {
                #expect(
                    try await service.call(operation, ["SecretId": "s", "ResourcePolicy": document(name)]).refusal
                        == unsupported)
            }
        }
        _ = try await service.makeUser("u")
        try await service.makeRole("r", in: TestService.otherAccount)
        let text = document(names[0], "*", names[1], "123456789012", names[2])
        try await service.attach(text, to: "s")
        #expect(try await returnedPolicy == text)
        let stored = try service.store.secrets.policy(
            at: SecretAddress(
                key: SecretKey(
                    account: try #require(AccountID(TestService.account)), name: try #require(SecretName("s")))))
        #expect(stored?.policy?.contains("user/u") == false && stored?.policy?.contains("role/r\"") == false)
    }

    @Test func `a deleted principal loses access, and a new one of the same name gets none`() async throws {
        let first = try await service.makeUser("u")
        try await service.attach(document("arn:aws:iam::123456789012:user/u"), to: "s")
        #expect(try await service.call("GetSecretValue", ["SecretId": "s"], as: first).status == 200)
        try await service.changeIdentities { identities in
            for key in try identities.accessKeys(of: .name("u"), PageRequest()).elements {
                try identities.deleteAccessKey(key.id, of: .name("u"))
            }
            try identities.deleteUser("u")
        }
        #expect(
            try await service.call("GetSecretValue", ["SecretId": "s"], as: first).refusal.type
                == "UnrecognizedClientException")
        let second = try await service.makeUser("u")
        #expect(
            try await service.call("GetSecretValue", ["SecretId": "s"], as: second).refusal.type
                == "AccessDeniedException")
        // Only the unique ID remains, and a policy that contains it cannot be put again.
        let left = try #require(try await returnedPolicy)
        #expect(left.contains("\"AIDA") && !left.contains("user/u"))
        #expect(
            try await service.call("PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": left]).refusal
                == unsupported)
    }

    @Test func `a renamed principal keeps its access`() async throws {
        let user = try await service.makeUser("u")
        try await service.attach(document("arn:aws:iam::123456789012:user/u"), to: "s")
        try await service.changeIdentities { try $0.updateUser("u", newName: "v", newPath: "/p/") }
        #expect(try await service.call("GetSecretValue", ["SecretId": "s"], as: user).status == 200)
        #expect(try await returnedPolicy == document("arn:aws:iam::123456789012:user/p/v"))
    }

    // MARK: Lock-out

    @Test func `a policy that locks out its author is reported, not refused`() async throws {
        let user = try await service.makeUser("u", policy: Document.everything)
        let guest = try await service.makeUser("g")
        try await service.attach(
            Document.of(Document.statement(principal: #"{"AWS":"arn:aws:iam::123456789012:user/g"}"#)), to: "s")
        let everybody = Document.of(Document.statement("Deny", ["secretsmanager:*"], principal: #""*""#))
        let reading = Document.of(Document.statement("Deny", ["secretsmanager:GetSecretValue"], principal: #""*""#))
        let lockedOut =
            #"{"PolicyValidationPassed":false,"ValidationErrors":[{"CheckName":"PolicyLockoutSafetyCheck","ErrorMessage":"#
            + #""The new resource policy will not allow you to update the resource policy in the future."}]}"#
        let fine = #"{"PolicyValidationPassed":true,"ValidationErrors":[]}"#
        for id in ["s", "none"] {
            #expect(
                try await service.call(
                    "ValidateResourcePolicy", ["SecretId": id, "ResourcePolicy": everybody], as: user
                ).body == lockedOut)
            #expect(
                try await service.call("ValidateResourcePolicy", ["SecretId": id, "ResourcePolicy": reading], as: user)
                    .body == fine)
        }
        // A caller whose permission comes from the secret's policy loses it when that policy is replaced.
        #expect(
            try await service.call("ValidateResourcePolicy", ["SecretId": "s", "ResourcePolicy": reading], as: guest)
                .body == lockedOut)
        // The root can never be locked out.
        #expect(
            try await service.ok("ValidateResourcePolicy", ["SecretId": "s", "ResourcePolicy": everybody]).body == fine)
        #expect(
            try await service.call("PutResourcePolicy", ["SecretId": "s", "ResourcePolicy": everybody], as: user).status
                == 200)
        #expect(
            try await service.call("DeleteResourcePolicy", ["SecretId": "s"], as: user).refusal
                == .denied(
                    "arn:aws:iam::123456789012:user/u", "secretsmanager:DeleteResourcePolicy", on: "s",
                    "with an explicit deny in a resource-based policy"))
        try await service.ok("DeleteResourcePolicy", ["SecretId": "s"])
    }
}
