import ByteCodec
import Crypto
import State
import Testing

@testable import Exposure

struct UnrotatedValueTests {
    private static let value = UnrotatedValue(
        account: .nobody, arn: "a", versionIDs: ["v"], requestID: "i", person: "p", reason: "r", isPartial: true,
        since: Timestamp(millisecondsSince1970: 5))
    private static let row: [UInt8] =
        [1, 0, 0, 0, 0, 0, 0, 0, 0, 1, 0x61, 1, 1, 0x76, 1, 0x69, 1, 0x70, 1, 0x72, 1, 0, 0, 0, 0, 0, 0, 0, 5]

    private static let replacedRow: [UInt8] = [2] + row.dropFirst() + [0, 0, 0, 0, 0, 0, 0, 6]
    private static var replaced: UnrotatedValue {
        var replaced = value
        replaced.replacedAt = Timestamp(millisecondsSince1970: 6)
        return replaced
    }

    /// - Parameter versions: Oldest first. The person knows the version "v", if it was written by the time 5.
    private func hasReturned(_ versions: [(id: String, time: Int64, value: String)], mayBeUndone: Bool = false) -> Bool
    {
        let history = ValueHistory(
            arn: "a", account: .nobody, name: "a",
            versions: versions.map {
                ValueHistory.Version(
                    id: $0.id, createdAt: Timestamp(millisecondsSince1970: $0.time), labels: [],
                    isCurrent: $0.id == versions.last?.id, value: SecretBytes(utf8: $0.value))
            })
        guard let row = Self.replaced.returned(in: history, mayBeUndone: mayBeUndone) else { return false }
        #expect(row.replacedAt == nil && ExposedValue(row.accessed, of: history) != nil)
        return true
    }

    @Test func replacedValueIsAFindingOnlyWhenItReturns() {
        #expect(hasReturned([("v", 1, "known"), ("w", 6, "other"), ("x", 7, "known")]))
        #expect(!hasReturned([("v", 1, "known"), ("w", 6, "other")], mayBeUndone: true))
    }

    @Test func partOfAKnownValueIsAFindingWhenItReturns() {
        #expect(hasReturned([("v", 1, "A=known\nB=first"), ("w", 6, "other"), ("x", 7, "A=known\nB=second")]))
    }

    @Test func reusedVersionNumberIsNotKnown() { #expect(!hasReturned([("v", 7, "other")])) }

    @Test func undoCountsAsAReturnOnceTheKnownVersionIsEvicted() {
        #expect(!hasReturned([("w", 6, "other")]))
        #expect(hasReturned([("w", 6, "other"), ("x", 7, "known")], mayBeUndone: true))
    }

    @Test(arguments: [
        (UnrotatedValueCommand.put(value), [46, 1] + row), (.put(replaced), [46, 1] + replacedRow),
        (.remove(arn: "a"), [46, 2, 1, 0x61]),
    ])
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
