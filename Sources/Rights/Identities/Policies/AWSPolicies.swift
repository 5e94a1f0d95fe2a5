/// The built-in subset of AWS managed policies, which are commonly attached by ARN. They can be read and attached, but
/// not changed.
///
/// Other AWS policy ARNs are rejected, since accepting one would silently grant nothing.
enum AWSPolicies {
    /// The account field in these policies' ARNs.
    static let account = "aws"

    static let table: Table<PolicyRecord> = {
        var records = Table<PolicyRecord>()
        let basePolicies = [
            administratorAccess, powerUserAccess, secretsManagerReadWrite, iamFullAccess, iamReadOnlyAccess,
            lambdaBasicExecution,
        ]
        for record in basePolicies + additionalPolicies { records.put(record, byteCount: 0) }
        return records
    }()

    private static let administratorAccess = policy(
        "AdministratorAccess", id: "ANPAIWMBCKSKIEE64ZLYK", at: 1_423_247_986, version: 1,
        "Provides full access to AWS services and resources.",
        #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"*","Resource":"*"}]}"#)

    private static let powerUserAccess = policy(
        "PowerUserAccess", id: "ANPAJYRXTHIB4FOVS3ZXS", at: 1_423_247_987, version: 12,
        "Provides full access to AWS services and resources, but does not allow management of Users and groups.",
        #"""
        {"Version":"2012-10-17","Statement":[
        {"Effect":"Allow","NotAction":["iam:*","organizations:*","account:*"],"Resource":"*"},
        {"Effect":"Allow","Action":["account:GetAccountInformation","account:GetGovCloudAccountInformation","account:GetPrimaryEmail",
        "account:ListRegions","iam:CreateServiceLinkedRole","iam:DeleteServiceLinkedRole","iam:ListRoles",
        "organizations:DescribeEffectivePolicy","organizations:DescribeOrganization"],"Resource":"*"}]}
        """#)

    private static let secretsManagerReadWrite = policy(
        "SecretsManagerReadWrite", id: "ANPAI3VG7CI5BIQZQ6G2E", at: 1_522_865_129, version: 6,
        "Provides read/write access to AWS Secrets Manager via the AWS Management Console.",
        #"""
        {"Version":"2012-10-17","Statement":[
        {"Sid":"BasePermissions","Effect":"Allow","Action":["secretsmanager:*","cloudformation:CreateChangeSet",
        "cloudformation:DescribeChangeSet","cloudformation:DescribeStackResource","cloudformation:DescribeStacks",
        "cloudformation:ExecuteChangeSet","docdb-elastic:GetCluster","docdb-elastic:ListClusters","ec2:DescribeSecurityGroups",
        "ec2:DescribeSubnets","ec2:DescribeVpcs","kms:DescribeKey","kms:ListAliases","kms:ListKeys","lambda:ListFunctions",
        "rds:DescribeDBClusters","rds:DescribeDBInstances","redshift:DescribeClusters","redshift-serverless:ListWorkgroups",
        "redshift-serverless:GetNamespace","tag:GetResources"],"Resource":"*"},
        {"Sid":"LambdaPermissions","Effect":"Allow","Action":["lambda:AddPermission","lambda:CreateFunction","lambda:GetFunction",
        "lambda:InvokeFunction","lambda:UpdateFunctionConfiguration"],"Resource":"arn:aws:lambda:*:*:function:SecretsManager*"},
        {"Sid":"SARPermissions","Effect":"Allow","Action":["serverlessrepo:CreateCloudFormationChangeSet","serverlessrepo:GetApplication"],
        "Resource":"arn:aws:serverlessrepo:*:*:applications/SecretsManager*"},
        {"Sid":"S3Permissions","Effect":"Allow","Action":["s3:GetObject"],
        "Resource":["arn:aws:s3:::awsserverlessrepo-changesets*","arn:aws:s3:::secrets-manager-rotation-apps-*/*"]},
        {"Sid":"CloudFormationTagOnCreate","Effect":"Allow","Action":["cloudformation:TagResource","cloudformation:UntagResource"],
        "Resource":"*","Condition":{"StringEquals":{"cloudformation:CreateAction":["CreateChangeSet","ExecuteChangeSet"]}}}]}
        """#)

    private static let iamFullAccess = policy(
        "IAMFullAccess", id: "ANPAI7XKCFMBPM3QQRRVQ", at: 1_423_248_038, version: 2,
        "Provides full access to IAM via the AWS Management Console.",
        #"""
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["iam:*","organizations:DescribeAccount",
        "organizations:DescribeOrganization","organizations:DescribeOrganizationalUnit","organizations:DescribePolicy",
        "organizations:ListChildren","organizations:ListParents","organizations:ListPoliciesForTarget","organizations:ListRoots",
        "organizations:ListPolicies","organizations:ListTargetsForPolicy"],"Resource":"*"}]}
        """#)

    private static let iamReadOnlyAccess = policy(
        "IAMReadOnlyAccess", id: "ANPAJKSO7NDY4T57MWDSQ", at: 1_423_248_039, version: 4,
        "Provides read only access to IAM via the AWS Management Console.",
        #"""
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["iam:GenerateCredentialReport",
        "iam:GenerateServiceLastAccessedDetails","iam:Get*","iam:List*","iam:SimulateCustomPolicy","iam:SimulatePrincipalPolicy"],
        "Resource":"*"}]}
        """#)

    /// This policy grants nothing here, but nearly every function's role has it.
    private static let lambdaBasicExecution = policy(
        "AWSLambdaBasicExecutionRole", path: "/service-role/", id: "ANPAJNCQGXC42545SKXIK", at: 1_428_591_823,
        version: 1,
        "Provides write permissions to CloudWatch Logs.",
        #"""
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":["logs:CreateLogGroup","logs:CreateLogStream","logs:PutLogEvents"],
        "Resource":"*"}]}
        """#)

    static func policy(
        _ name: String, path: String = "/", id: String, at time: Int64, version: Int, _ description: String,
        _ document: String
    ) -> PolicyRecord {
        PolicyRecord(
            name: name, path: path, id: id, createdAt: time, description: description,
            versions: [.init(number: version, createdAt: time, document: PolicyDocument(document))],
            defaultVersion: version, newestVersion: version)
    }
}
