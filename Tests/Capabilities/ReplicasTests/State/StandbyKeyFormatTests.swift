import KMS
import ByteCodec
import Testing

@testable import Standby
@testable import Crypto
@testable import Replicas
@testable import State
@testable import StateSupport

@Suite("Encodings of the comparison of a standby's keys")
struct StandbyKeyFormatTests {
    private static let digest = SHA256.hash(RawSpan())
    private static let report = KeyReport(
        rulesDigest: digest, aliasStatesDigest: digest,
        differences: [KeyDifference(account: StoreFixture.account, alias: "a", comparison: .grantsDiffer)],
        omittedCount: 2, regionalDenies: ["p"])

    @Test("a command is its tag, its case, the region and its members")
    func commands() throws {
        var region: [UInt8] = []
        region.write("r")
        var report: [UInt8] = [1]
        report.write(Self.digest)
        report.write(Self.digest)
        report.write(count: 1)
        report.write(StoreFixture.account)
        report.write("a")
        report.write(UInt8(5))
        report.write(UInt64(2))
        report.write(count: 1)
        report.write("p")
        var session: [UInt8] = []
        session.write(UInt64(7))
        var remoteKey: [UInt8] = [1]
        remoteKey.write(StoreFixture.account)
        remoteKey += [1, 0x61, 1, 0x6B, 2, 1, 0x61, 1, 0x62]
        let keys = [
            RemoteKey(account: StoreFixture.account, alias: "a", target: .init(keyID: "k", aliases: ["a", "b"]))
        ]
        let remoteKeysParts: [[UInt8]] = [[42, 4], region, [1], session, [1], remoteKey]
        var disabledKeys = keys
        disabledKeys[0].target.isDisabled = true
        let storeDisabled = StandbyKeysCommand.storeRemoteKeys(region: "r", session: nil, disabledKeys)
        let disabledKeysHeader: [UInt8] = [42, 4, 1, 0x72, 0, 1, 2]
        let cases: [(StandbyKeysCommand, [UInt8])] = [
            (.storeOutgoingReport(region: "r", Self.report), [42, 1] + region + report),
            (.storeIncomingReport(region: "r", session: 7, Self.report), [42, 2] + region + session + report),
            (.requeue(region: "r", resourceNumbers: [7]), [42, 3, 1, 0x72, 1] + session),
            (.storeRemoteKeys(region: "r", session: 7, keys), Array(remoteKeysParts.joined())),
            (.storeRemoteKeys(region: "r", session: nil, []), [42, 4, 1, 0x72, 0, 0]),
            (storeDisabled, disabledKeysHeader + remoteKey.dropFirst()),
        ]
        for (command, expectedBytes) in cases {
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            #expect(bytes == expectedBytes)
            let decoded = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
                try StandbyKeysCommand(tag: Int(try reader.number(UInt8.self)), from: &reader)
            }
            #expect(decoded == command)
        }
    }

    @Test("a rule's entry among the other replicas has a 2 in place of its optional key")
    func otherReplicas() throws {
        let targets = [ReplicaRequest.Target(region: "a", isRuleReplica: true), ReplicaRequest.Target(region: "b")]
        var bytes: [UInt8] = []
        bytes.write(targets)
        #expect(bytes == [2, 1, 0x61, 2, 1, 0x62, 0])
        let decoded = try ByteReader.decode(bytes.span.bytes) { reader throws(DecodingFailure) in
            try reader.otherReplicas()
        }
        #expect(decoded == targets)
    }

    @Test("a request decodes to what was encoded")
    func request() throws {
        let key = KeySummary(
            account: StoreFixture.account, alias: "a", keyID: "k", isEnabled: true, policyDigest: Self.digest,
            swappedPolicyDigest: Self.digest, grantsDigest: Self.digest, tagsDigest: Self.digest, aliases: ["a", "b"])
        let request = KeyComparisonRequest(keys: [key], report: Self.report)
        let bytes = request.encode()
        let decoded = try KeyComparisonRequest(decoding: bytes.span.bytes)
        #expect(decoded == request)
    }
}
