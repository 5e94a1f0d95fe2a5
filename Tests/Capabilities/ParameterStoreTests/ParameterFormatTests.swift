import ByteCodec
import Keyring
import Testing

@testable import ParameterStore
@testable import State
@testable import StateSupport

@Suite("Encodings of parameters")
struct ParameterFormatTests {
    private let id: ParameterID
    private let idBytes: [UInt8] = [0, 0, 0, 0x1C, 0xBE, 0x99, 0x1A, 0x14, 2, 0x2F, 0x61]
    private let value = ParameterValue.underDefaultKey(
        EncryptedValue(keyReference: "k", wrappedDataKey: [7], ciphertext: [8]))
    private let tag = State.Tag(key: TagKey("t"), value: "u")

    init() throws { id = try .of("a") }

    private func uint64Bytes(_ number: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, number] }

    private func bytes(_ value: some TaggedValue) -> [UInt8] {
        var bytes: [UInt8] = []
        value.write(to: &bytes)
        return bytes
    }

    @Test func rows() throws {
        let policies = [
            ParameterPolicy(rule: .expirationNotification(before: .init(count: 9, unit: .days)), isFinished: true)
        ]
        let version = ParameterVersion(
            number: 4, createdAt: Timestamp(millisecondsSince1970: 5), author: "w",
            settings: ParameterSettings(
                type: .secureString, tier: .advanced, keyID: "i", allowedPattern: nil, dataType: .jsonc),
            description: "d",
            policies: policies, value: value)
        let versionBytes =
            uint64Bytes(4) + uint64Bytes(5) + [
                1, 0x77, 3, 2, 1, 1, 0x69, 0, 16, 1, 1, 0x64, 1, 2, 0, 0, 0, 9, 2, 1, 1, 1, 0x6B, 1, 7, 1, 8,
            ]
        let record = ParameterRecord(
            id: id, parameterNumber: 1, changeIndex: 2, changedAt: Timestamp(millisecondsSince1970: 3),
            currentVersion: version,
            labels: [ParameterLabel(name: "l", version: 4)], tags: [tag])
        var row: [UInt8] = []
        var olderRow: [UInt8] = []
        record.write(to: &row)
        let parts: [[UInt8]] = [
            [1], idBytes, uint64Bytes(1), uint64Bytes(2), uint64Bytes(3), versionBytes, [1, 1, 0x6C], uint64Bytes(4),
            [1, 1, 0x74, 1, 0x75],
        ]
        #expect(row == Array(parts.joined()))
        #expect(try ParameterRecord(decoding: row.span.bytes) == record)
        for count in row.indices {
            let cut = Array(row.prefix(count))
            #expect((try? ParameterRecord(decoding: cut.span.bytes)) == nil)
        }
        OlderVersion(id: id, version: version).write(to: &olderRow)
        #expect(olderRow == [1] + idBytes + versionBytes)
        #expect(ParameterCounts(standard: 2, advanced: 3).encoded == [1, 0, 0, 0, 2, 0, 0, 0, 3])
    }

    @Test func `a row does not reveal the length of a value under a KMS key`() {
        let counts = [100, 200].map { count in
            var bytes: [UInt8] = []
            bytes.write(ParameterValue.underKMSKey(reference: "k", blob: [UInt8](repeating: 1, count: count)))
            return bytes.count
        }
        #expect(counts == [263, 263])
    }

    @Test func commands() throws {
        let put = ParameterCommand.Put(
            id: id, overwrites: true, previousSettings: .plain, settings: .advanced,
            value: .underKMSKey(reference: "k", blob: [1, 2]), author: "w",
            description: "", policies: [ParameterPolicy(rule: .expiration(StoreFixture.start))], tags: [tag])
        let all: [ParameterCommand] = [
            .put(put), .delete([id]), .label(id, version: nil, ["l"]), .unlabel(id, version: 2, ["l"]), .tag(id, [tag]),
            .untag(id, [tag.key]),
            .enforcePolicies(id), .pruneTombstones,
            .restore(
                ParameterRestore(
                    id: id, expectedChangeIndex: 7, versions: [], labels: [ParameterLabel(name: "l", version: 2)],
                    tags: [tag])),
        ]
        #expect(all.map { Array(bytes($0).prefix(2)) } == (1...9).map { [36, $0] })
        #expect(bytes(all[2]) == [36, 3] + idBytes + [0, 1, 1, 0x6C])
        for command in all {
            let encoded = Mutation.fixed(.parameters(command)).encode()
            #expect(try Mutation(decoding: encoded.span.bytes).command == .parameters(command))
        }
        let guardedDeletion = ParameterCommand.delete([id], expectingNoKey: [id])
        let parts: [[UInt8]] = [[36, 10, 1], idBytes, [1], idBytes]
        #expect(bytes(guardedDeletion) == Array(parts.joined()))
        let encoded = Mutation.fixed(.parameters(guardedDeletion)).encode()
        #expect(try Mutation(decoding: encoded.span.bytes).command == .parameters(guardedDeletion))
    }

    @Test func outcomes() throws {
        let answers: [ParameterAnswer] = [
            .version(3), .deleted([nil, .stringList]), .labelled(version: 1, .string, from: [2, nil]),
            .unlabelled([true]), .restored(version: 3, lostCount: 1),
        ]
        let failures: [ParameterFailure] = [
            .notFound, .alreadyExists, .outdated, .tierIsFull(.standard), .tierIsFull(.advanced), .versionNotFound(2),
            .oldestVersionHasLabel(2),
            .tooManyLabels, .tooManyTags,
        ]
        #expect(answers.map { bytes($0)[1] } == [1, 2, 3, 4, 5] && failures.map { bytes($0)[1] } == Array(1...9))
        for outcome in answers.map(Outcome.answered) + failures.map(Outcome.refused) {
            let encoded = outcome.encode()
            #expect(try Outcome(decoding: encoded.span.bytes, schema: .tested) == outcome)
        }
    }
}
