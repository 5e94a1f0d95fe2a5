import Encodings
import Testing

struct PercentEncodingTests {
    @Test(arguments: [
        ("", ""), ("AZaz09-_.~", "AZaz09-_.~"), ("a b+c/d", "a%20b%2Bc%2Fd"), ("%41", "%2541"), ("é\u{0}", "%C3%A9%00"),
    ])
    func `all but unreserved characters are encoded byte by byte`(plain: String, text: String) {
        #expect(plain.percentEncoded == text)
        #expect(text.percentDecoded == Array(plain.utf8))
    }

    @Test func `hex digits of either case decode, even to invalid UTF-8`() {
        #expect("%ff%Fe%0a".percentDecoded == [0xFF, 0xFE, 0x0A])
    }

    @Test(arguments: ["%", "%4", "100%", "%zz", "%4z", "%z4", "%+4", "%-4", "a+b"])
    func `text that is not a valid escape is left unchanged`(text: String) {
        #expect(text.percentDecoded == Array(text.utf8))
    }

    @Test func `a stray percent sign does not hide the next escape`() {
        #expect("%%41%4%42".percentDecoded == Array("%A%4B".utf8))
    }

    @Test func `only hexadecimal digits have a value`() {
        for byte in UInt8.min...UInt8.max {
            #expect(PercentEncoding.value(of: byte) == UInt8(String(Unicode.Scalar(byte)), radix: 16))
        }
    }
}
