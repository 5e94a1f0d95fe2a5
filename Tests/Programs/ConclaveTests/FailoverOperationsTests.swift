import Operator
import Testing

@testable import API
@testable import conclave

/// Every operation that accepts calls for another region must be listed here, and must limit what they reach.
struct FailoverOperationsTests {
    private func served(by name: String) -> Set<String> {
        Set(Conclave.services.filter { $0.name == name }.flatMap(\.failoverOperations))
    }

    @Test func `only the listed operations accept failover calls`() {
        let namesByService = [
            "conclave": """
            AbandonRotation ApplyAccessGrant ApproveAccessRequest CreateAccessRequest DeleteAccessGrant
            DenyAccessRequest DescribeOwnAccess DescribeRotation DescribeRotationSchedule DescribeSignIn EditPolicyGrant
            EndAccessRequest EndConsoleSession EndSignInSessions ExplainAccess ListAccessGrants ListAccessRequests
            ListMissingRights ListRequestableAccess ListRequestableNames ListRotations ListSignInSessions
            PlanAccessGrants PlanRotation PutAccessGrant RenewConsoleSession RetryRotation SearchParameters
            SearchSecrets TestRotation WatchSecrets
            """,
            "secretsmanager": """
            BatchGetSecretValue CancelRotateSecret CreateSecret DeleteResourcePolicy DeleteSecret DescribeSecret
            GetRandomPassword GetResourcePolicy GetSecretValue ListResourcePolicies ListSecretVersionIds ListSecrets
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
