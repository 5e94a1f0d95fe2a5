import Testing

@testable import APISupport
@testable import SecretsManagerSupport

@Suite("Authorizing operations on secrets", .timeLimit(.minutes(5)))
struct AccessTests {
    /// Every operation on a secret, with its input other than `SecretId`.
    static let operations: [(name: String, members: [String: any Sendable])] = [
        (
            "AssociateCrossAccountReplica",
            ["CrossAccountReplicaARN": "arn:aws:secretsmanager:us-east-1:210987654321:secret:r-abcdef"]
        ),
        ("CancelRotateSecret", [:]), ("DeleteResourcePolicy", [:]), ("DeleteSecret", [:]), ("DescribeSecret", [:]),
        (
            "DisassociateCrossAccountReplica",
            ["CrossAccountReplicaARN": "arn:aws:secretsmanager:us-east-1:210987654321:secret:r-abcdef"]
        ),
        ("GetResourcePolicy", [:]), ("GetSecretValue", [:]), ("ListResourcePolicies", [:]),
        ("ListSecretVersionIds", [:]),
        ("PutResourcePolicy", ["ResourcePolicy": ResourcePolicyTests.plain]),
        ("PutSecretValue", ["SecretString": "v", "ClientRequestToken": "00000000-0000-0000-0000-000000000001"]),
        ("RemoveRegionsFromReplication", ["RemoveReplicaRegions": ["eu-west-1"]]),
        ("ReplicateSecretToRegions", ["AddReplicaRegions": [["Region": "eu-west-1"]]]), ("RestoreSecret", [:]),
        ("RotateSecret", ["ClientRequestToken": "00000000-0000-0000-0000-000000000001"]),
        ("StopReplicationToReplica", [:]),
        ("TagResource", ["Tags": [["Key": "k", "Value": "v"]]]), ("UntagResource", ["TagKeys": ["k"]]),
        ("UpdateSecret", ["Description": "d", "ClientRequestToken": "00000000-0000-0000-0000-000000000001"]),
        ("UpdateSecretVersionStage", ["VersionStage": "AWSCURRENT"]),
        ("ValidateResourcePolicy", ["ResourcePolicy": ResourcePolicyTests.plain]),
    ]

    /// The permissions that an operation needs in addition to its own action.
    private static let extraActions = [
        "AssociateCrossAccountReplica": ["secretsmanager:GetSecretValue"],
        "ValidateResourcePolicy": ["secretsmanager:PutResourcePolicy"],
    ]

    /// A caller, the policies that apply, and the expected refusal.
    private struct AccessScenario {
        let name: String
        var account = TestService.account
        /// Attached to the user, or to the role if there is a session.
        var policy: String?
        var boundary: String?
        var session: String?
        /// Attached to the secret. `USER` is a placeholder for the caller's ARN.
        var resourcePolicy: String?
        /// The end of AWS's error message, or nil if the call is allowed.
        let refusal: String?
    }

    private static func scenarios(_ action: String, with others: [String]) -> [AccessScenario] {
        typealias D = Document
        let rest = D.of(D.statement([action], not: true))
        func notAllowedBy(_ kind: String) -> String { "because no \(kind) allows the \(action) action" }
        func tagged(_ value: String) -> String {
            D.of(D.statement(if: #"{"StringEquals":{"aws:ResourceTag/team":"\#(value)"}}"#))
        }
        let account = #"{"AWS":"\#(TestService.otherAccount)"}"#
        let user = #"{"AWS":"USER"}"#
        return [
            AccessScenario(name: "own-right", policy: D.of(D.statement([action] + others)), refusal: nil),
            AccessScenario(name: "no-policy", refusal: notAllowedBy("identity-based policy")),
            AccessScenario(name: "all-other-rights", policy: rest, refusal: notAllowedBy("identity-based policy")),
            AccessScenario(
                name: "denied", policy: D.of(D.statement(), D.statement("Deny", [action])),
                refusal: "with an explicit deny in an identity-based policy"),
            AccessScenario(
                name: "bounded", policy: D.everything, boundary: rest, refusal: notAllowedBy("permissions boundary")),
            AccessScenario(name: "in-bounds", policy: D.everything, boundary: D.everything, refusal: nil),
            AccessScenario(name: "session", policy: D.everything, session: D.everything, refusal: nil),
            AccessScenario(
                name: "narrow-session", policy: D.everything, session: rest, refusal: notAllowedBy("session policy")),
            AccessScenario(
                name: "session-denied", policy: D.everything,
                session: D.of(D.statement(), D.statement("Deny", [action])),
                refusal: "with an explicit deny in a session policy"),
            AccessScenario(name: "tag", policy: tagged("red"), refusal: nil),
            AccessScenario(name: "other-tag", policy: tagged("blue"), refusal: notAllowedBy("identity-based policy")),
            AccessScenario(
                name: "granted-by-secret", resourcePolicy: D.of(D.statement([action] + others, principal: user)),
                refusal: nil),
            AccessScenario(
                name: "denied-by-secret", policy: D.everything,
                resourcePolicy: D.of(D.statement("Deny", [action], principal: #""*""#)),
                refusal: "with an explicit deny in a resource-based policy"),
            AccessScenario(
                name: "both-agree", account: TestService.otherAccount, policy: D.everything,
                resourcePolicy: D.of(D.statement(principal: account)),
                refusal: nil),
            AccessScenario(
                name: "secret-silent", account: TestService.otherAccount, policy: D.everything,
                refusal: notAllowedBy("resource-based policy")),
            AccessScenario(
                name: "caller-without", account: TestService.otherAccount,
                resourcePolicy: D.of(D.statement(principal: user)),
                refusal: notAllowedBy("identity-based policy")),
        ]
    }

    @Test(arguments: operations.indices)
    func `each operation needs permission for its action under every kind of policy`(_ row: Int) async throws {
        let (operation, members) = Self.operations[row]
        let service = try TestService()
        try await service.makeAccount(TestService.otherAccount)
        let action = "secretsmanager:\(operation)"
        for scenario in Self.scenarios(action, with: Self.extraActions[operation] ?? []) {
            let arn = try await service.makeSecret("of/\(scenario.name)", ["Tags": [["Key": "Team", "Value": "red"]]])
            let request = members.merging(["SecretId": arn]) { $1 }
            let (caller, answer): (String, TestAnswer)
            if let session = scenario.session {
                let role = try await service.makeRole(scenario.name, policy: scenario.policy)
                let credentials = try service.openSession(in: role, policy: session)
                caller = "arn:aws:sts::\(scenario.account):assumed-role/\(scenario.name)/s"
                answer = try await service.call(operation, request, as: credentials.signer, token: credentials.token)
            } else {
                caller = "arn:aws:iam::\(scenario.account):user/\(scenario.name)"
                let user = try await service.makeUser(
                    scenario.name, policy: scenario.policy, boundary: scenario.boundary, in: scenario.account)
                if let policy = scenario.resourcePolicy {
                    try await service.attach(policy.replacing("USER", with: caller), to: arn)
                }
                answer = try await service.call(operation, request, as: user)
            }
            if let reason = scenario.refusal {
                #expect(answer.refusal == .denied(caller, action, on: arn, reason), "\(scenario.name)")
            } else {
                #expect(answer.refusal.type != "AccessDeniedException", "\(scenario.name): \(answer.body)")
            }
        }
    }

    @Test func `operations without a resource need permission on all resources`() async throws {
        let service = try TestService()
        let arn = try await service.makeSecret("s")
        let operations: [(String, [String: any Sendable])] = [
            ("ListSecrets", [:]), ("GetRandomPassword", [:]), ("BatchGetSecretValue", ["SecretIdList": ["s"]]),
        ]
        for (number, (operation, members)) in operations.enumerated() {
            let action = "secretsmanager:\(operation)"
            let allowed = try await service.makeUser(
                "allowed\(number)", policy: Document.of(Document.statement([action])))
            #expect(try await service.call(operation, members, as: allowed).status == 200)
            let narrow = try await service.makeUser(
                "narrow\(number)", policy: Document.of(Document.statement([action], on: arn)))
            #expect(
                try await service.call(operation, members, as: narrow).refusal
                    == .denied(
                        "arn:aws:iam::123456789012:user/narrow\(number)", action, on: nil,
                        "because no identity-based policy allows the \(action) action"))
        }
    }

    @Test func `a refusal quotes the caller's SecretId and names the managed policy`() async throws {
        let service = try TestService()
        try await service.create("s")
        let policy = Document.of(Document.statement("Deny", ["secretsmanager:DescribeSecret"]))
        let user = try await service.makeUser("u", policy: Document.everything, boundary: policy)
        for id in ["s", "arn:aws:secretsmanager:us-east-1:123456789012:secret:s"] {
            #expect(
                try await service.call("DescribeSecret", ["SecretId": id], as: user).refusal
                    == .denied(
                        "arn:aws:iam::123456789012:user/u", "secretsmanager:DescribeSecret", on: id,
                        "with an explicit deny in a permissions boundary: arn:aws:iam::123456789012:policy/u-boundary"))
        }
    }
}

extension String {
    fileprivate func replacing(_ text: String, with other: String) -> String {
        split(separator: text, omittingEmptySubsequences: false).joined(separator: other)
    }
}
