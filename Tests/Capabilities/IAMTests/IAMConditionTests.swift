import Policies
import Testing

@testable import API

@testable import IAM

/// Tests the condition keys that IAM requests expose to policies.
struct IAMConditionTests {
    private static let arn = "arn:aws:iam::123456789012:policy/limit"

    @Test(
        arguments: [
            (CreateUser.self, "UserName=a&PermissionsBoundary=\(arn)", "iam:PermissionsBoundary", [arn]),
            (CreateUser.self, "UserName=a", "iam:PermissionsBoundary", nil),
            (CreateRole.self, "RoleName=a&Tags.member.1.Key=Team&Tags.member.1.Value=x", "aws:RequestTag/team", ["x"]),
            (CreatePolicy.self, "PolicyName=a&Tags.member.1.Key=Team&Tags.member.1.Value=x", "aws:TagKeys", ["Team"]),
            (CreateGroup.self, "GroupName=a", "aws:TagKeys", nil),
            (
                TagEntity<RoleTarget>.self, "RoleName=a&Tags.member.1.Key=Team&Tags.member.1.Value=x",
                "aws:RequestTag/other", nil
            ),
            (
                UntagEntity<RoleTarget>.self, "RoleName=a&TagKeys.member.1=Team&TagKeys.member.2=Stage", "aws:TagKeys",
                ["Team", "Stage"]
            ),
            (AttachPolicy<UserTarget>.self, "UserName=a&PolicyArn=\(arn)", "iam:PolicyARN", [arn]),
            (DetachPolicy<GroupTarget>.self, "GroupName=a&PolicyArn=\(arn)", "iam:PolicyARN", [arn]),
            (
                PutPermissionsBoundary<RoleTarget>.self, "RoleName=a&PermissionsBoundary=\(arn)",
                "iam:PermissionsBoundary", [arn]
            ),
        ] as [(any Operation.Type, String, String, [String]?)])
    func `conditions can test tags and managed policies`(
        _ operation: any Operation.Type, _ form: String, _ key: String, _ texts: [String]?
    ) throws {
        #expect(try value(of: ConditionKey(key), operation, form) == texts)
    }

    private func value<Request: Operation>(of key: ConditionKey, _ operation: Request.Type, _ form: String) throws
        -> [String]?
    {
        let body = QueryForm.parse(of: form.utf8.span.bytes)
        var members = Members(try #require(body))
        return switch Request.condition(key, of: Request.Input(reading: &members)) {
        case .text(let text): [text]
        case .texts(let texts): texts
        default: nil
        }
    }
}
