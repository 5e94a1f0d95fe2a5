import CommandLine
import Identities
import Policies
import Testing

@testable import API

@testable import APISupport
@testable import Explain

@testable import IAM
@testable import SecretsManagerSupport
@testable import SignIn

@Suite("Explaining access decisions", .timeLimit(.minutes(5)))
struct AccessQueryTests {
    private typealias D = Document
    private static let read = "secretsmanager:GetSecretValue"
    private static let user = "arn:aws:iam::\(TestService.account):user/ann"

    private func explain(
        _ service: TestService, _ principal: String = user, _ action: String = read, on resource: String = "db",
        _ context: [String: [String]] = [:]
    ) async throws -> AccessAnswer {
        try await AccessQuery(principal: principal, action: action, resource: resource, context: context).answer(
            by: service.services)
    }

    @Test func `an allowed request names the statement that it depends on`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        let arn = try await service.makeSecret("db")
        _ = try await service.makeUser(
            "ann", policy: D.of(D.statement("Allow", ["iam:*"]), D.statement("Allow", [Self.read], on: arn)))
        let answer = try await explain(service)
        #expect(answer.decision == .allowed && answer.resource == arn && answer.principal == Self.user)
        #expect(answer.reason == "Statement 2 of the policy p of the user ann allows it, and nothing forbids it.")
        #expect(answer.decidedBy?.place == "statement 2 of the policy p of the user ann")
        #expect(
            answer.changes.map(\.sentence) == [
                "It would be refused without statement 2 of the policy p of the user ann."
            ])
        #expect(answer.statements.map(\.mismatch) == ["action", nil])
    }

    @Test func `a refusal names the statements that almost match`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        let arn = try await service.makeSecret("db", ["Tags": [["Key": "team", "Value": "blue"]]])
        let red = D.statement("Allow", [Self.read], if: #"{"StringEquals":{"aws:ResourceTag/team":"red"}}"#)
        _ = try await service.makeUser("ann", policy: D.of(red, D.statement("Allow", [Self.read], on: arn + "x")))
        let answer = try await explain(service)
        #expect(answer.decision == .implicitDeny && answer.decidedBy == nil)
        #expect(answer.reason == "No policy of the user ann allows it.")
        let expected = [
            "Statement 1 of the policy p of the user ann allows it only if this holds: StringEquals aws:ResourceTag/team. "
                + "In the request, aws:ResourceTag/team is 'blue'.",
            "Statement 2 of the policy p of the user ann allows the action on something else: let its Resource cover \(arn), too.",
            #"Give the user ann this policy: {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"\#(Self.read)","Resource":"\#(arn)"}]}"#,
        ]
        #expect(answer.changes.map(\.sentence) == expected)
        #expect(try await explain(service, ["aws:ResourceTag/team": ["red"]]).decision == .allowed)
    }

    private func explain(_ service: TestService, _ context: [String: [String]]) async throws -> AccessAnswer {
        try await explain(service, Self.user, Self.read, on: "db", context)
    }

    @Test func `a deny in the secret's policy overrides an identity policy`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        _ = try await service.makeSecret("db")
        _ = try await service.makeUser("ann", policy: D.everything)
        try await service.attach(D.of(D.statement("Deny", [Self.read], principal: #""*""#)), to: "db")
        let answer = try await explain(service)
        #expect(answer.decision == .explicitDeny)
        #expect(answer.reason == "Statement 1 of the secret's own policy forbids it. A Deny overrides any Allow.")
        let exclusion =
            "Exclude only this caller from statement 1 of the secret's own policy, with the condition "
            + #""StringNotEquals":{"aws:PrincipalArn":"\#(Self.user)"}."#
        #expect(answer.changes.map(\.sentence) == [exclusion])
        let root = "arn:aws:iam::\(TestService.account):root"
        #expect(try await explain(service, root).decision == .explicitDeny)
        #expect(try await explain(service, root, "secretsmanager:PutResourcePolicy").decision == .allowed)
    }

    @Test func `advice does not extend a statement that allows other actions`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        let arn = try await service.makeSecret("db")
        _ = try await service.makeUser("ann", policy: D.of(D.statement("Allow", ["secretsmanager:*"], on: arn + "x")))
        #expect(
            try await explain(service).changes.map(\.sentence).map { $0.hasPrefix("Give the user ann this policy") }
                == [true])
    }

    @Test(arguments: [("db", true), ("*", false), (#"db"},"Principal":"x"#, false)])
    func `advice quotes only an encryption context that names one item`(name: String, isQuoted: Bool) {
        let item = EncryptedItem {
            $0 == ConditionKey(EncryptedItem.parameterKey)
                ? .text("arn:aws:ssm:us-east-1:123456789012:parameter/\(name)") : nil
        }
        #expect((item != nil) == isQuoted)
    }

    @Test func `missing context keys are reported`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        _ = try await service.makeSecret("db")
        let elsewhere = D.statement("Deny", if: #"{"NotIpAddress":{"aws:SourceIp":"10.0.0.0/8"}}"#)
        _ = try await service.makeUser("ann", policy: D.of(D.statement(), elsewhere))
        let withoutContext = try await explain(service)
        #expect(withoutContext.decision == .explicitDeny && withoutContext.missingContext == ["aws:SourceIp"])
        let inside = try await explain(service, ["aws:SourceIp": ["10.1.2.3"]])
        #expect(inside.decision == .allowed && inside.missingContext.isEmpty)
        let warning =
            "would forbid it if this held: NotIpAddress aws:SourceIp. In the request, aws:SourceIp is '10.1.2.3'."
        #expect(inside.changes.map(\.sentence).last?.hasSuffix(warning) == true)
    }

    @Test func `groups, managed policies and boundaries are named`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        _ = try await service.makeSecret("db")
        _ = try await service.makeUser("ann", boundary: D.of(D.statement("Allow", ["iam:*"])))
        let policy = try await service.changeIdentities { identities in
            let policy = try identities.createPolicy(
                "readers", document: D.everything, id: "ANPA11111111111111111", at: 1
            ).identity.arn
            _ = try identities.createGroup("ops", id: "AGPA11111111111111111", at: 1)
            try identities.attachPolicy(policy, to: .group("ops"))
            try identities.addUser("ann", toGroup: "ops")
            return policy
        }
        let bounded = try await explain(service)
        #expect(bounded.decision == .implicitDeny)
        #expect(bounded.reason == "The permissions boundary of the user ann does not allow it.")
        #expect(bounded.changes.map(\.sentence).map { $0.contains(#""aws:PrincipalArn":"\#(Self.user)""#) } == [true])
        try await service.changeIdentities { try $0.setBoundary(nil, ofUser: "ann") }
        let answer = try await explain(service)
        #expect(
            answer.reason
                == "Statement 1 of the managed policy readers of the group ops allows it, and nothing forbids it.")
        #expect(answer.decidedBy?.policyArn == policy)
    }

    @Test func `cross-account access needs an allow in both accounts`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        let arn = try await service.makeSecret("db")
        try await service.makeAccount(TestService.otherAccount)
        _ = try await service.makeUser("bob", policy: D.everything, in: TestService.otherAccount)
        let bob = "arn:aws:iam::\(TestService.otherAccount):user/bob"
        let refused = try await explain(service, bob, on: arn)
        #expect(refused.reason == "Nothing lets the user bob in from the other account.")
        #expect(refused.changes.map(\.sentence).first?.hasPrefix("Give the secret this policy: {") == true)
        #expect(refused.changes.map(\.sentence).first?.contains(#""Principal":{"AWS":"\#(bob)"}"#) == true)
        _ = try await service.makeUser("eve", in: TestService.otherAccount)
        let both = try await explain(service, "arn:aws:iam::\(TestService.otherAccount):user/eve", on: arn).changes.map(
            \.sentence)
        #expect(
            both.count == 3 && both[0].hasPrefix("Give the user eve this policy")
                && both[1].hasPrefix("Besides: Give the secret this policy") && both[2].contains("make a KMS key"))
        try await service.attach(D.of(D.statement(principal: #"{"AWS":"\#(bob)"}"#)), to: "db")
        #expect(try await explain(service, bob, "secretsmanager:DescribeSecret", on: arn).decision == .allowed)
        #expect(
            try await explain(service, bob, on: arn).reason.contains("values under the default key are never shared"))
    }

    @Test func `a role can be assumed if its trust policy allows it`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        let role = try await service.makeRole("app", policy: D.of(D.statement("Allow", [Self.read]))).identity.arn
        _ = try await service.makeUser("ann")
        _ = try await service.makeSecret("db")
        // The trust policy names the account, so the user's own policies decide.
        let refused = try await explain(service, Self.user, "sts:AssumeRole", on: role)
        #expect(refused.reason == "No policy of the user ann allows it, and the role's trust policy leaves it to them.")
        #expect(refused.changes.map(\.sentence).last?.hasPrefix("Give the user ann this policy: {") == true)
        try await service.changeIdentities { try $0.updateTrustPolicy(Document.trustInEC2, ofRole: "app") }
        let untrusted = try await explain(service, Self.user, "sts:AssumeRole", on: role)
        #expect(untrusted.reason == "No policy of the user ann allows it, and the role's trust policy does not either.")
        let statement = #"{"Effect":"Allow","Action":"sts:AssumeRole","Principal":{"AWS":"\#(Self.user)"}}"#
        #expect(
            untrusted.changes.map(\.sentence).last == "Put this statement into the role's trust policy: \(statement)")
        try await service.changeIdentities { try $0.updateTrustPolicy(D.of(statement), ofRole: "app") }
        #expect(try await explain(service, Self.user, "sts:AssumeRole", on: role).decision == .allowed)
        let root = "arn:aws:iam::\(TestService.account):root"
        #expect(
            try await explain(service, root, "sts:AssumeRole", on: role).reason
                == "The root of an account cannot assume a role.")
        #expect(try await explain(service, role).decision == .allowed)
        #expect(
            try await explain(service, "arn:aws:sts::\(TestService.account):assumed-role/app/s").reason.contains(
                "the role app allows it"))
    }

    @Test func `unknown actions in a policy are flagged`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        _ = try await service.makeSecret("db")
        let actions = [
            "secretsmanager:GetSecretValues", "secretmanager:*", "secretsmanager:Describe*", "s3:GetObjects",
            "iam:PassRole", "*",
        ]
        _ = try await service.makeUser("ann", policy: D.of(D.statement("Deny", actions.dropLast()), D.statement()))
        let answer = try await explain(service)
        #expect(answer.decision == .allowed)
        #expect(
            answer.notes
                == ["secretsmanager:getsecretvalues", "secretmanager:*"].map {
                    "Statement 1 of the policy p of the user ann names '\($0)', which is no action: check the spelling."
                })
    }

    @Test func `a missing secret is evaluated like an existing one`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        _ = try await service.makeUser(
            "ann", policy: D.of(D.statement(on: "arn:aws:secretsmanager:*:*:secret:db-??????")))
        let answer = try await explain(service)
        #expect(
            answer.decision == .allowed
                && answer.notes.first?.hasPrefix("The account \(TestService.account) has no secret 'db' now.") == true)
        #expect(
            try await explain(service, Self.user, "secretsmanager:createsecret").action == "secretsmanager:CreateSecret"
        )
    }

    @Test func `a disabled account is denied everything`() async throws {
        let service = try TestService(otherState: [SignInState.description])
        let signer = try await service.makeUser("ann", policy: D.everything)
        try await AccountManager(service.services).setDisabled(true, TestService.account)
        #expect(try await explain(service).decision == .accountDisabled)
        #expect(
            try await service.call("ListSecrets", json: "{}", as: signer).refusal.type == "UnrecognizedClientException")
        #expect(try await service.call("ListSecrets").refusal.type == "UnrecognizedClientException")
    }

    @Test(arguments: [
        ("bob", read, "db", "'bob' is not a principal: give the ARN"),
        ("arn:aws:iam::999999999999:user/ann", read, "db", "there is no account 999999999999"),
        ("arn:aws:iam::123456789012:user/bob", read, "db", "the account 123456789012 has no user"),
        ("arn:aws:iam::123456789012:user/x/ann", read, "db", "the user ann is arn:aws:iam::123456789012:user/ann"),
        (user, "GetSecret", "db", "there is no action 'GetSecret': "),
        (user, "secretsmanager:*", "db", "'secretsmanager:*' is not one action"),
        (user, "secretsmanager:GetSecret", "db", "secretsmanager has no action 'GetSecret'"),
        (user, read, "*", "is done to one secret: name it with --resource"),
        (user, "secretsmanager:ListSecrets", "db", "concerns no secret in particular: ask with --resource '*'"),
        (user, read, "a b", "'a b' is neither the name nor the ARN of a secret"),
        (user, read, "arn:aws:secretsmanager:eu-west-1:123456789012:secret:db", "is a secret of the region eu-west-1"),
        (user, "sts:AssumeRole", "app", "'app' is not an ARN"),
        (user, "sts:AssumeRoleWithWebIdentity", "app", "read the role's trust policy"),
    ])
    func `an invalid query is refused with an explanation`(
        principal: String, action: String, resource: String, sentence: String
    ) async throws {
        let service = try TestService(otherState: [SignInState.description])
        _ = try await service.makeUser("ann")
        let error = await #expect(throws: CommandFailure.self) {
            try await explain(service, principal, action, on: resource)
        }
        #expect(error?.description.contains(sentence) == true, "\(error?.description ?? "")")
    }
}
