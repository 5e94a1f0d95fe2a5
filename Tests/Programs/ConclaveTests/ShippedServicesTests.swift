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
    func
        `only operations on sessions, requests, bindings and policy grants, and those that filter authorize themselves`()
    {
        let deciding = operations { $0.isSelfAuthorizing && !($0 is any ReadOperation.Type) }
        #expect(
            deciding == [
                "conclave:ApproveAccessRequest", "conclave:BindLogin", "conclave:CompareSecretAccess",
                "conclave:ConfirmRevocation",
                "conclave:CreateAccessRequest",
                "conclave:DenyAccessRequest",
                "conclave:DescribeFunctionRole", "conclave:DescribeGrantPolicy", "conclave:DescribeOwnAccess",
                "conclave:EditPolicyGrant",
                "conclave:EndAccessRequest", "conclave:EndConsoleSession",
                "conclave:ListAccessRequests",
                "conclave:ListMissingRights", "conclave:ListRequestableAccess", "conclave:ListRequestableNames",
                "conclave:PlanRotation", "conclave:RenewConsoleSession", "conclave:SearchParameters",
                "conclave:SearchSecrets", "conclave:WatchSecrets", "secretsmanager:HoldSecrets", "ssm:GetParameters",
                "sts:AssumeRole",
                "sts:AssumeRoleWithWebIdentity",
                "sts:GetConsoleSession", "sts:GetFederationToken", "sts:GetSessionToken",
            ])
        #expect(operations { !$0.isSelfAuthorizing }.contains("kms:Decrypt"))
    }

    @Test func `only signatures and MACs need current data among the reads of KMS`() {
        let signing = ["kms:GenerateMac", "kms:Sign"]
        #expect(operations { $0.isReadOnly != $0.allowsStaleRead }.sorted() == signing + ["secretsmanager:HoldSecrets"])
        #expect(operations { !$0.worksOnOutdatedData }.filter { $0.hasPrefix("kms:") }.sorted() == signing)
    }

    private func writes(answeredEarly: Bool) -> Set<String> {
        Set(
            Conclave.services.flatMap { service in
                service.operations.filter {
                    service.answersEarly($0) == answeredEarly
                        && (answeredEarly || !$0.isReadOnly && !$0.isAuditedAsRead)
                }.map { "\(service.name):\($0.name)" }
            })
    }

    @Test func `only writes that may return a value or credential wait for the trail's sync`() {
        // Three of Lambda's return the function's environment variables.
        #expect(
            writes(answeredEarly: false).sorted() == [
                "conclave:ReceiveInvocations", "conclave:RenewConsoleSession", "iam:CreateAccessKey",
                "lambda:CreateFunction", "lambda:Invoke", "lambda:UpdateFunctionCode",
                "lambda:UpdateFunctionConfiguration", "sts:AssumeRole", "sts:AssumeRoleWithWebIdentity",
            ])
    }

    @Test func `only writes that return no value or credential are answered before the trail's sync`() {
        // The reads among these propose nothing, so they always wait.
        let namesByService = [
            "conclave": """
            AbandonRotation ApplyAccessGrant ApproveAccessRequest BindLogin CompleteInvocation CreateAccessRequest
            DeleteAccessGrant DenyAccessRequest DescribeOwnAccess EditPolicyGrant EndAccessRequest EndConsoleSession
            EndSignInSessions ListAccessRequests ListRequestableAccess PutAccessGrant RetryRotation TestRotation
            """,
            "iam": """
            AddClientIDToOpenIDConnectProvider AddRoleToInstanceProfile AddUserToGroup AttachGroupPolicy
            AttachRolePolicy AttachUserPolicy CreateAccountAlias CreateGroup CreateInstanceProfile
            CreateOpenIDConnectProvider CreatePolicy CreatePolicyVersion CreateRole CreateUser DeleteAccessKey
            DeleteAccountAlias DeleteGroup DeleteGroupPolicy DeleteInstanceProfile DeleteOpenIDConnectProvider
            DeletePolicy DeletePolicyVersion DeleteRole DeleteRolePermissionsBoundary DeleteRolePolicy DeleteUser
            DeleteUserPermissionsBoundary DeleteUserPolicy DetachGroupPolicy DetachRolePolicy DetachUserPolicy
            PutGroupPolicy PutRolePermissionsBoundary PutRolePolicy PutUserPermissionsBoundary PutUserPolicy
            RemoveClientIDFromOpenIDConnectProvider RemoveRoleFromInstanceProfile RemoveUserFromGroup
            SetDefaultPolicyVersion TagInstanceProfile TagOpenIDConnectProvider TagPolicy TagRole TagUser
            UntagInstanceProfile UntagOpenIDConnectProvider UntagPolicy UntagRole UntagUser UpdateAccessKey
            UpdateAssumeRolePolicy UpdateGroup UpdateOpenIDConnectProviderThumbprint UpdateRole UpdateRoleDescription
            UpdateUser
            """,
            "kms": """
            CancelKeyDeletion CreateAlias CreateGrant CreateKey DeleteAlias DisableKey DisableKeyRotation EnableKey
            EnableKeyRotation PutKeyPolicy RetireGrant RevokeGrant RotateKeyOnDemand ScheduleKeyDeletion TagResource
            UntagResource UpdateAlias UpdateKeyDescription
            """,
            "lambda": "AddPermission DeleteFunction RemovePermission TagResource UntagResource",
            "secretsmanager": """
            AssociateCrossAccountReplica CancelRotateSecret CreateSecret DeleteResourcePolicy DeleteSecret
            DisassociateCrossAccountReplica GetRandomPassword PutResourcePolicy PutSecretValue
            RemoveRegionsFromReplication ReplicateSecretToRegions RestoreSecret RotateSecret StopReplicationToReplica
            TagResource UntagResource UpdateSecret UpdateSecretVersionStage ValidateResourcePolicy
            """,
            "ssm": """
            AddTagsToResource DeleteParameter DeleteParameters LabelParameterVersion PutParameter
            RemoveTagsFromResource UnlabelParameterVersion
            """,
        ]
        let expected = namesByService.flatMap { service, names in
            names.split(whereSeparator: \.isWhitespace).map { "\(service):\($0)" }
        }
        #expect(writes(answeredEarly: true).symmetricDifference(expected) == [])
    }

    @Test func `only the listed reads authorize within their read snapshot`() {
        #expect(
            operations { $0 is any ReadOperation.Type } == [
                "secretsmanager:GetSecretValue", "ssm:GetParameter", "ssm:GetParameterHistory",
                "ssm:GetParametersByPath", "ssm:ListTagsForResource",
            ])
    }

    @Test func `only the listed admin queries are exposed, and only five work without a quorum`() {
        let adminQueries = Conclave.services.filter { $0.requiredComponents.contains { $0 == AdminQueryContext.self } }
            .flatMap(
                \.operations)
        #expect(
            adminQueries.map { $0.name }.sorted() == [
                "CheckStandby", "ConfirmRevocation",
                "DescribeBackups", "DescribePerson", "DescribeSignIn", "EndSignInSessions", "ExplainAccess",
                "GetAuditCost",
                "GetClusterStatus", "GetSecretUsage", "GetStatus",
                "ListExposedValues", "ListRegions",
                "ListSeals", "ListSecretAccess", "ListSignInSessions", "ListSnapshots", "SearchAuditRecords",
                "VerifyAuditTrail",
            ])
        #expect(
            adminQueries.filter { $0.isReadOnly }.map { $0.name }.sorted() == [
                "ConfirmRevocation", "DescribeBackups", "GetClusterStatus", "GetStatus", "ListSeals",
            ])
    }

    @Test func `only the listed writes escape the limits on large responses`() {
        #expect(
            operations { $0.cost != .light && !$0.isRead } == [
                "conclave:CreateAccessRequest", "conclave:EndSignInSessions", "conclave:PutAccessGrant",
                "kms:CreateKey", "lambda:CreateFunction", "lambda:UpdateFunctionCode", "ssm:PutParameter",
            ])
        #expect(
            operations { $0.cost != .light && $0.isRead && !$0.pausesPipeline } == [
                "conclave:WatchSecrets", "secretsmanager:HoldSecrets",
            ])
    }

    @Test func `only one operation needs no signature`() {
        #expect(operations { $0.isUnsigned } == ["sts:AssumeRoleWithWebIdentity"])
    }
}
