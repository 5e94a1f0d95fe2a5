import Testing

@testable import Policies

/// Tests every Secrets Manager action in each situation (iam.md sections 7 and 8.1).
struct SecretsManagerTests {
    private static let withoutResource = ["BatchGetSecretValue", "GetRandomPassword", "ListSecrets"]
    private static let onSecrets = [
        "CancelRotateSecret", "CreateSecret", "DeleteResourcePolicy", "DeleteSecret", "DescribeSecret",
        "GetResourcePolicy", "GetSecretValue",
        "ListSecretVersionIds",
        "PutResourcePolicy", "PutSecretValue", "RemoveRegionsFromReplication", "ReplicateSecretToRegions",
        "RestoreSecret", "RotateSecret",
        "StopReplicationToReplica",
        "TagResource", "UntagResource", "UpdateSecret", "UpdateSecretVersionStage", "ValidateResourcePolicy",
    ]

    /// Returns a statement for one action on one secret.
    private static func statement(
        _ action: String, _ effect: String = "Allow", principal: String? = nil, condition: String? = nil
    ) -> String {
        let resource =
            withoutResource.contains(action)
            ? "*" : "arn:aws:secretsmanager:eu-north-1:123456789012:secret:prod/db-??????"
        return Example.statement(
            effect, principal: principal, action: #""secretsmanager:\#(action)""#, resource: "\"\(resource)\"",
            condition: condition)
    }

    @Test(arguments: onSecrets + withoutResource)
    func `an action is allowed, limited and denied by its own name`(_ name: String) throws {
        let resource = Self.withoutResource.contains(name) ? ResourceName.any(in: Example.account) : Example.secret
        let request = Example.request(Example.user, Action("secretsmanager:\(name)"), on: resource)
        let allow = Self.statement(name)
        let deny = Self.statement(name, "Deny")
        let everything = Example.statement(action: #""secretsmanager:*""#)
        let allOthers = #"{"Effect":"Allow","NotAction":"secretsmanager:\#(name)","Resource":"*"}"#
        for (scene, verdict) in [
            (PolicyScenario(identity: [allow]), .allowed(.identity)),
            (PolicyScenario(identity: [everything]), .allowed(.identity)),
            (PolicyScenario(identity: [allOthers]), .noAllow(.identity)),
            (PolicyScenario(identity: [everything, deny]), .denied(.identity)),
            (PolicyScenario(identity: [everything], boundary: [allow]), .allowed(.identity)),
            (PolicyScenario(identity: [allow], boundary: [allOthers]), .noAllow(.permissionsBoundary)),
            (PolicyScenario(identity: [everything], session: [allow]), .allowed(.identity)),
            (PolicyScenario(identity: [allow], session: [allOthers]), .noAllow(.session)),
        ] as [(PolicyScenario, Verdict)] {
            #expect(Verdict(try scene.decide(request)) == verdict)
        }
    }

    @Test(arguments: onSecrets)
    func `cross-account access needs an Allow from both accounts`(_ name: String) throws {
        let action = Action("secretsmanager:\(name)")
        let grant = Self.statement(name, principal: #"{"AWS":"\#(Example.foreignUser.arn)"}"#)
        for (scene, verdict) in [
            (PolicyScenario(identity: [Self.statement(name)]), .noAllow(.resource)),
            (PolicyScenario(resource: [grant]), .noAllow(.identity)),
            (PolicyScenario(identity: [Self.statement(name)], resource: [grant]), .allowed(.identity)),
            (
                PolicyScenario(
                    identity: [Self.statement(name)],
                    resource: [grant, Self.statement(name, "Deny", principal: #""*""#)]), .denied(.resource)
            ),
        ] as [(PolicyScenario, Verdict)] {
            #expect(Verdict(try scene.decide(Example.request(Example.foreignUser, action))) == verdict)
        }
    }

    @Test(arguments: onSecrets)
    func `a condition can require the caller's and the secret's tags to match`(_ name: String) throws {
        let condition = #"{"StringEquals":{"secretsmanager:ResourceTag/Team":"${aws:PrincipalTag/Team}"}}"#
        let scene = PolicyScenario(identity: [Self.statement(name, condition: condition)])
        let request = Example.request(Example.user, Action("secretsmanager:\(name)"))
        for (values, verdict) in [
            (["aws:ResourceTag/team": "a", "aws:PrincipalTag/team": "a"], .allowed(.identity)),
            (["aws:ResourceTag/team": "a", "aws:PrincipalTag/team": "b"], .noAllow(.identity)),
            (["aws:ResourceTag/team": "a"], .noAllow(.identity)), (["aws:PrincipalTag/team": "a"], .noAllow(.identity)),
            ([:], .noAllow(.identity)),
        ] as [([String: ContextValue], Verdict)] {
            #expect(Verdict(try scene.decide(request, values)) == verdict, "\(values)")
        }
    }

    /// Recorded on AWS (iam.md section 7): a condition on a parameter that the request does not have is not met.
    @Test func `a Deny on a parameter does not apply to requests without it`() throws {
        let condition = #"{"NumericLessThan":{"secretsmanager:RecoveryWindowInDays":"30"}}"#
        let scene = PolicyScenario(identity: [
            PolicyScenario.allow, Self.statement("DeleteSecret", "Deny", condition: condition),
        ])
        let request = Example.request(Example.user, Action("secretsmanager:DeleteSecret"))
        for (values, verdict) in [
            (["secretsmanager:RecoveryWindowInDays": "7"], .denied(.identity)),
            (["secretsmanager:RecoveryWindowInDays": "30"], .allowed(.identity)),
            ([:], .allowed(.identity)),
        ] as [([String: ContextValue], Verdict)] {
            #expect(Verdict(try scene.decide(request, values)) == verdict, "\(values)")
        }
    }
}
