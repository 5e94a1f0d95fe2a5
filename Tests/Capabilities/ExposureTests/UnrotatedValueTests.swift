import ByteCodec
import State
import Testing

@testable import Exposure

struct UnrotatedValueTests {
    private static let value = UnrotatedValue(
        account: .nobody, arn: "a", versionIDs: ["v"], requestID: "i", person: "p", reason: "r", isPartial: true,
        since: Timestamp(millisecondsSince1970: 5))
    private static let row: [UInt8] =
        [1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0x61, 1, 1, 0x76, 1, 0x69, 1, 0x70, 1, 0x72, 1, 0, 0, 0, 0, 0, 0, 0, 5]

    @Test(arguments: [(UnrotatedValueCommand.put(value), [46, 1] + row), (.remove(arn: "a"), [46, 2, 1, 0x61])])
    func commandsKeepTheirEncoding(command: UnrotatedValueCommand, encoded: [UInt8]) throws {
        var bytes: [UInt8] = []
        command.write(to: &bytes)
        #expect(bytes == encoded)
        let body = Array(encoded.dropFirst())
        let decoded = try ByteReader.decode(body.span.bytes) { reader throws(DecodingFailure) in
            try UnrotatedValueCommand(tag: 46, from: &reader)
        }
        #expect(decoded == command)
    }
}
