import Crypto
import HTTPClient
import Testing

@testable import AWSClient

struct ExternalCredentialsTests {
    private static let json = #"{"Version": 1, "AccessKeyId": "A", "SecretAccessKey": "s3cr3t"}"# + "\r\n"

    private func utf16(_ text: String) -> SecretBytes { Array(text.utf16).withUnsafeBytes { SecretBytes(copying: $0) } }

    @Test func `output with a byte order mark is read`() throws {
        for output in [SecretBytes(utf8: "\u{FEFF}" + Self.json), utf16("\u{FEFF}" + Self.json)] {
            let credentials = try ExternalCredentials.parse(output, from: "it", isFromProcess: true)
            #expect(credentials.accessKeyID == "A" && credentials.secret.unwipedString == "s3cr3t")
        }
    }

    @Test func `output with zero bytes is refused by name`() {
        let output = utf16(Self.json)
        let error = #expect(throws: ClientFailure.self) {
            try ExternalCredentials.parse(output, from: "it", isFromProcess: true)
        }
        #expect(error?.description.hasPrefix("the output of it has zero bytes") == true)
    }
}
