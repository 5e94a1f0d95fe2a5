import ByteCodec
import CZlib
import Foundation
import Logging
import NIOCore
import NIOPosix
import Raft
import Synchronization
import Testing

@testable import Audit

@testable import AuditRecords

@testable import AuditTrail

@testable import Crypto

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("The audit trail and its replicated state")
struct AuditTests {
    private let key = [UInt8]([7]).withUnsafeBytes { HMACKey($0.bytes) }
    private let record = AuditRecord(AuditFields().with(.ok), at: 1, requestID: AuditID(high: 2, low: 3))
    private let node = NodeID(4)

    private func head(_ count: UInt64) -> ChainHead { ChainHead(count: count, link: AuditID(high: 5, low: 6)) }

    private func expect(_ bytes: [UInt8], _ hex: String) {
        #expect(bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() == hex.filter { $0 != " " })
    }

    @Test("frames, origins and anchors have a stable encoding")
    func formats() throws {
        let encoded = "0000001c 0000000000000001 0000000000000002 0000000000000003 28 02 6f6b"
        var frame: [UInt8] = []
        var waiting = QueuedRecords()
        waiting.append(record)
        waiting.withEach { _ = RecordFrame.write($0[0], after: .empty, key, to: &frame) }
        expect(frame, encoded + "cbf913bd23a5d94e31f18538631f1fec 0a")

        let command = AnchorTrailCommand(
            of: node, from: head(1), to: head(2), missingRange: 7...8,
            clearedKeys: [PendingAuditRecords.Key(node: node, index: 9)])
        func numbers(_ digits: String) -> String { digits.map { "000000000000000\($0)" }.joined() }
        var written: [UInt8] = []
        command.write(to: &written)
        expect(Array(written.dropFirst()), "\(numbers("4156256")) 01 \(numbers("78")) 01 \(numbers("49"))")

        var plain = Mutation(
            account: .nobody, at: Timestamp(millisecondsSince1970: 1), keyTerm: 1, command: .anchorTrail(command))
        var mutation = plain
        mutation.origin = MutationOrigin(node: node, trailLength: 5, callRecord: record)
        expect(mutation.encode().dropLast(plain.encode().count), "06 \(numbers("45")) 01" + encoded)
        #expect(try Mutation(decoding: mutation.encode().span.bytes) == mutation)
        plain.level = .v0_4
        mutation.level = .v0_4
        #expect(mutation.encode() == plain.encode())
    }

    @Test("a system event stays pending until anchored, and an anchor moves back only with a loss")
    func pendingRecords() throws {
        let state = try StoreFixture()
        _ = try state.create("old")
        _ = try state.apply(.deleteSecret(.of("old"), .afterWindow(days: 7)))
        var purge = Mutation(
            account: StoreFixture.account, at: Timestamp(millisecondsSince1970: .max), keyTerm: 1,
            command: .purgeDeletedSecret(.of("old")))
        purge.origin = MutationOrigin(node: node, trailLength: 0, callRecord: nil)
        for _ in 0..<2 { _ = try state.apply(purge) }
        let pending = try state.store.pendingAuditRecords(of: node, limit: 9)
        #expect(pending.flatMap(\.systemEvents).map { $0.fields[.action] } == ["EndSecretVersionDelete"])

        func acceptsAnchor(_ former: ChainHead, _ count: UInt64, loss: ClosedRange<UInt64>? = nil) throws -> Bool {
            try state.apply(
                .anchorTrail(
                    AnchorTrailCommand(
                        of: node, from: former, to: head(count), missingRange: loss, clearedKeys: pending.map(\.key))))
                == .done
        }
        let done = try [
            acceptsAnchor(.empty, 5), acceptsAnchor(.empty, 6), acceptsAnchor(head(5), 4),
            acceptsAnchor(head(5), 4, loss: 3...5), acceptsAnchor(head(4), 9),
        ]
        #expect(done == [true, false, false, true, true])
        #expect(try state.store.auditAnchor(of: node).losses == [3...5])
        #expect(try state.store.pendingAuditRecords(of: node, limit: 9).isEmpty)
    }

    @Test("finds a call by request ID while its file exists, and says whether its outcome is known")
    func findByRequestID() throws {
        let path = NSTemporaryDirectory() + "/audit-\(AuditID.random())"
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let trail = try Trail(path: path, key: key, failureMode: .refuse, logger: Logger(label: "test")) { 0 }
        defer { try? FileManager.default.removeItem(atPath: path) }
        let calls = [(AuditKind.write, AuditOutcome.ok), (.write, .unknown), (.act, .ok)].map {
            AuditRecord(AuditFields($0, operation: "X").with($1), at: 1)
        }
        for call in calls { #expect(try trail.append(call, on: loop).wait()) }
        trail.close()

        let requests = Set(calls.map(\.requestID) + [.random()])
        #expect(
            try trail.findRequests(requests, after: 0) == [
                calls[0].requestID: true, calls[1].requestID: false, calls[2].requestID: true,
            ])
        #expect(try trail.findRequests(requests, after: 2) == [calls[2].requestID: true])
        try FileManager.default.removeItem(atPath: path)
        #expect(try trail.findRequests(requests, after: 0).isEmpty)
    }

    @Test("a field of any length round-trips", arguments: [0, 1, 127, 128, 20_000])
    func fields(byteCount: Int) {
        let text = String(repeating: "x", count: byteCount)
        var fields = AuditFields()
        fields.add(.detail, text)
        fields.add(.action, "next")
        #expect(fields[.detail] == text && fields[.action] == "next")
    }

    /// The trail itself writes only zstd.
    private func compress(_ plain: [UInt8], as packing: TrailCompression) throws -> [UInt8] {
        if packing == .zstd { return try #require(plain.withUnsafeBytes { TrailCompression.compress($0) }) }
        var length = compressBound(uLong(plain.count))
        var stream = [UInt8](repeating: 0, count: Int(length))
        let status = compress2(&stream, &length, plain, uLong(plain.count), Z_BEST_SPEED)
        try #require(status == Z_OK)
        return Array(stream.prefix(Int(length)))
    }

    /// Compresses the first file as releases before 0.8.0 stored it.
    private func packWithZlib(_ trail: Trail) throws {
        let file = try trail.directory.files(through: trail.head.count)[0]
        let content = try trail.directory.content(of: file)
        let stream = try compress(Array(content.bytes.prefix(content.usedByteCount)), as: .zlib)
        let summary = FileSummary(of: content, compressedByteCount: Int64(stream.count), at: 0, key)
        var bytes = Array("conclave-packed1".utf8)
        bytes.write(field: summary.encode(for: file, key), length: .uint32)
        try trail.directory.put(bytes + stream, as: "packed", first: file.firstRecord)
    }

    @Test(
        "unpacking returns everything up to the first damage or the size limit",
        arguments: [TrailCompression.zlib, .zstd])
    func streams(packing: TrailCompression) throws {
        let plain = Array((0..<100_000).map { "record \($0 * 7_919 % 100_003)" }.joined().utf8)
        let stream = try compress(plain, as: packing)
        #expect(packing.decompress(stream, byteCountMax: plain.count).elementsEqual(plain) == true)
        #expect(packing.decompress(stream, byteCountMax: 1_000) == Array(plain.prefix(1_000)))
        #expect(
            packing.decompress([], byteCountMax: 1_000).isEmpty
                && packing.decompress([1, 2, 3, 4, 5, 6], byteCountMax: 1_000).isEmpty)
        let half = Array(stream.prefix(stream.count / 2))
        for damaged in [half, half + [UInt8](repeating: 0xFF, count: half.count)] {
            let good = zip(packing.decompress(damaged, byteCountMax: 4 << 20), plain).prefix { $0 == $1 }.count
            #expect((plain.count / 3..<plain.count).contains(good))
        }
    }

    @Test(
        "a full file is compressed, and deleted once it is old and no longer needed",
        arguments: [TrailCompression.zlib, .zstd])
    func files(packing: TrailCompression) throws {
        let now = Atomic<Int64>(0)
        let path = NSTemporaryDirectory() + "/audit-\(AuditID.random())"
        let loop = MultiThreadedEventLoopGroup.singleton.next()
        let trail = try Trail(path: path, key: key, failureMode: .refuse, logger: Logger(label: "test")) {
            now.load(ordering: .relaxed)
        }
        defer {
            trail.close()
            try? FileManager.default.removeItem(atPath: path)
        }
        var long = record
        long.fields.add(.detail, String(repeating: "x", count: 400_000))
        for written in (0..<12).map({ _ in trail.append(long, on: loop) }) { #expect(try written.wait()) }
        try trail.compressClosedFiles(isTimeTrusted: { _ in false })
        #expect(!FileManager.default.fileExists(atPath: path + "/0000000000000001.packed"))
        if packing == .zlib { try packWithZlib(trail) }
        try trail.compressClosedFiles()
        try trail.preallocateSpares()
        let magic = packing == .zlib ? "conclave-packed1" : "conclave-packed2"
        #expect(
            FileManager.default.contents(atPath: path + "/0000000000000001.packed")?.starts(with: magic.utf8) == true)

        func oldest(day: Int64, needed: UInt64, isConfirmed: Bool = true) throws -> UInt64 {
            now.store(day * 86_400_000, ordering: .relaxed)
            _ = try trail.prune(to: Retention(), keepingFrom: needed, on: loop, isTimeTrusted: { _ in isConfirmed })
            var check = Verification(against: trail.head)
            while !check.isDone { check = try trail.verify(check) }
            #expect(check.findings.isEmpty)
            return check.first
        }
        #expect(try oldest(day: 401, needed: 11, isConfirmed: false) == 1)
        #expect(try trail.prune(to: Retention(), keepingFrom: 11, on: loop, mayPruneByAge: { _ in false }) > 0)
        #expect(
            try [oldest(day: 400, needed: 11), oldest(day: 401, needed: 10), oldest(day: 401, needed: 11)] == [
                1, 1, 11,
            ])
    }
}
