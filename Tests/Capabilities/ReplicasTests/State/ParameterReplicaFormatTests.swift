import ByteCodec
import Crypto
import Testing

@testable import Standby
@testable import ParameterStore
@testable import Replicas
@testable import Secrets
@testable import State
@testable import StateSupport

@Suite("Formats of parameter replicas")
struct ParameterReplicaFormatTests {
    private let id: ParameterID
    private let suffix: ARNSuffix
    private let time = Timestamp(millisecondsSince1970: 5)
    private let claim = ParameterClaim(requestIndex: 7, promotionEpoch: 2, isTakeOver: true, otherReplicas: [])

    init() throws {
        id = ParameterID(account: try #require(AccountID("000000000001")), name: try ParameterName("/a"))
        suffix = try #require(ARNSuffix("abcdef"))
    }

    private var idBytes: [UInt8] { number(1) + [2, 0x2F, 0x61] }
    private func number(_ value: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, value] }

    /// A batch with version 3 of a parameter, which lists one older version.
    private func batch(olderVersion: Int64) -> [UInt8] {
        let version = GenericParameterVersion(
            number: 3, createdAt: time, author: "r",
            settings: ParameterSettings(type: .string, tier: .standard, dataType: .text), description: nil,
            policies: [], value: SecretBytes(utf8: "v"))
        let content = ParameterContent(
            labels: [ParameterLabel(name: "l", version: 3)], tags: [],
            history: [.init(number: olderVersion, createdAt: time)], currentVersion: version, olderVersions: [])
        var bytes: [UInt8] = []
        let keys = [ParameterKeyUse(keyName: "k", versions: [2])]
        ParameterBatch(copies: [ParameterCopy(id: id, suffix: suffix, change: .stored(claim, content), keys: keys)])
            .write(to: &bytes)
        return bytes
    }

    @Test("a copy has fixed bytes")
    func copy() throws {
        let parts: [[UInt8]] = [
            [1], idBytes, [6], Array("abcdef".utf8), [1], number(7), [0, 0, 0, 2, 1, 0], [1, 1, 0x6C], number(3),
            [0, 1], number(2), number(5), number(3), number(5), [1, 0x72, 1, 1, 0, 0, 1, 0, 0, 1, 0x76, 0],
            [1, 1, 0x6B, 1], number(2),
        ]
        let bytes = batch(olderVersion: 2)
        #expect(bytes == parts.flatMap { $0 })
        var again: [UInt8] = []
        try ParameterBatch(decoding: bytes.span.bytes).write(to: &again)
        #expect(again == bytes)
    }

    @Test("an older version must precede the current one", arguments: [0, 3, 4] as [Int64])
    func olderVersionOutOfRange(_ number: Int64) {
        let bytes = batch(olderVersion: number)
        #expect(throws: DecodingFailure.self) { _ = try ParameterBatch(decoding: bytes.span.bytes) }
    }

    @Test("commands have fixed bytes")
    func commands() throws {
        let key = ReplacedParameter.Key(deletionDate: time, number: 9)
        let removal = ParameterCopy<ParameterValue>(id: id, suffix: suffix, change: .removed)
        let cases: [(ParameterReplicaCommand, [[UInt8]])] = [
            (
                .deliver(from: "x", session: 4, [removal]),
                [[1, 1, 0x78], number(4), [1], idBytes, [6], Array("abcdef".utf8), [3]]
            ),
            (.takeOver(from: "x", [id]), [[2, 1, 0x78, 1], idBytes]),
            (.detach(id), [[3], idBytes]),
            (.restoreReplaced(id, key), [[4], idBytes, number(5), number(9)]),
            (.purgeReplaced([key]), [[5, 1], number(5), number(9)]),
        ]
        for (command, parts) in cases {
            let members = parts.flatMap { $0 }
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            #expect(bytes == [38] + members)
            let decoded = try ByteReader.decode(members.span.bytes) { reader throws(DecodingFailure) in
                try ParameterReplicaCommand(tag: 38, from: &reader)
            }
            #expect(decoded == command)
        }
    }

    @Test("a receipt and a replaced parameter have fixed bytes")
    func receiptAndRow() throws {
        let receipts = [ParameterReceipt(result: .done, missingVersions: [2], keyResult: .keyNotFound)]
        let bytes = ParameterReceipt.encode(receipts)
        #expect(bytes == [1, 1, 1] + number(2) + [1, 3])
        let decodedReceipts = try ParameterReceipt.decode(bytes.span.bytes)
        #expect(decodedReceipts == receipts)

        let replaced = ReplacedParameter(
            region: "x", replacedAt: time, deletionDate: time,
            parameter: ArchivedParameter(id: id, number: 9, versionNumber: 3, labels: [], tags: []))
        var row: [UInt8] = []
        replaced.write(to: &row)
        let parts: [[UInt8]] = [[1, 1, 0x78], number(5), number(5), idBytes, number(9), number(3), [0, 0]]
        #expect(row == parts.flatMap { $0 })
        let decodedRow = try ReplacedParameter(decoding: row.span.bytes)
        #expect(decodedRow == replaced)
    }
}
