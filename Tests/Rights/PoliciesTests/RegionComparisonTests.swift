import Testing

@testable import Policies

@Suite("Policies compared between two regions")
struct RegionComparisonTests {
    private static func allow(_ resource: String, if condition: String? = nil, action: String = "*") -> String {
        let conditionMember = condition.map { #","Condition":{\#($0)}"# } ?? ""
        return #"{"Effect":"Allow","Action":"\#(action)","Resource":"\#(resource)"\#(conditionMember)}"#
    }

    private static let cases: [(statements: [String], isRegional: Bool)] = [
        ([allow("*")], false),
        ([allow("arn:aws:secretsmanager:*:*:secret:a")], false),
        ([allow("arn:aws:secretsmanager:us-*:*:secret:a")], true),
        ([allow("arn:aws:ssm:eu-west-1:*:parameter/a")], true),
        ([allow("arn:aws:ssm:eu-west-1:*:parameter/a"), allow("arn:aws:ssm:us-east-1:*:parameter/a")], false),
        ([allow("arn:aws:ssm:eu-west-1:*:parameter/a"), allow("arn:aws:ssm:us-east-1:*:parameter/b")], true),
        ([allow("arn:aws:kms:eu-west-1:*:key/1"), allow("arn:aws:kms:us-east-1:*:key/2")], false),
        ([allow("arn:aws:ssm:ap-south-1:*:parameter/a")], false),
        ([allow("arn:aws:lambda:us-east-1:*:function:a")], false),
        ([allow("*", if: #""StringEquals":{"aws:RequestedRegion":"us-east-1"}"#)], true),
        ([allow("*", if: #""StringEquals":{"aws:RequestedRegion":"us-east-1"}"#, action: "iam:*")], false),
        ([allow("*", if: #""StringEquals":{"aws:RequestedRegion":["us-east-1","eu-west-1"]}"#)], false),
        ([allow("*", if: #""StringNotEquals":{"secretsmanager:SecretPrimaryRegion":"us-east-1"}"#)], true),
        ([allow("*", if: #""StringEquals":{"kms:ViaService":"ssm.us-east-1.amazonaws.com"}"#)], true),
        ([allow("*", if: #""StringLike":{"kms:ViaService":"ssm.*.amazonaws.com"}"#)], false),
        ([allow("*", if: #""StringLike":{"kms:EncryptionContext:SecretARN":"arn:aws:*:us-east-1:*"}"#)], true),
    ]

    @Test("a policy is regional if a statement applies in one region and has no counterpart", arguments: cases)
    func regional(statements: [String], isRegional: Bool) throws {
        let policy = try Policy(
            #"{"Version":"2012-10-17","Statement":[\#(statements.joined(separator: ","))]}"#, for: .identity)
        #expect(policy.distinguishes("us-east-1", from: "eu-west-1") == isRegional)
    }

    @Test(
        "a policy allows less in the standby only if its region counts against the caller",
        arguments: [
            (#""Resource":"arn:aws:secretsmanager:REGION:*:secret:*""#, true),
            (#""NotResource":"arn:aws:ssm:REGION:*:parameter/*""#, false),
            (
                #""Resource":"arn:aws:iam::*:role/a","Condition":{"StringEquals":{"aws:RequestedRegion":"REGION"}}"#,
                true
            ),
            (#""Resource":"*","Condition":{"StringNotEquals":{"aws:RequestedRegion":"REGION"}}"#, false),
        ], ["Allow", "Deny"])
    func allowsLess(selection: (members: String, selectsRegion: Bool), effect: String) throws {
        for region in ["us-east-1", "eu-west-1", "ap-south-1"] {
            let members = selection.members.replacing("REGION", with: region)
            let policy = try Policy(
                #"{"Version":"2012-10-17","Statement":{"Effect":"\#(effect)","Action":"*",\#(members)}}"#,
                for: .identity)
            let refusingRegion = selection.selectsRegion == (effect == "Allow") ? "us-east-1" : "eu-west-1"
            #expect(policy.allowsLess(in: "eu-west-1", than: "us-east-1") == (region == refusingRegion), "\(region)")
        }
    }

    @Test("the canonical form ignores layout and order, but not values")
    func canonicalForm() {
        let form = PolicyText.canonicalForm(of: #"{"A":["x"],"B":["y","z"],"C":true}"#)
        #expect(form == PolicyText.canonicalForm(of: #"{ "C": true, "B": ["z", "y"], "A": "x" }"#))
        #expect(form != PolicyText.canonicalForm(of: #"{"A":["x"],"B":["y","z"],"C":false}"#))
    }
}
