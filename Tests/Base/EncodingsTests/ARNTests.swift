import Encodings
import Testing

struct ARNTests {
    @Test func keepsEmptyFieldsAndColonsInTheResource() throws {
        let arn = try #require(ARN("arn:aws:lambda::123456789012:function::a//b"))
        #expect([arn.partition, arn.service, arn.region, arn.account] == ["aws", "lambda", "", "123456789012"])
        #expect(arn.resourceFields == ["function", "", "a//b"])
        #expect(arn.resourcePath == ["function::a", "", "b"])
        #expect(arn.resource(after: "function:") == ":a//b")
        #expect(arn.resource(after: "secret:") == nil)
        #expect(arn.inRegion("eu-west-1") == "arn:aws:lambda:eu-west-1:123456789012:function::a//b")
    }

    @Test(arguments: ["arn:::::", "arn:aws:s3:::bücket", "arn:aws:iam::aws:policy/a:b:"])
    func printsWhatItParsed(text: String) {
        #expect(ARN(text)?.description == text)
    }

    @Test(arguments: ["", "*", "arn:aws:iam::123456789012", "ARN:aws:iam::1:root", ":arn:aws:iam::1:root"])
    func rejectsMalformedText(text: String) {
        #expect(ARN(text) == nil)
    }

    @Test func combiningMarkHidesNoSeparator() throws {
        let arn = try #require(ARN("arn:aws:iam:\u{301}:111111111111:222222222222:\u{301}a"))
        #expect(arn.account == "111111111111")
        #expect(arn.resource(after: "222222222222:") == "\u{301}a")
    }

    @Test func patternMayOmitFields() {
        #expect(ARN.fields(ofPattern: "arn:aws:iam:*") == ["arn", "aws", "iam", "*"])
        #expect(ARN.fields(ofPattern: "") == [""])
    }
}
