import Testing

@testable import API
@testable import Operator
@testable import conclave

/// Every operation that accepts calls for another region must be listed here, and must limit what they reach.
struct FailoverOperationsTests {
    private func served(by name: String) -> Set<String> {
        Set(Conclave.services.filter { $0.name == name }.flatMap(\.failoverOperations))
    }

    /// The operator's other requests use the admin socket, where no call is signed for a region.
    @Test func `of the admin queries, only status, the audit search and those about access accept failover calls`() {
        let services = Conclave.services.filter { $0.requiredComponents.contains { $0 == AdminQueryContext.self } }
        #expect(
            services.flatMap(\.failoverOperations).sorted() == [
                "ConfirmRevocation", "DescribeSignIn", "EndSignInSessions", "ExplainAccess", "GetStatus",
                "ListSignInSessions", "SearchAuditRecords",
            ])
    }

    @Test func `only the listed operations accept failover calls`() {
        let namesByService = [
            "conclave": """
            AbandonRotation ApplyAccessGrant ApproveAccessRequest BindLogin CompareSecretAccess ConfirmRevocation
            CreateAccessRequest DeleteAccessGrant
            DenyAccessRequest DescribeOwnAccess DescribeRotation DescribeRotationSchedule DescribeSignIn EditPolicyGrant
            EndAccessRequest EndConsoleSession EndSignInSessions ExplainAccess GetStatus
            ListAccessGrants ListAccessRequests ListMissingRights ListRequestableAccess ListRequestableNames
            ListRotations ListSignInSessions PlanAccessGrants PlanRotation PutAccessGrant RenewConsoleSession
            RetryRotation SearchAuditRecords SearchParameters SearchSecrets TestRotation WatchSecrets
            """,
            "secretsmanager": """
            BatchGetSecretValue CancelRotateSecret CreateSecret DeleteResourcePolicy DeleteSecret DescribeSecret
            GetRandomPassword GetResourcePolicy GetSecretValue HoldSecrets
            ListResourcePolicies ListSecretVersionIds ListSecrets
            PutResourcePolicy PutSecretValue RestoreSecret RotateSecret TagResource UntagResource UpdateSecret
            UpdateSecretVersionStage ValidateResourcePolicy
            """,
            "ssm": """
            AddTagsToResource DeleteParameter DeleteParameters DescribeParameters GetParameter GetParameterHistory
            GetParameters GetParametersByPath LabelParameterVersion ListTagsForResource PutParameter
            RemoveTagsFromResource UnlabelParameterVersion
            """,
        ]
        for service in Conclave.services {
            if ["iam", "sts"].contains(service.name) {
                #expect(service.failoverOperations.count == service.operations.count)
            } else {
                let names = namesByService[service.name, default: ""].split(whereSeparator: \.isWhitespace)
                #expect(served(by: service.name) == Set(names.map(String.init)))
            }
        }
    }
}
