import Testing

@testable import Policies

/// Every action of Secrets Manager in each situation (iam.md sections 7 and 8.1).
struct SecretsManagerTests {
    private static let withoutResource = ["BatchGetSecretValue", "GetRandomPassword", "ListSecrets"]
    private static let onSecrets = [
        "CancelRotateSecret", "CreateSecret", "DeleteResourcePolicy", "DeleteSecret", "DescribeSecret", "GetResourcePolicy", "GetSecretValue",
        "ListSecretVersionIds",
        "PutResourcePolicy", "PutSecretValue", "RemoveRegionsFromReplication", "ReplicateSecretToRegions", "RestoreSecret", "RotateSecret",
        "StopReplicationToReplica",
        "TagResource", "UntagResource", "UpdateSecret", "UpdateSecretVersionStage", "ValidateResourcePolicy",
    ]

    /// Statements about one action on one secret.
    private static func statement(_ action: String, _ effect: String = "Allow", principal: String? = nil, condition: String? = nil) -> String {
        let resource = withoutResource.contains(action) ? "*" : "arn:aws:secretsmanager:eu-north-1:123456789012:secret:prod/db-??????"
        return Example.statement(
            effect, principal: principal, action: #""secretsmanager:\#(action)""#, resource: "\"\(resource)\"", condition: condition)
    }

    @Test(arguments: onSecrets + withoutResource)
    func `an action is allowed, limited and denied by its own name`(_ name: String) throws {
        let resource = Self.withoutResource.contains(name) ? ResourceName.any(in: Example.account) : Example.secret
        let request = Example.request(Example.user, Action("secretsmanager:\(name)"), on: resource)
        let (allow, deny) = (Self.statement(name), Self.statement(name, "Deny"))
        let everything = Example.statement(action: #""secretsmanager:*""#)
        let allOthers = #"{"Effect":"Allow","NotAction":"secretsmanager:\#(name)","Resource":"*"}"#
        for (scene, verdict) in [
            (Scene(identity: [allow]), .allowed(.identity)), (Scene(identity: [everything]), .allowed(.identity)),
            (Scene(identity: [allOthers]), .lacking(.identity)),
            (Scene(identity: [everything, deny]), .denied(.identity)), (Scene(identity: [everything], boundary: [allow]), .allowed(.identity)),
            (Scene(identity: [allow], boundary: [allOthers]), .lacking(.permissionsBoundary)),
            (Scene(identity: [everything], session: [allow]), .allowed(.identity)),
            (Scene(identity: [allow], session: [allOthers]), .lacking(.session)),
        ] as [(Scene, Verdict)] {
            #expect(Verdict(try scene.decide(request)) == verdict)
        }
    }

    @Test(arguments: onSecrets)
    func `another account needs a word from both sides`(_ name: String) throws {
        let action = Action("secretsmanager:\(name)")
        let grant = Self.statement(name, principal: #"{"AWS":"\#(Example.stranger.arn)"}"#)
        for (scene, verdict) in [
            (Scene(identity: [Self.statement(name)]), .lacking(.resource)), (Scene(resource: [grant]), .lacking(.identity)),
            (Scene(identity: [Self.statement(name)], resource: [grant]), .allowed(.identity)),
            (Scene(identity: [Self.statement(name)], resource: [grant, Self.statement(name, "Deny", principal: #""*""#)]), .denied(.resource)),
        ] as [(Scene, Verdict)] {
            #expect(Verdict(try scene.decide(Example.request(Example.stranger, action))) == verdict)
        }
    }

    @Test(arguments: onSecrets)
    func `tags of the caller and the secret must be the same`(_ name: String) throws {
        let condition = #"{"StringEquals":{"secretsmanager:ResourceTag/Team":"${aws:PrincipalTag/Team}"}}"#
        let scene = Scene(identity: [Self.statement(name, condition: condition)])
        let request = Example.request(Example.user, Action("secretsmanager:\(name)"))
        for (values, verdict) in [
            (["aws:ResourceTag/team": "a", "aws:PrincipalTag/team": "a"], .allowed(.identity)),
            (["aws:ResourceTag/team": "a", "aws:PrincipalTag/team": "b"], .lacking(.identity)),
            (["aws:ResourceTag/team": "a"], .lacking(.identity)), (["aws:PrincipalTag/team": "a"], .lacking(.identity)), ([:], .lacking(.identity)),
        ] as [([String: ContextValue], Verdict)] {
            #expect(Verdict(try scene.decide(request, values)) == verdict, "\(values)")
        }
    }

    /// Recorded on AWS (iam.md section 7): a condition on a parameter that the request does not have is not met.
    @Test func `a denial by a parameter passes requests without it`() throws {
        let condition = #"{"NumericLessThan":{"secretsmanager:RecoveryWindowInDays":"30"}}"#
        let scene = Scene(identity: [Scene.allow, Self.statement("DeleteSecret", "Deny", condition: condition)])
        let request = Example.request(Example.user, Action("secretsmanager:DeleteSecret"))
        for (values, verdict) in [
            (["secretsmanager:RecoveryWindowInDays": "7"], .denied(.identity)), (["secretsmanager:RecoveryWindowInDays": "30"], .allowed(.identity)),
            ([:], .allowed(.identity)),
        ] as [([String: ContextValue], Verdict)] {
            #expect(Verdict(try scene.decide(request, values)) == verdict, "\(values)")
        }
    }
}
