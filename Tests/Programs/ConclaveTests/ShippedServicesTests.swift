import Testing

@testable import API
@testable import Operator
@testable import conclave

/// Every operation that bypasses the authorizer or the signature check must be listed here.
struct ShippedServicesTests {
    private func operations(where isWanted: (any API.Operation.Type) -> Bool) -> [String] {
        Conclave.services.flatMap { service in service.operations.filter(isWanted).map { "\(service.name):\($0.name)" }
        }.sorted()
    }

    @Test
    func `only operations on sessions and access requests, and those that filter their results authorize themselves`() {
        let deciding = operations { $0.isSelfAuthorizing && !($0 is any ReadOperation.Type) }
        #expect(
            deciding == [
                "conclave:ApproveAccessRequest", "conclave:CreateAccessRequest", "conclave:DenyAccessRequest",
                "conclave:DescribeOwnAccess", "conclave:EndAccessRequest", "conclave:EndConsoleSession",
                "conclave:ListAccessRequests",
                "conclave:ListMissingRights", "conclave:ListRequestableAccess", "conclave:ListRequestableNames",
                "conclave:RenewConsoleSession", "conclave:SearchParameters",
                "conclave:SearchSecrets", "conclave:WatchSecrets", "ssm:GetParameters", "sts:AssumeRole",
                "sts:AssumeRoleWithWebIdentity",
                "sts:GetConsoleSession", "sts:GetFederationToken", "sts:GetSessionToken",
            ])
        #expect(operations { !$0.isSelfAuthorizing }.contains("kms:Decrypt"))
    }

    @Test func `only writes that return no value or credential are answered before the trail's sync`() {
        // GetRandomPassword and ValidateResourcePolicy propose nothing, so they always wait.
        let writes = Conclave.services.filter(\.answersWritesEarly).flatMap(\.operations).filter { !$0.isReadOnly }
        #expect(
            writes.map { $0.name }.sorted() == [
                "AddTagsToResource", "AssociateCrossAccountReplica",
                "CancelRotateSecret", "CreateSecret", "DeleteParameter", "DeleteParameters",
                "DeleteResourcePolicy", "DeleteSecret", "DisassociateCrossAccountReplica", "GetRandomPassword",
                "LabelParameterVersion", "PutParameter", "PutResourcePolicy",
                "PutSecretValue", "RemoveRegionsFromReplication", "RemoveTagsFromResource", "ReplicateSecretToRegions",
                "RestoreSecret", "RotateSecret", "StopReplicationToReplica", "TagResource", "UnlabelParameterVersion",
                "UntagResource", "UpdateSecret", "UpdateSecretVersionStage", "ValidateResourcePolicy",
            ])
    }

    @Test func `only the listed reads authorize within their read snapshot`() {
        #expect(
            operations { $0 is any ReadOperation.Type } == [
                "secretsmanager:GetSecretValue", "ssm:GetParameter", "ssm:GetParameterHistory",
                "ssm:GetParametersByPath", "ssm:ListTagsForResource",
            ])
    }

    @Test func `only the listed admin queries are exposed, and only four work without a quorum`() {
        let adminQueries = Conclave.services.filter { $0.requiredComponents.contains { $0 == AdminQueryContext.self } }
            .flatMap(
                \.operations)
        #expect(
            adminQueries.map { $0.name }.sorted() == [
                "CheckStandby",
                "DescribeBackups", "DescribePerson", "DescribeSignIn", "ExplainAccess", "GetAuditCost",
                "GetClusterStatus", "GetSecretUsage", "GetStatus",
                "ListExposedValues", "ListRegions",
                "ListSeals", "ListSecretAccess", "ListSignInSessions", "ListSnapshots", "SearchAuditRecords",
                "VerifyAuditTrail",
            ])
        #expect(
            adminQueries.filter { $0.isReadOnly }.map { $0.name }.sorted() == [
                "DescribeBackups", "GetClusterStatus", "GetStatus", "ListSeals",
            ])
    }

    @Test func `only the listed writes escape the limits on large responses`() {
        #expect(
            operations { $0.cost != .light && !$0.isRead } == [
                "conclave:CreateAccessRequest", "conclave:EndSignInSessions", "conclave:PutAccessGrant",
                "lambda:CreateFunction", "lambda:UpdateFunctionCode", "ssm:PutParameter",
            ])
        #expect(operations { $0.cost != .light && $0.isRead && !$0.pausesPipeline } == ["conclave:WatchSecrets"])
    }

    @Test func `only one operation needs no signature`() {
        #expect(operations { $0.isUnsigned } == ["sts:AssumeRoleWithWebIdentity"])
    }
}
