import Testing

@testable import AWSClient

@testable import Crypto

@Suite("STS responses")
struct XMLAnswerTests {
    private func answer(_ text: String) -> XMLAnswer { XMLAnswer(body: SecretBytes(copying: text.utf8.span.bytes)) }

    @Test("elements are found by name, and their text is unescaped")
    func texts() {
        let answer = answer(
            "<E xmlns=\"https://x/\"><Code>A</Code><Message>&lt;a&gt; &amp;lt; &#39;&#x42;&quot; &nope; & </Message></E>"
        )
        #expect(answer.text("Code") == "A")
        #expect(answer.text("Message") == "<a> &lt; 'B\" &nope; & ")
        #expect(answer.text("Cod") == nil && answer.text("Type") == nil)
    }

    @Test(
        "timestamps are parsed with or without a fraction",
        arguments: ["2026-10-14T15:21:12Z", "2026-10-14T15:21:12.345Z"])
    func times(text: String) { #expect(answer("<Expiration>\(text)</Expiration>").time("Expiration") == 1_791_991_272) }

    @Test(
        "a truncated or empty element is treated as missing",
        arguments: ["<Expiration>", "<Expiration>2026-10-14T15:21", "</Expiration>", "", "<Expiration></Expiration>"])
    func parts(text: String) { #expect(answer(text).time("Expiration") == nil) }
}
