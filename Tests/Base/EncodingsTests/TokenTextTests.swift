import Encodings
import Testing

struct TokenTextTests {
    private static let head = "conclave-app-v1.AKIAABCDEFGHIJKLMNOP"
    private static let token = head + ".Zq7Wx9Kp2Lm4+Rt6Yv8Bn3Hj5/Df1Gs0Cu7Ea9Xo.AAl1cy1l-_c3Q"

    @Test(arguments: [
        ("+", "+"), ("+", " "), ("+", "%2B"), ("+", #"\u002B"#), ("+", #"\\u002b"#), ("/", "%2f"), ("/", "%252F"),
        ("/", #"\/"#), ("/", #"\\\/"#), (".Z", "%2EZ"),
    ])
    func `an escaped token is cut, and the text around it stays`(plain: String, escaped: String) {
        let token = Self.token.replacing(plain, with: escaped)
        #expect(
            #"{"a":"\#(token)\"","b":"x\#(token)"}"#.redactingTokens
                == #"{"a":"\#(Self.head)...\"","b":"x\#(Self.head)..."}"#)
    }

    @Test func `a token is cut at any length and in any case, and only once`() {
        for length in Self.head.count + 2...Self.token.count where !Self.token.prefix(length).hasSuffix(".") {
            #expect("'\(Self.token.prefix(length))' is wrong".redactingTokens == "'\(Self.head)...' is wrong")
        }
        #expect(Self.token.uppercased().redactingTokens == Self.head.uppercased() + "...")
        #expect(Self.token.lowercased().redactingTokens.redactingTokens == Self.head.lowercased() + "...")
    }

    @Test(arguments: [
        ("conclave-join-v1", ".Zq7Wx9Kp2Lm4_Rt6Yv8Bn3Hj5-Df1"),
        ("conclave-region-v1", ".Zq7Wx9Kp2Lm4_Rt6Yv8Bn3Hj5-Df1"),
        ("conclave-setup-v1", ".eyJjbHVzdGVyIjoiYSJ9.0a1b2c3d.conclave-join-v1.Zq7Wx9Kp2Lm4"),
        ("conclave-setup-v1", ".eyJjbHVzdGVyIjoiYSJ9.0a1b2c3d./q7Wx9Kp2Lm4+Rt6"),
        ("conclave-share-v1", "-04A1-B2C3-D4E5-F6G7-H8J9"),
    ])
    func `other tokens are cut after their version`(start: String, secret: String) {
        #expect("a \(start)\(secret) b".redactingTokens == "a \(start)... b")
    }

    @Test(arguments: [
        "", "-", "conclave-", "conclave-app-v2.example.org", "conclave-region-v1.example.org/path",
        "conclave-share-v1-backup-bucket", "CONCLAVE_APP_TOKEN=conclave-app-v1...", head, head + ". Next", head + ".%",
        head + #".\"#, head + #".\u00"#,
    ])
    func `other text stays`(text: String) { #expect(text.redactingTokens == text) }
}
