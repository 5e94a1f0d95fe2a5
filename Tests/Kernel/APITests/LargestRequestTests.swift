import Testing

@testable import APISupport
@testable import SecretsManagerSupport
@testable import State

/// JSON lets a client write each character as an escape sequence of six bytes, and Python's `json.dumps` does so for
/// all but ASCII.
@Suite("The largest legal request", .timeLimit(.minutes(5)))
struct LargestRequestTests {
    private func escaped(_ text: String) -> String {
        let digits = Array("0123456789ABCDEF".utf8)
        var result: [UInt8] = []
        for unit in text.utf16 {
            result += "\\u".utf8
            for shift in [12, 8, 4, 0] as [UInt16] { result.append(digits[Int(unit >> shift & 0xF)]) }
        }
        return "\"\(String(decoding: result, as: UTF8.self))\""
    }

    private func object(_ members: [(String, String)]) -> String {
        "{" + members.map { "\(escaped($0.0)):\($0.1)" }.joined(separator: ",") + "}"
    }

    /// Builds a CreateSecret request with every free text at its maximum length, the maximum number of tags, and every
    /// character escaped.
    private func request(_ value: (name: String, text: String)) -> String {
        func letters(_ count: Int, _ letter: String = "🔑") -> String { String(repeating: letter, count: count) }
        let tags = (0..<50).map {
            object([("Key", escaped("\($0 + 10)" + letters(126))), ("Value", escaped(letters(256)))])
        }
        return object([
            ("Name", escaped(letters(512, "n"))), ("ClientRequestToken", escaped(letters(64, "t"))),
            ("Description", escaped(letters(2_048))),
            ("KmsKeyId", escaped("alias/aws/secretsmanager")), (value.name, escaped(value.text)),
            ("Tags", "[\(tags.joined(separator: ","))]"),
        ])
    }

    @Test func `a value of 64 KiB in escape sequences is stored`() async throws {
        let service = try TestService()
        let value = String(repeating: "v", count: 65_536)
        let body = request(("SecretString", value))
        #expect(body.utf8.count > 600_000)
        let created = try await service.call("CreateSecret", json: body)
        #expect(created.status == 200, "\(created.refusal)")
        let read = try await service.ok("GetSecretValue", ["SecretId": String(repeating: "n", count: 512)])
        #expect(read.string("SecretString") == value)
    }

    @Test func `a binary value of 64 KiB, whose base64 is longer, is stored`() async throws {
        // 21,845 groups of three bytes, and one byte more.
        let body = request(("SecretBinary", String(repeating: "QUJD", count: 21_845) + "QQ=="))
        #expect(body.utf8.count > 750_000)
        let created = try await TestService().call("CreateSecret", json: body)
        #expect(created.status == 200, "\(created.refusal)")
    }
}
