import Foundation
import Testing

@testable import API

@testable import APISupport
@testable import IAM
@testable import SecretsManagerSupport

/// Tests IAM as clients see it: form requests and XML responses.
@Suite("IAM", .timeLimit(.minutes(5)))
struct IAMTests {
    private static let account = TestService.account
    private static let start = "2026-01-02T03:04:05Z"
    static let allow =
        #"{"Version": "2012-10-17","Statement": [{"Effect":"Allow","Action":"s3:*","Resource":"*","Sid":""}]}"#

    @Test func `the CreateUser response matches AWS`() async throws {
        let service = try TestService()
        let answer = try await service.iam(
            "CreateUser", ["UserName": "bob", "Tags.member.1.Key": "a b", "Tags.member.1.Value": "x+y"])
        #expect(answer.contentType == "text/xml")
        let id = try #require(answer.element("UserId"))
        #expect(id.hasPrefix("AIDA") && id.count == 21)
        #expect(
            answer.body.hasPrefix(
                "<CreateUserResponse xmlns=\"https://iam.amazonaws.com/doc/2010-05-08/\"><CreateUserResult><User><Path>/</Path>"
                    + "<UserName>bob</UserName><UserId>\(id)</UserId><Arn>arn:aws:iam::\(Self.account):user/bob</Arn><CreateDate>\(Self.start)</CreateDate>"
                    + "<Tags><member><Key>a b</Key><Value>x+y</Value></member></Tags></User></CreateUserResult><ResponseMetadata><RequestId>"
            ))
        // Lists leave the tags out.
        let list = try await service.iam("ListUsers")
        #expect(!list.body.contains("Tags") && list.element("IsTruncated") == "false")
    }

    @Test func `operations without an output shape return only the request ID`() async throws {
        let service = try TestService()
        try await service.iam("CreateRole", ["RoleName": "app", "AssumeRolePolicyDocument": Document.trustInEC2])
        #expect(
            try await service.iam("UpdateRole", ["RoleName": "app"]).body.contains(
                "<UpdateRoleResult></UpdateRoleResult>"))
        #expect(
            try await service.iam("DeleteRole", ["RoleName": "app"]).body.contains(
                "08/\"><ResponseMetadata><RequestId>"))
    }

    @Test func `policy documents round-trip byte for byte, URL-encoded once`() async throws {
        let service = try TestService()
        try await service.iam("CreateRole", ["RoleName": "app", "AssumeRolePolicyDocument": Document.trustInEC2])
        try await service.iam(
            "PutRolePolicy", ["RoleName": "APP", "PolicyName": "in+line", "PolicyDocument": Self.allow])
        let answer = try await service.iam("GetRolePolicy", ["RoleName": "app", "PolicyName": "in+line"])
        let document = try #require(answer.element("PolicyDocument"))
        #expect(document.hasPrefix("%7B%22Version%22%3A%20%222012-10-17%22%2C"))
        #expect(document.removingPercentEncoding == Self.allow)
        #expect(
            try await service.iam("GetRole", ["RoleName": "app"]).element("AssumeRolePolicyDocument")?
                .removingPercentEncoding == Document.trustInEC2)
    }

    @Test func `a secret access key is returned only at creation`() async throws {
        let service = try TestService()
        try await service.iam("CreateUser", ["UserName": "bob"])
        let key = try await service.iam("CreateAccessKey", ["UserName": "bob"])
        let id = try #require(key.element("AccessKeyId"))
        #expect(id.hasPrefix("AKIA") && id.count == 20)
        #expect(key.element("SecretAccessKey")?.count == 40)
        let list = try await service.iam("ListAccessKeys", ["UserName": "bob"])
        #expect(
            list.element("AccessKeyId") == id && list.element("Status") == "Active"
                && list.element("SecretAccessKey") == nil)
        #expect(try await service.iam("GetAccessKeyLastUsed", ["AccessKeyId": id]).element("ServiceName") == "N/A")
    }

    @Test func `lists are paginated`() async throws {
        let service = try TestService()
        for name in ["a", "b", "c"] { try await service.iam("CreateGroup", ["GroupName": name]) }
        let first = try await service.iam("ListGroups", ["MaxItems": "2"])
        #expect(first.element("IsTruncated") == "true")
        let second = try await service.iam("ListGroups", ["Marker": try #require(first.element("Marker"))])
        #expect(second.element("GroupName") == "c" && second.element("Marker") == nil)
    }

    @Test func `empty lists are included in responses`() async throws {
        let service = try TestService()
        try await service.iam("CreateUser", ["UserName": "bob", "Tags": ""])
        for (operation, list) in [
            ("ListGroupsForUser", "Groups"), ("ListUserPolicies", "PolicyNames"),
            ("ListAttachedUserPolicies", "AttachedPolicies"),
            ("ListAccessKeys", "AccessKeyMetadata"), ("ListUserTags", "Tags"), ("ListSSHPublicKeys", "SSHPublicKeys"),
            ("ListMFADevices", "MFADevices"),
            ("ListSigningCertificates", "Certificates"),
            ("ListServiceSpecificCredentials", "ServiceSpecificCredentials"),
        ] {
            let answer = try await service.iam(operation, ["UserName": "bob"])
            #expect(
                answer.body.contains("<\(list)></\(list)><IsTruncated>false</IsTruncated></\(operation)Result>"),
                "\(answer.body)")
        }
    }

    @Test func `error codes, statuses and messages match AWS`() async throws {
        let service = try TestService()
        try await service.iam("CreateUser", ["UserName": "bob"])
        for (operation, members, status, code, message) in [
            ("CreateUser", ["UserName": "Bob"], 409, "EntityAlreadyExists", "User with name Bob already exists."),
            ("GetUser", ["UserName": "eve"], 404, "NoSuchEntity", "The user with name eve cannot be found."),
            ("GetUser", [:], 400, "ValidationError", "Must specify userName when calling with non-User credentials"),
            (
                "DeleteLoginProfile", ["UserName": "BOB"], 404, "NoSuchEntity",
                "Login Profile for User bob cannot be found."
            ),
            (
                "CreateRole", ["RoleName": "x", "AssumeRolePolicyDocument": "x"], 400, "MalformedPolicyDocument",
                "This policy contains invalid Json"
            ),
            (
                "GetAccessKeyLastUsed", ["AccessKeyId": "AKIAIOSFODNN7EXAMPLE"], 403, "AccessDenied",
                "User: arn:aws:iam::\(Self.account):root is not authorized to perform iam:GetAccessKeyLastUsed on resource: access key "
                    + "AKIAIOSFODNN7EXAMPLE"
            ),
            ("ListUsers", ["Marker": "made-up"], 400, "ValidationError", "Invalid Marker."),
        ] as [(String, [String: String], Int, String, String)] {
            let answer = try await service.iam(operation, members, status: status)
            #expect(answer.element("Code") == code && answer.element("Message") == message, "\(answer.body)")
        }
    }

    /// The expected operations are those of iam-api.md section 2.
    @Test func `each operation that clients need is registered once`() {
        let needed = """
            CreateUser GetUser UpdateUser DeleteUser ListUsers TagUser UntagUser ListUserTags
            CreateAccessKey ListAccessKeys UpdateAccessKey DeleteAccessKey GetAccessKeyLastUsed
            CreateGroup GetGroup UpdateGroup DeleteGroup ListGroups AddUserToGroup RemoveUserFromGroup ListGroupsForUser
            CreateRole GetRole DeleteRole ListRoles UpdateRole UpdateRoleDescription UpdateAssumeRolePolicy TagRole UntagRole ListRoleTags
            PutUserPolicy GetUserPolicy DeleteUserPolicy ListUserPolicies PutGroupPolicy GetGroupPolicy DeleteGroupPolicy ListGroupPolicies
            PutRolePolicy GetRolePolicy DeleteRolePolicy ListRolePolicies
            CreatePolicy GetPolicy DeletePolicy ListPolicies CreatePolicyVersion GetPolicyVersion ListPolicyVersions DeletePolicyVersion
            SetDefaultPolicyVersion TagPolicy UntagPolicy ListPolicyTags ListEntitiesForPolicy
            AttachUserPolicy DetachUserPolicy ListAttachedUserPolicies AttachGroupPolicy DetachGroupPolicy ListAttachedGroupPolicies
            AttachRolePolicy DetachRolePolicy ListAttachedRolePolicies
            PutUserPermissionsBoundary DeleteUserPermissionsBoundary PutRolePermissionsBoundary DeleteRolePermissionsBoundary
            CreateOpenIDConnectProvider GetOpenIDConnectProvider DeleteOpenIDConnectProvider ListOpenIDConnectProviders
            UpdateOpenIDConnectProviderThumbprint AddClientIDToOpenIDConnectProvider RemoveClientIDFromOpenIDConnectProvider
            TagOpenIDConnectProvider UntagOpenIDConnectProvider ListOpenIDConnectProviderTags
            ListSSHPublicKeys ListVirtualMFADevices ListMFADevices ListSigningCertificates ListServiceSpecificCredentials GetLoginProfile DeleteLoginProfile
            CreateAccountAlias DeleteAccountAlias ListAccountAliases GetAccountSummary GetAccountAuthorizationDetails
            CreateInstanceProfile GetInstanceProfile DeleteInstanceProfile ListInstanceProfiles ListInstanceProfilesForRole
            AddRoleToInstanceProfile RemoveRoleFromInstanceProfile TagInstanceProfile UntagInstanceProfile ListInstanceProfileTags
            SimulatePrincipalPolicy SimulateCustomPolicy
            """
        #expect(
            Service.iam.operations.map { $0.name }.sorted()
                == needed.split(whereSeparator: \.isWhitespace).map { String($0) }.sorted())
    }
}

/// Validation errors use AWS's wording (iam-api.md 3.4).
@Suite("IAM's validation", .timeLimit(.minutes(5)))
struct IAMValidationTests {
    private static let singleErrorPrefix = "1 validation error detected: "

    @Test(arguments: [
        (
            "CreateUser", ["UserName": String(repeating: "x", count: 65)],
            singleErrorPrefix
                + "Value at 'userName' failed to satisfy constraint: Member must have length less than or equal to 64"
        ),
        (
            "GetUser", ["UserName": "a/b"],
            "The specified value for userName is invalid. It must contain only alphanumeric characters and/or the following: +=,.@_-"
        ),
        (
            "CreateUser", ["UserName": "a", "Path": "x"],
            "The specified value for path is invalid. It must begin and end with / and contain only alphanumeric characters and/or / characters."
        ),
        (
            "ListRoles", ["PathPrefix": "badpath"],
            "The specified value for pathPrefix is invalid. It must begin with the / character and contain only alphanumeric characters and/or / "
                + "characters."
        ),
        (
            "CreateAccountAlias", ["AccountAlias": "ab"],
            "The specified value for accountAlias is invalid. It must be a minimum length of 3 characters and maximum length of 63 characters, contain "
                + "only digits, lowercase letters, and hyphens (-), but cannot begin or end with a hyphen."
        ),
        (
            "GetInstanceProfile", ["InstanceProfileName": "a/b"],
            singleErrorPrefix
                + #"Value at 'instanceProfileName' failed to satisfy constraint: Member must satisfy regular expression pattern: [\w+=,.@-]+"#
        ),
        (
            "GetRolePolicy", ["RoleName": "a"],
            singleErrorPrefix + "Value at 'policyName' failed to satisfy constraint: Member must not be null"
        ),
        (
            "UpdateRole", ["RoleName": "a", "MaxSessionDuration": "60"],
            singleErrorPrefix
                + "Value at 'maxSessionDuration' failed to satisfy constraint: Member must have value greater than or equal to 3600"
        ),
        (
            "TagRole", ["RoleName": "a", "Tags.member.1.Key": "a!", "Tags.member.1.Value": ""],
            singleErrorPrefix
                + #"Value at 'tags.1.member.key' failed to satisfy constraint: Member must satisfy regular expression pattern: [\p{L}\p{Z}\p{N}_.:/=+\-@]+"#
        ),
        (
            "UntagRole", ["RoleName": "a", "TagKeys.member.1": "a!"],
            singleErrorPrefix
                + "Value at 'tagKeys' failed to satisfy constraint: Member must satisfy constraint: [Member must have length less than or equal to 128, "
                + "Member must have length greater than or equal to 1, "
                + #"Member must satisfy regular expression pattern: [\p{L}\p{Z}\p{N}_.:/=+\-@]+, Member must not be null]"#
        ),
        (
            "GetPolicyVersion", ["PolicyArn": "arn:aws:iam::123456789012:policy/p", "VersionId": "1"],
            singleErrorPrefix
                + #"Value at 'versionId' failed to satisfy constraint: Member must satisfy regular expression pattern: v[1-9][0-9]*(\.[A-Za-z0-9-]*)?"#
        ),
        (
            "CreateOpenIDConnectProvider",
            [
                "Url": String(repeating: "x", count: 256), "ClientIDList.member.1": String(repeating: "x", count: 256),
                "ThumbprintList.member.1": "a",
            ],
            "3 validation errors detected: Value at 'clientIDList' failed to satisfy constraint: Member must satisfy constraint: [Member must have length "
                + "less than or equal to 255, Member must have length greater than or equal to 1]; Value at 'thumbprintList' failed to satisfy constraint: "
                + "Member must satisfy constraint: [Member must have length less than or equal to 40, Member must have length greater than or equal to 40]; "
                + "Value at 'url' failed to satisfy constraint: Member must have length less than or equal to 255"
        ),
    ])
    func `invalid input gets AWS's validation message`(
        _ operation: String, _ members: [String: String], _ message: String
    ) async throws {
        let answer = try await TestService().iam(operation, members, status: 400)
        #expect(answer.element("Code") == "ValidationError")
        #expect(answer.element("Message") == message)
    }

    @Test func `too many tags cause a validation error`() async throws {
        var members = ["UserName": "a"]
        for number in 1...51 {
            members["Tags.member.\(number).Key"] = "\(number)"
            members["Tags.member.\(number).Value"] = ""
        }
        let answer = try await TestService().iam("CreateUser", members, status: 400)
        #expect(
            answer.element("Message") == Self.singleErrorPrefix
                + "Value at 'tags' failed to satisfy constraint: Member must have length less than or equal to 50")
    }
}

extension TestService {
    /// Calls an IAM operation, and throws unless the response has `status`.
    @discardableResult
    fileprivate func iam(_ operation: String, _ members: [String: String] = [:], status: Int = 200) async throws
        -> TestAnswer
    {
        let answer = try await query(
            Self.form(operation, members.merging(["Version": "2010-05-08"]) { $1 }), service: "iam")
        guard answer.status == status else { throw UnexpectedAnswer(operation: operation, answer: answer) }
        return answer
    }
}
