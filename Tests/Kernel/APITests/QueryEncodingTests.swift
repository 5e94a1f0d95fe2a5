import NIOCore
import Testing

@testable import API

@Suite("Forms and XML of the Query protocol")
struct QueryEncodingTests {
    @Test func `forms are parsed as browsers encode them`() {
        func value(_ name: String, _ form: String) -> String? { QueryForm.value(of: name, in: form.utf8.span.bytes) }
        #expect(value("a", "a=1&a=2") == "1")
        #expect(value("b", "&&a=1&b=x%20y+z%2B%3D&") == "x y z+=")
        #expect(value("ü", "%C3%BC=%F0%9F%94%91") == "🔑")
        #expect(value("a", "a") == "" && value("a", "a=") == "" && value("a", "b=a") == nil && value("a", "") == nil)
        #expect(
            value("a", "a=" + String(repeating: "%41", count: 1_000))
                == String(repeating: "A", count: QueryForm.valueByteCountMax))
        #expect(
            value("a", "a=100%&b") == "100%" && value("a", "a=%4&b") == "%4" && value("a", "a=%zz") == "%zz"
                && value("a", "a=%FF") == "\u{FFFD}")
        let many = String(repeating: "a=1&", count: QueryForm.parametersMax)
        #expect(
            QueryForm.parse(of: many.utf8.span.bytes) != nil
                && QueryForm.parse(of: (many + "b").utf8.span.bytes) == nil)
    }

    @Test func `text is escaped in XML`() {
        var xml = XMLWriter()
        xml.element("t", "<a href=\"x\">&amp;</a>\r\n\u{0}\u{1F}é")
        #expect(
            String(buffer: xml.finish())
                == "<t>&lt;a href=&quot;x&quot;&gt;&amp;amp;&lt;/a&gt;&#xD;\n\u{FFFD}\u{FFFD}é</t>")
    }
}
