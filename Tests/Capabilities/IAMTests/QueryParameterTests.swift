import JSON
import Testing

@testable import API

/// Tests forms that contain lists and structures (iam-api.md 3.1).
struct QueryParameterTests {
    private func members(_ form: String) -> JSONValue? { QueryForm.parse(of: form.utf8.span.bytes) }

    @Test func `parameters become lists and structures`() throws {
        let form = try #require(
            members(
                "Tags.member.2.Key=b&UserName=ann&Tags.member.1.Key=a&Tags.member.1.Value=1&TagKeys.member.10=x&TagKeys.member.9=y"
            ))
        guard case .array(let tags)? = form["Tags"], case .array(let keys)? = form["TagKeys"] else {
            Issue.record("no lists")
            return
        }
        #expect(tags.map { text($0["Key"]) } == ["a", "b"])
        #expect(text(tags[0]["Value"]) == "1")
        #expect(keys.map { text($0) } == ["y", "x"])
        #expect(text(form["UserName"]) == "ann")
    }

    @Test(arguments: [
        "a.b.c", "member", "a.member", "a.member.x=1", "a.member.1=x&a.member.1.b=y", "a=1&a.b=2", "...=1",
        "a.member.99999999999999999999=1",
    ])
    func `malformed parameter names do not break parsing`(_ form: String) {
        #expect(members(form) != nil)
    }

    @Test func `extreme nesting does not crash the parser`() {
        #expect(members(String(repeating: "a.", count: 100_000) + "=1") != nil)
    }

    private func text(_ value: JSONValue?) -> String? { if case .string(let text)? = value { text } else { nil } }
}
