import Testing

@testable import Policies

/// Tests the explanations for operators and the denial messages for callers.
struct ExplanationTests {
    private static let managed = "arn:aws:iam::123456789012:policy/app"

    @Test func `an explanation says why each statement did or did not apply`() throws {
        let document = Example.document(
            Example.statement(action: #""s3:*""#), Example.statement(resource: #""arn:aws:s3:::b""#),
            Example.statement(
                condition:
                    #"{"Bool":{"aws:SecureTransport":"true"},"StringEquals":{"aws:PrincipalTag/Team":"a","aws:userid":"x"}}"#
            ),
            #"{"Sid":"Last","Effect":"Allow","Action":"*","Resource":"*"}"#)
        let policies = CallerPolicies(identity: PolicySet([try Policy(document, for: .identity, arn: Self.managed)]))
        let resource = try Policy(
            Example.document(
                Example.statement("Deny", principal: #"{"AWS":"999988887777"}"#),
                Example.statement(principal: #"{"AWS":"123456789012"}"#)),
            for: .resource)
        let explanation = policies.explain(
            Example.request(), resourcePolicy: resource, context: context(["aws:SecureTransport": "true"]))

        #expect(
            explanation.statements.map(\.applicability)
                == [
                    .actionMismatch, .resourceMismatch, .failedCondition(1), .applies(.caller), .principalMismatch,
                    .applies(.account),
                ])
        #expect(
            explanation.statements.map(\.failedCondition) == [
                nil, nil, "StringEquals aws:PrincipalTag/Team", nil, nil, nil,
            ])
        #expect(
            explanation.statements.map(\.reference.kind) == [
                .identity, .identity, .identity, .identity, .resource, .resource,
            ])
        #expect(explanation.statements.map(\.reference.position.statementIndex) == [0, 1, 2, 3, 0, 1])
        #expect(explanation.statements.map(\.isAllow) == [true, true, true, true, false, true])
        let last = explanation.statements[3].reference
        #expect(last.sid == "Last" && last.policyARN == Self.managed)
        #expect(explanation.decision == .allowed(by: .statement(last)))
    }

    @Test func `only the context keys that policies need are looked up`() throws {
        let scene = PolicyScenario(
            identity: [
                Example.statement(action: #""s3:*""#, condition: #"{"Bool":{"aws:SecureTransport":"true"}}"#),
                Example.statement(
                    resource: #""arn:aws:secretsmanager:*:*:secret:${aws:PrincipalTag/stage}/*""#,
                    condition: #"{"StringEquals":{"aws:userid":"x","aws:username":"y"}}"#),
            ])
        var requestedKeys: [ConditionKey] = []
        let decision = try scene.policies().decide(Example.request()) { key in
            requestedKeys.append(key)
            return key == .principalTag("stage") ? "prod" : nil
        }
        #expect(!decision.isAllowed)
        #expect(
            requestedKeys == [.principalTag("stage"), .known(.userID)],
            "evaluation stops at the first failing condition")
    }

    @Test(arguments: [
        (
            PolicyScenario(), Example.user,
            "because no identity-based policy allows the secretsmanager:GetSecretValue action"
        ),
        (
            PolicyScenario(identity: [PolicyScenario.allow]), Example.foreignUser,
            "because no resource-based policy allows the secretsmanager:GetSecretValue action"
        ),
        (
            PolicyScenario(identity: [PolicyScenario.allow], boundary: []), Example.user,
            "because no permissions boundary allows the secretsmanager:GetSecretValue action"
        ),
        (
            PolicyScenario(identity: [PolicyScenario.allow], session: []), Example.session,
            "because no session policy allows the secretsmanager:GetSecretValue action"
        ),
        (
            PolicyScenario(identity: [PolicyScenario.deny]), Example.user,
            "with an explicit deny in an identity-based policy"
        ),
        (
            PolicyScenario(resource: [PolicyScenario.to("*", "Deny")]), Example.user,
            "with an explicit deny in a resource-based policy"
        ),
        (
            PolicyScenario(boundary: [PolicyScenario.deny]), Example.user,
            "with an explicit deny in a permissions boundary"
        ),
        (PolicyScenario(session: [PolicyScenario.deny]), Example.session, "with an explicit deny in a session policy"),
    ])
    func `a denial uses AWS's wording`(scene: PolicyScenario, caller: Caller, reason: String) throws {
        let decision = try scene.decide(Example.request(caller))
        let beginning = "User: \(caller.arn) is not authorized to perform: secretsmanager:GetSecretValue"
        #expect(
            decision.refusal(of: Example.read, to: caller.arn, on: "prod/db")
                == "\(beginning) on resource: prod/db \(reason)")
        #expect(decision.refusal(of: Example.read, to: caller.arn, on: nil) == "\(beginning) \(reason)")
    }

    @Test func `a refusal names the managed policy that denies`() throws {
        let denial = PolicySet([try Policy(Example.document(PolicyScenario.deny), for: .identity, arn: Self.managed)])
        let allowance = PolicySet([try Policy(Example.document(PolicyScenario.allow), for: .identity)])
        for (policies, end) in [
            (CallerPolicies(identity: denial), "an identity-based policy: \(Self.managed)"),
            (
                CallerPolicies(identity: allowance, permissionsBoundary: denial),
                "a permissions boundary: \(Self.managed)"
            ),
        ] {
            let refusal = policies.decide(Example.request()) { _ in nil }.refusal(of: Example.read, to: "x", on: nil)
            #expect(
                refusal
                    == "User: x is not authorized to perform: secretsmanager:GetSecretValue with an explicit deny in \(end)"
            )
        }
        #expect(
            CallerPolicies(identity: allowance).decide(Example.request()) { _ in nil }.refusal(
                of: Example.read, to: "x", on: nil) == nil)
    }
}
