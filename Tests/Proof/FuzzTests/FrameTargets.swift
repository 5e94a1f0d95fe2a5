import KMS
import ByteCodec
import Keyring
import NIOCore
import Raft

@testable import Standby
@testable import RegionLinks
@testable import ClusterIdentity
@testable import Crypto

@testable import Operator
@testable import PeerLinks

@testable import Replicas
@testable import Rotation

@testable import Secrets

@testable import State
@testable import conclave

/// Fuzz targets for messages from other nodes and regions.
extension FuzzTarget {
    private static let schema = Conclave.schema

    private static func encode(_ frame: PeerLinks.Frame) -> ByteBuffer {
        var buffer = ByteBuffer()
        frame.encode(into: &buffer, version: WireFormat.versions.upperBound)
        return buffer
    }

    private static let frames: [PeerLinks.Frame] = [
        .hello(Hello(versions: 1...2, cluster: "prod-7", node: NodeID(3), role: .control, buildVersion: "1.0")),
        .ping(1),
        .request(id: 1, kind: 2, body: ByteBuffer(string: "question")),
        .raft(
            Term(7),
            .vote(
                VoteRequest(
                    campaign: Term(8), last: EntryID(term: Term(7), index: LogIndex(41)), isTransfer: true,
                    generation: 3))),
    ]

    static let peerFrames = FuzzTarget("peer-frames", seeds: frames.map { Array(encode($0).readableBytesView) }) {
        input in
        var splitter = FrameSplitter(frameBytesMax: WireFormat.frameBytesMax)
        splitter.append(ByteBuffer(bytes: input))
        // Also decode the body without its length prefix, which the fuzzer would otherwise have to keep correct.
        let bodies = [try? splitter.next(), ByteBuffer(bytes: input.dropFirst(WireFormat.lengthBytes))].compactMap {
            $0
        }
        let frames = bodies.compactMap { try? PeerLinks.Frame(decoding: $0, version: WireFormat.versions.upperBound) }
        for frame in frames {
            var again = encode(frame)
            again.moveReaderIndex(forwardBy: WireFormat.lengthBytes)
            precondition(
                (try? PeerLinks.Frame(decoding: again, version: WireFormat.versions.upperBound)) == frame,
                "a frame must round-trip")
        }
        // Also decode the input as a mutation, which is what the log entries in frames carry.
        _ = try? Mutation(decoding: input.span.bytes, schema: schema)
        return !frames.isEmpty
    }

    private static var regionMessages: [[UInt8]] {
        guard let account = AccountID("111122223333"), let name = SecretName("name"), let suffix = ARNSuffix("AbCdEf")
        else { preconditionFailure("these are well-formed") }
        let id = VersionID(String(repeating: "1", count: 32))
        let label = StagingLabel("AWSCURRENT")
        let version = SecretCopy<SecretBytes>.Version(
            id: id, kind: .binary, createdAt: Timestamp(millisecondsSince1970: 1), labels: [label],
            value: .random(count: 4))
        let content = SecretCopy<SecretBytes>.Content(
            requestIndex: 1, conflictPolicy: .replace, description: "a", tags: [], policy: "{}", versions: [version])
        var ruleContent = content
        ruleContent.isRuleReplica = true
        ruleContent.deletion = SecretRecord.Deletion(requestedAt: version.createdAt, date: version.createdAt)
        let changes: [SecretCopy<SecretBytes>.Change] = [
            .stored(content), .stored(ruleContent),
            .attributesAndDeletion(content.accessAttributes, ruleContent.deletion),
        ]
        let copies = changes.map {
            SecretCopy(account: account, secret: SecretReference(name: name, suffix: suffix), change: $0)
        }
        let greeting = GreetingResponse(
            dialsCaller: true, endpoints: [], members: RegionMembership(activeNodeIDs: [NodeID(1)]), level: .newest,
            introduction: ClusterIntroduction(
                timeline: .founding, claimsRegion: true, members: RegionMembership(), endpoints: []))
        return [copies.encode(), AccountsRequest.listRowDigests(account, after: [1, 2]).encode()].map {
            $0.withUnsafeBytes { Array($0) }
        }
            + [greeting.body, RegionFrame(kind: .greet, body: greeting.body).encode()].map {
                Array($0.readableBytesView)
            } + parameterMessages + [RegionFacts().encode()]
    }

    /// A copy of the parameter `/a` with one older version, and its receipt.
    private static var parameterMessages: [[UInt8]] {
        func number(_ value: UInt8) -> [UInt8] { [0, 0, 0, 0, 0, 0, 0, value] }
        let copy: [[UInt8]] = [
            [1], number(1), [2, 0x2F, 0x61, 6], Array("abcdef".utf8), [1], number(7), [0, 0, 0, 2, 1, 0, 0, 0, 1],
            number(2), number(5), number(3), number(5), [1, 0x72, 1, 1, 0, 0, 1, 0, 0, 1, 0x76, 0],
        ]
        return [copy.flatMap { $0 }, ParameterReceipt.encode([ParameterReceipt(result: .done, missingVersions: [2])])]
    }

    private static var switchOverMessages: [[UInt8]] {
        guard let account = AccountID("111122223333"), let name = SecretName("name"), let suffix = ARNSuffix("AbCdEf")
        else { preconditionFailure("these are well-formed") }
        let resource = ReplicatedResource.secret(SecretKey(account: account, name: name), suffix)
        let handover = Handover(epoch: 1, historyID: 2, movesHome: true, resources: [resource])
        let report = SwitchOver.TargetReport(historyID: 2, highestEpoch: 1, refusalReason: .contestedAccount(account))
        return [
            SwitchOverMessage.handOver(handover).encode(),
            SwitchOverTargetState(report: report, homeRegion: "a", pairedRegions: ["a"], accounts: []).encode(),
        ]
    }

    /// The standby's other messages, its rows, and a command with each of its tags.
    private static var standbyEncodings: [[UInt8]] {
        guard let account = AccountID("111122223333") else { preconditionFailure("this is well-formed") }
        let time = Timestamp(millisecondsSince1970: 1)
        let digest = SHA256.hash(RawSpan())
        let function = FunctionKey(account: account, name: "f")
        let code = CodeID(deadline: time, nonce: 2, partCount: 3)
        let export = FunctionExport(key: function, version: VersionID("v"), keyName: "alias/k", content: [1])
        let rules = [StandbyRule(account: account, prefix: "p")]
        let report = KeyReport(
            rulesDigest: digest, aliasStatesDigest: digest,
            differences: [KeyDifference(account: account, alias: "alias/k", comparison: .tagsDiffer)],
            regionalDenies: ["p"])
        let key = KeySummary(
            account: account, alias: "alias/k", keyID: "k", isEnabled: true, policyDigest: digest,
            swappedPolicyDigest: digest, grantsDigest: digest, tagsDigest: digest, aliases: ["alias/k"])
        let remoteKey = RemoteKey(account: account, alias: "alias/k", target: .init(keyID: "k", aliases: ["alias/k"]))
        let record = KeyRecord(id: KeyID(account: account, uuidValue: 1), createdAt: time, policy: "{}")
        let updates: [KeyCopyUpdate] = [
            .put(KeyCopy(record: record, aliases: ["alias/k"], grants: []), part: 0, count: 1),
            .complete(account, keys: [record.id]), .redelivered(account), .suspend(account),
        ]
        let writers: [(inout [UInt8]) -> Void] = [
            {
                FunctionRequest.list([.init(key: function, version: export.version)], after: nil, isLast: true).write(
                    to: &$0)
            },
            { FunctionRequest.put(export, upload: code).write(to: &$0) },
            { $0 = FunctionResponse.needsFunctions([function]).encode() },
            { $0 = KeyComparisonRequest(keys: [key], report: report).encode() },
            { $0 = KeyComparisonRequest(copyUpdates: updates).encode() },
            { $0.write(list: rules) },
            { StandbyRecord(region: "r", rules: rules).write(to: &$0) },
            { TakeoverCheck().write(to: &$0) },
            { StoredFacts(storedAt: time, json: [0x7B, 0x7D]).write(to: &$0) },
            { IncomingSwitchOver(source: "r", startedAt: time).write(to: &$0) },
            { StandbyCommand.addRules(region: "r", rules).write(to: &$0) },
            { ParameterReplicaCommand.purgeReplaced([.init(deletionDate: time, number: 9)]).write(to: &$0) },
            { StandbyRotationCommand.putCode(region: "r", session: 7, code, part: 1, [9]).write(to: &$0) },
            { SwitchOverCommand.complete(id: 7, refusedCount: 1).write(to: &$0) },
            { ReadinessCommand(region: "r", session: 7, json: [0x7B, 0x7D]).write(to: &$0) },
            { StandbyKeysCommand.storeRemoteKeys(region: "r", session: 7, [remoteKey]).write(to: &$0) },
        ]
        return writers.map { write in
            var bytes: [UInt8] = []
            write(&bytes)
            return bytes
        }
    }

    private static func decodeStandbyCommand(_ bytes: RawSpan) -> (any StateCommand)? {
        let types: [any StateCommand.Type] = [
            StandbyCommand.self, ParameterReplicaCommand.self, StandbyRotationCommand.self, SwitchOverCommand.self,
            ReadinessCommand.self, StandbyKeysCommand.self,
        ]
        return try? ByteReader.decode(bytes) { reader throws(DecodingFailure) -> any StateCommand in
            let tag = Int(try reader.number(UInt8.self))
            guard let type = types.first(where: { $0.tags.contains(tag) }) else { throw .unknownValue }
            return try type.init(tag: tag, from: &reader)
        }
    }

    static let regionFrames = FuzzTarget("region-frames", seeds: regionMessages + switchOverMessages + standbyEncodings)
    { input in
        var assembler = RegionFrameAssembler(byteCountMax: 1 << 20)
        let body = ByteBuffer(bytes: input)
        let bytes = input.span.bytes
        let decoded: [Any?] = [
            try? assembler.append(ByteBuffer(bytes: input)), try? GreetingResponse.decode(body),
            try? GreetingRequest.decode(body),
            try? SessionStart(decoding: body), try? RegionLinks.Delivery(decoding: body),
            try? [DeliveryResult](decoding: body),
            try? RegionRefusal(decoding: body), try? PairingRequest(decoding: input),
            try? AccountsRequest(decoding: bytes),
            try? FunctionRequest(decoding: bytes), try? FunctionResponse(decoding: bytes),
            try? KeyComparisonRequest(decoding: bytes),
            try? SwitchOverMessage(decoding: bytes), try? SwitchOverTargetState(decoding: bytes),
            try? StoredFacts(decoding: bytes), RegionFacts(json: input),
            try? CopyDigest.decode(bytes), try? [SecretCopy<SecretBytes>](decoding: bytes),
            try? ParameterBatch(decoding: bytes), try? ParameterReceipt.decode(bytes),
            try? StandbyRecord(decoding: bytes), try? TakeoverCheck(decoding: bytes), try? SwitchOver(decoding: bytes),
            try? TakeoverQuestion(decoding: bytes),
            try? IncomingSwitchOver(decoding: bytes), try? ReplacedParameter(decoding: bytes),
            try? ByteReader.decode(bytes) { reader throws(DecodingFailure) in try reader.standbyRules() },
            decodeStandbyCommand(bytes),
        ]
        return decoded.contains { $0 != nil }
    }
}
