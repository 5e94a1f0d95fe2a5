/// More built-in managed policies. Their IDs are Conclave's own, and must never change because stored rows refer to them.
extension AWSPolicies {
    static let additionalPolicies = trimmedPolicies + compatibilityPolicies + [auditor]

    /// What an auditor may do. Each action is listed explicitly, so that no operation added later is covered.
    static let auditorActions = [
        "cloudtrail:LookupEvents", "conclave:DescribeCluster", "conclave:ExplainAccess", "conclave:GetAuditCost",
        "conclave:GetClusterStatus", "conclave:GetSecretUsage", "conclave:GetStatus", "conclave:ListRegions",
        "conclave:ListSecretAccess", "conclave:ListSnapshots", "conclave:SearchAuditRecords",
        "conclave:VerifyAuditTrail", "conclave:CheckStandby", "conclave:DescribeBackups", "conclave:ListSeals",
        "conclave:DescribeSignIn", "conclave:ListSignInSessions", "conclave:ListAccessGrants",
        "conclave:ListAccessRequests", "secretsmanager:DescribeSecret", "secretsmanager:GetResourcePolicy",
        "secretsmanager:ListSecrets", "secretsmanager:ListSecretVersionIds", "ssm:DescribeParameters",
        "ssm:ListTagsForResource",
    ]

    /// A Conclave-specific policy.
    private static let auditor = policy(
        "ConclaveAuditor", id: "ANPACONCLAVEAUDITOR22", at: 1_798_243_200, version: 1,
        "Searches the audit trail, and looks at the cluster and at who may do what. Reads no secret values, and changes nothing.",
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":[""#
            + auditorActions.joined(separator: #"",""#) + #""],"Resource":"*"}]}"#)

    /// Policies trimmed to the actions of the services that Conclave implements; AWS's full ReadOnlyAccess has 85,000
    /// characters.
    private static let trimmedPolicies: [PolicyRecord] = [
        policy(
            "ReadOnlyAccess", id: "ANPAEBQRJMRUNJOVKCUK2", at: 1_423_247_988, version: 182,
            "Reads settings and metadata, but no secret values.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["cloudtrail:Describe*","cloudtrail:Get*","cloudtrail:List*",
            "cloudtrail:LookupEvents","iam:Generate*","iam:Get*","iam:List*","iam:Simulate*","kms:Describe*","kms:Get*","kms:List*","lambda:Get*",
            "lambda:List*","secretsmanager:Describe*","secretsmanager:GetResourcePolicy","secretsmanager:List*","ssm:Describe*","ssm:Get*",
            "ssm:List*","sts:GetAccessKeyInfo","sts:GetCallerIdentity","sts:GetSessionToken"],"Resource":"*"}]}
            """#),
        policy(
            "ViewOnlyAccess", path: "/job-function/", id: "ANPACTUSU32PAVB7OGTC7", at: 1_478_798_415, version: 45,
            "Lists users, roles, keys and functions.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["cloudtrail:DescribeTrails","cloudtrail:ListTrails",
            "cloudtrail:LookupEvents","iam:GetAccountSummary","iam:GetLoginProfile","iam:List*","kms:ListKeys","kms:ListResourceTags",
            "lambda:List*","ssm:ListAssociations","ssm:ListDocuments"],"Resource":"*"}]}
            """#),
        policy(
            "SecurityAudit", id: "ANPAXIJTH3YRWWJF75V54", at: 1_423_248_061, version: 86,
            "Reads policies, settings and the audit trail, but no secret values.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["cloudtrail:DescribeTrails","cloudtrail:GetEventSelectors",
            "cloudtrail:GetInsightSelectors","cloudtrail:GetTrail","cloudtrail:GetTrailStatus","cloudtrail:ListTags","cloudtrail:ListTrails",
            "cloudtrail:LookupEvents","iam:GenerateCredentialReport","iam:GenerateServiceLastAccessedDetails","iam:Get*","iam:List*",
            "iam:SimulateCustomPolicy","iam:SimulatePrincipalPolicy","kms:Describe*","kms:Get*","kms:List*","lambda:GetAccountSettings",
            "lambda:GetFunctionCodeSigningConfig","lambda:GetFunctionConcurrency","lambda:GetFunctionConfiguration",
            "lambda:GetFunctionEventInvokeConfig","lambda:GetLayerVersionPolicy","lambda:GetPolicy","lambda:GetRuntimeManagementConfig",
            "lambda:List*","secretsmanager:DescribeSecret","secretsmanager:GetResourcePolicy","secretsmanager:ListSecrets",
            "secretsmanager:ListSecretVersionIds","ssm:Describe*","ssm:GetAutomationExecution","ssm:GetServiceSetting","ssm:ListAssociations",
            "ssm:ListAssociationVersions","ssm:ListCommands","ssm:ListComplianceItems","ssm:ListComplianceSummaries",
            "ssm:ListDocumentMetadataHistory","ssm:ListDocuments","ssm:ListDocumentVersions","ssm:ListInventoryEntries","ssm:ListOpsMetadata",
            "ssm:ListResourceComplianceSummaries","ssm:ListResourceDataSync","ssm:ListTagsForResource","sts:GetAccessKeyInfo"],"Resource":"*"}]}
            """#),
        policy(
            "AWSSecretsManagerClientReadOnlyAccess", id: "ANPAVM55A3HPH25YJBH6C", at: 1_762_373_048, version: 3,
            "Reads and describes all secrets.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["secretsmanager:GetSecretValue","secretsmanager:DescribeSecret"],
            "Resource":"arn:aws:secretsmanager:*:*:secret:*"},{"Effect":"Allow","Action":["kms:Decrypt"],"Resource":"arn:aws:kms:*:*:key/*",
            "Condition":{"StringLike":{"kms:EncryptionContext:SecretARN":"arn:aws:secretsmanager:*:*:secret:*",
            "kms:ViaService":"secretsmanager.*.amazonaws.com"}}}]}
            """#),
        policy(
            "AWSKeyManagementServicePowerUser", id: "ANPALLBUVYHHPWNNEQ23A", at: 1_423_248_040, version: 2,
            "Creates, tags and lists KMS keys and aliases.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["kms:CreateAlias","kms:CreateKey","kms:DeleteAlias","kms:Describe*",
            "kms:GenerateRandom","kms:Get*","kms:List*","kms:TagResource","kms:UntagResource","iam:ListGroups","iam:ListRoles","iam:ListUsers"],
            "Resource":"*"}]}
            """#),
        policy(
            "AWSLambda_FullAccess", id: "ANPAW4V7L33VVEHJ6TDLZ", at: 1_605_647_648, version: 7,
            "Manages functions, and passes any role to them.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["kms:DescribeKey","kms:ListAliases","iam:GetPolicy",
            "iam:GetPolicyVersion","iam:GetRole","iam:GetRolePolicy","iam:ListAttachedRolePolicies","iam:ListRolePolicies","iam:ListRoles",
            "lambda:*"],"Resource":"*"},{"Effect":"Allow","Action":["iam:PassRole"],"Resource":"*",
            "Condition":{"StringEquals":{"iam:PassedToService":"lambda.amazonaws.com"}}},{"Effect":"Allow","Action":["iam:CreateServiceLinkedRole"],
            "Resource":"arn:aws:iam::*:role/aws-service-role/lambda.amazonaws.com/AWSServiceRoleForLambda",
            "Condition":{"StringEquals":{"iam:AWSServiceName":"lambda.amazonaws.com"}}}]}
            """#),
        policy(
            "AWSLambda_ReadOnlyAccess", id: "ANPALVQL5A3ZR7XPFFGUE", at: 1_605_647_432, version: 5,
            "Reads functions and the roles that they use.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["kms:ListAliases","iam:GetPolicy","iam:GetPolicyVersion","iam:GetRole",
            "iam:GetRolePolicy","iam:ListAttachedRolePolicies","iam:ListRolePolicies","iam:ListRoles","lambda:Get*","lambda:List*"],
            "Resource":"*"}]}
            """#),
        policy(
            "AWSLambdaRole", path: "/service-role/", id: "ANPAGEW6VVARPS3BW6HCP", at: 1_423_248_088, version: 1,
            "Invokes any function.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["lambda:InvokeFunction"],"Resource":"*"}]}
            """#),
        policy(
            "AmazonSSMReadOnlyAccess", id: "ANPAZGJFUPM5NUCF2N4ES", at: 1_432_921_459, version: 1, "Reads parameters.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["ssm:Describe*","ssm:Get*","ssm:List*"],"Resource":"*"}]}
            """#),
        policy(
            "AmazonSSMFullAccess", id: "ANPAPHIHEE6USNZZHX3DO", at: 1_432_921_187, version: 4,
            "Gives full access to Systems Manager.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["ssm:*"],"Resource":"*"},{"Effect":"Allow",
            "Action":["iam:CreateServiceLinkedRole"],
            "Resource":"arn:aws:iam::*:role/aws-service-role/ssm.amazonaws.com/AWSServiceRoleForAmazonSSM*",
            "Condition":{"StringLike":{"iam:AWSServiceName":"ssm.amazonaws.com"}}},{"Effect":"Allow","Action":["iam:DeleteServiceLinkedRole",
            "iam:GetServiceLinkedRoleDeletionStatus"],
            "Resource":"arn:aws:iam::*:role/aws-service-role/ssm.amazonaws.com/AWSServiceRoleForAmazonSSM*"}]}
            """#),
        policy(
            "AmazonSSMManagedInstanceCore", id: "ANPAEW4OYHTVZVZA2PZZJ", at: 1_552_670_532, version: 2,
            "Lets a managed instance read parameters.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["ssm:DescribeAssociation","ssm:GetDeployablePatchSnapshotForInstance",
            "ssm:GetDocument","ssm:DescribeDocument","ssm:GetManifest","ssm:GetParameter","ssm:GetParameters","ssm:ListAssociations",
            "ssm:ListInstanceAssociations","ssm:PutInventory","ssm:PutComplianceItems","ssm:PutConfigurePackageResult",
            "ssm:UpdateAssociationStatus","ssm:UpdateInstanceAssociationStatus","ssm:UpdateInstanceInformation"],"Resource":"*"}]}
            """#),
        policy(
            "AWSCloudTrail_ReadOnlyAccess", id: "ANPA4EVT3LKYYM4JD2AJZ", at: 1_655_227_145, version: 1,
            "Reads the audit trail.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["cloudtrail:Get*","cloudtrail:Describe*","cloudtrail:List*",
            "cloudtrail:LookupEvents"],"Resource":"*"}]}
            """#),
        policy(
            "AWSDenyAll", id: "ANPASOWV7IX53SXXXLDAL", at: 1_556_750_174, version: 2, "Denies everything.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":["*"],"Resource":"*"}]}
            """#),
    ]

    /// These policies grant nothing here, but are often attached to the roles of functions and of programs that read
    /// secrets.
    private static let compatibilityPolicies: [PolicyRecord] = [
        policy(
            "AWSLambdaVPCAccessExecutionRole", path: "/service-role/", id: "ANPAZGCLWDEMBV7KAGXIO", at: 1_455_232_526,
            version: 3,
            "Lets a function in a VPC manage network interfaces and write logs.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["logs:CreateLogGroup","logs:CreateLogStream","logs:PutLogEvents",
            "ec2:CreateNetworkInterface","ec2:DescribeNetworkInterfaces","ec2:DescribeSubnets","ec2:DeleteNetworkInterface",
            "ec2:AssignPrivateIpAddresses","ec2:UnassignPrivateIpAddresses"],"Resource":"*"}]}
            """#),
        policy(
            "AWSLambdaENIManagementAccess", path: "/service-role/", id: "ANPALRBUENG3JP5FHKVB7", at: 1_480_984_647,
            version: 2,
            "Lets a function in a VPC manage network interfaces.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["ec2:CreateNetworkInterface","ec2:DescribeNetworkInterfaces",
            "ec2:DeleteNetworkInterface","ec2:AssignPrivateIpAddresses","ec2:UnassignPrivateIpAddresses"],"Resource":"*"}]}
            """#),
        policy(
            "AWSLambdaExecute", id: "ANPA4D35DSFCAXYIR54OW", at: 1_423_248_046, version: 1,
            "Lets a function write logs, and read and write S3 objects.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["logs:*"],"Resource":"arn:aws:logs:*:*:*"},{"Effect":"Allow",
            "Action":["s3:GetObject","s3:PutObject"],"Resource":"arn:aws:s3:::*"}]}
            """#),
        policy(
            "AWSXRayDaemonWriteAccess", id: "ANPAWDG4A54J4KGUTPTW7", at: 1_535_497_233, version: 2,
            "Writes traces to X-Ray.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["xray:PutTraceSegments","xray:PutTelemetryRecords",
            "xray:GetSamplingRules","xray:GetSamplingTargets","xray:GetSamplingStatisticSummaries"],"Resource":"*"}]}
            """#),
        policy(
            "AWSXrayWriteOnlyAccess", id: "ANPAVKPUECO4X3ZSNENH2", at: 1_480_616_393, version: 2,
            "Writes traces to X-Ray.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["xray:PutTraceSegments","xray:PutTelemetryRecords",
            "xray:GetSamplingRules","xray:GetSamplingTargets","xray:GetSamplingStatisticSummaries"],"Resource":"*"}]}
            """#),
        policy(
            "CloudWatchLambdaInsightsExecutionRolePolicy", id: "ANPAVXV7OU6TFJCJ4T66J", at: 1_602_098_826, version: 1,
            "Lets a function write Lambda Insights metrics.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["logs:CreateLogGroup"],"Resource":"*"},{"Effect":"Allow",
            "Action":["logs:CreateLogStream","logs:PutLogEvents"],"Resource":"arn:aws:logs:*:*:log-group:/aws/lambda-insights:*"}]}
            """#),
        policy(
            "AmazonECSTaskExecutionRolePolicy", path: "/service-role/", id: "ANPAZPE3WVQW6NHOK26I7", at: 1_510_858_102,
            version: 1,
            "Lets an ECS task pull images and write logs.",
            #"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["ecr:GetAuthorizationToken","ecr:BatchCheckLayerAvailability",
            "ecr:GetDownloadUrlForLayer","ecr:BatchGetImage","logs:CreateLogStream","logs:PutLogEvents"],"Resource":"*"}]}
            """#),
    ]
}
