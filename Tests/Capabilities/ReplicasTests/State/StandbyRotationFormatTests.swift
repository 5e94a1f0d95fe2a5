import ByteCodec
import Testing

@testable import Standby
@testable import Replicas
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State

struct StandbyRotationFormatTests {
    private let code = CodeID(deadline: Timestamp(millisecondsSince1970: 1), nonce: 2, partCount: 3)

    private func key(named name: String = "f") throws -> FunctionKey {
        FunctionKey(account: try #require(AccountID("123456789012")), name: name)
    }

    private func bytes(_ body: (inout [UInt8]) -> Void) -> [UInt8] {
        var bytes: [UInt8] = []
        body(&bytes)
        return bytes
    }

    @Test func `commands keep their tags, and decode to themselves`() throws {
        let copy = StoredFunction(revision: VersionID("v"), code: code, content: [1])
        let commands: [StandbyRotationCommand] = [
            .requestTakeoverCheck, .confirmNoTakeover(region: "r", upToIndex: 7),
            .putCode(region: "r", session: 7, code, part: 1, [9]),
            .putFunctionCopy(region: "r", session: 7, try key(), copy),
            .recordTakeover(region: "r"), .beginUpload(region: "r", session: 7, code),
        ]
        for (index, command) in commands.enumerated() {
            let encoded = bytes { command.write(to: &$0) }
            #expect(encoded.starts(with: [39, UInt8(index + 1)]))
            let decoded = try ByteReader.decode(encoded.span.bytes) { reader throws(DecodingFailure) in
                try StandbyRotationCommand(tag: Int(try reader.number(UInt8.self)), from: &reader)
            }
            #expect(decoded == command)
        }
    }

    @Test func `requests and responses keep their tags, and decode to themselves`() throws {
        let export = FunctionExport(key: try key(), version: VersionID("v"), keyName: "alias/k", content: [1])
        let requests: [FunctionRequest] = [
            .list([.init(key: try key(), version: VersionID("v"))], after: try key(named: "e"), isLast: false),
            .put(export, upload: code), .putCode(try key().account, upload: code, part: 1, [9]),
        ]
        for (index, request) in requests.enumerated() {
            let encoded = bytes { request.write(to: &$0) }
            let decoded = try FunctionRequest(decoding: encoded.span.bytes)
            #expect(encoded.first == UInt8(index + 1) && decoded == request)
        }
        let responses: [FunctionResponse] = [.done, .failed, .needsFunctions([try key()]), .needsCode(code)]
        for (index, response) in responses.enumerated() {
            let encoded = response.encode()
            let decoded = try FunctionResponse(decoding: encoded.span.bytes)
            #expect(encoded.first == UInt8(index + 1) && decoded == response)
        }
    }

    @Test func `rows have fixed bytes`() throws {
        let check = TakeoverCheck(requestedIndex: 3, confirmedIndex: 2, hasTakenOver: true)
        let row = bytes { check.write(to: &$0) }
        #expect(row == [1, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 2, 1])
        let decoded = try TakeoverCheck(decoding: row.span.bytes)
        #expect(decoded == check)
        var claimed = check
        claimed.lastClaimedNumber = 9
        let claimedRow = bytes { claimed.write(to: &$0) }
        #expect(claimedRow == [2, 0, 0, 0, 0, 0, 0, 0, 3, 0, 0, 0, 0, 0, 0, 0, 2, 1, 0, 0, 0, 0, 0, 0, 0, 9])
        let decodedClaim = try TakeoverCheck(decoding: claimedRow.span.bytes)
        #expect(decodedClaim == claimed)
        #expect(FunctionUpload.key(of: "r").bytes == [27, 1, 0x72, 1])

        let upload = FunctionUpload(account: try key().account, id: code)
        let uploadRow = bytes { upload.write(to: &$0) }
        let members = bytes { $0.write(upload.account) } + bytes { $0.write(code) }
        #expect(uploadRow == [1] + members)

        let incoming = IncomingSwitchOver(source: "r", startedAt: Timestamp(millisecondsSince1970: 5))
        let incomingRow = bytes { incoming.write(to: &$0) }
        #expect(incomingRow == [1, 1, 0x72, 0, 0, 0, 0, 0, 0, 0, 5])
        let decodedIncoming = try IncomingSwitchOver(decoding: incomingRow.span.bytes)
        #expect(decodedIncoming == incoming)
    }

    @Test func `refusals decode to themselves`() throws {
        func expectRoundTrip<Refusal: StateRefusal & Equatable>(_ refusal: Refusal, tag: UInt8) throws {
            let encoded = bytes { refusal.write(to: &$0) }
            let decoded = try ByteReader.decode(encoded.span.bytes) { reader throws(DecodingFailure) in
                try Refusal(tag: Int(try reader.number(UInt8.self)), from: &reader)
            }
            #expect(encoded.first == tag && decoded == refusal)
        }
        for failure in [
            StandbyFailure.regionNeedsUpgrade, .accountsNotShared, .tooManyRules, .ruleNotFound, .nameTakenOver,
        ] {
            try expectRoundTrip(failure, tag: 41)
        }
        for failure in [SwitchOverFailure.inProgress(target: "r"), .stepRefused] {
            try expectRoundTrip(failure, tag: 42)
        }
    }

    @Test func `a request with an invalid function name is refused`() throws {
        func roundTrip(_ name: String) throws -> FunctionRequest? {
            let request = FunctionRequest.list(
                [.init(key: try key(named: name), version: VersionID("v"))], after: nil, isLast: true)
            let encoded = bytes { request.write(to: &$0) }
            return try? FunctionRequest(decoding: encoded.span.bytes)
        }
        #expect(try roundTrip("f") != nil)
        #expect(try roundTrip("a:b") == nil)
        #expect(try roundTrip(String(repeating: "f", count: 65)) == nil)
    }

    @Test func `dormancy changes the format of a rotation's row and of its copy`() throws {
        var rotation = SecretRotation(settings: RotationSettings(function: "f", isEnabled: false))
        let replicated = try #require(rotation.replicatedRotation)
        #expect(bytes { $0.write(replicated) } == [1, 102, 0, 0, 0])
        rotation.dormancy = Dormancy(
            account: try key().account, secret: .of("s"), role: .replica, since: Timestamp(millisecondsSince1970: 1))
        let dormant = try #require(rotation.replicatedRotation)
        #expect(bytes { $0.write(dormant) } == [1, 102, 0, 2, 0])
        let row = bytes { $0.write(rotation) }
        #expect(row.first == 4)
        let decoded = try SecretRotation(decoding: row.span.bytes)
        #expect(decoded == rotation)
    }
}
