import FoundationEssentials
import Testing

@testable import AuditRecords

@testable import AuditTrail

@testable import Crypto

@Suite("Copies of an audit chain")
final class TrailCopyTests {
    private let key = HMACKey([UInt8](repeating: 7, count: 32).span.bytes)
    private let folder = FileManager.default.temporaryDirectory.path + "/conclave-copies-" + UUID().uuidString
    private let chain = ChainID(node: 1)

    init() throws {
        try FileManager.default.createDirectory(atPath: folder + "/copies", withIntermediateDirectories: true)
    }
    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private var original: TrailDirectory { TrailDirectory(path: folder + "/original", key: key) }
    private func openCopies() -> TrailCopies { TrailCopies(path: folder + "/copies") { [key] _ in key } }

    /// Adds a file with `count` records to the original trail.
    private func write(_ count: Int, after head: ChainHead, byteCount: Int = 10, filler: String = "x") throws
        -> ChainReader
    {
        var writer = ChainWriter(original, after: head)
        for _ in 0..<count {
            var record: [UInt8] = []
            AuditRecord(
                AuditFields(.read, operation: "X", ["text": String(repeating: filler, count: byteCount)]), at: 5
            )
            .write(
                to: &record)
            try record.withUnsafeBytes { try writer.write([$0.part(from: 4)]) }
        }
        return ChainReader(directory: original, firstRecord: 1, head: writer.head)
    }

    /// Brings `copy` up to date with `source`.
    ///
    /// - Returns: The batches that were transferred.
    @discardableResult
    private func fetch(_ copy: TrailCopy, from source: ChainReader) throws -> [CopyBatch] {
        var batches: [CopyBatch] = []
        while case let batch = try source.batch(after: copy.position), !batch.bytes.isEmpty {
            try copy.store(batch)
            batches.append(batch)
        }
        return batches
    }

    private func numbers(in copy: TrailCopy) throws -> [UInt64] {
        try copy.reader.search(AuditQuery(), from: 1, limit: .max).entries(of: 1).map(\.head.count)
    }

    private func findings(in copy: TrailCopy, anchor: ChainHead = .empty) throws -> [UInt64] {
        var check = Verification(against: anchor)
        while !check.isDone { check = try copy.verify(check) }
        return check.findings.map(\.record)
    }

    @Test("a copy has the original's bytes, fetched in batches of bounded size")
    func sameBytes() throws {
        let source = try write(8, after: .empty, byteCount: 200_000)
        let copy = try openCopies().open(chain, anchoredCount: 0)
        let batches = try fetch(copy, from: source)
        #expect(batches.count == 3 && batches.allSatisfy { $0.bytes.count <= CopyBatch.byteCountMax })
        let file = TrailFile(firstRecord: 1, lastRecord: 8)
        #expect(try original.content(of: file).bytes.starts(with: try copy.directory.content(of: file).bytes))
        #expect(copy.reader.head == source.head)
        #expect(try openCopies().open(chain, anchoredCount: 0).reader.head == source.head)
    }

    @Test func `zeros in a record do not end a copy`() throws {
        let source = try write(8, after: .empty, byteCount: 200_000, filler: "\0")
        let copy = try openCopies().open(chain, anchoredCount: 0)
        #expect(try fetch(copy, from: source).count == 3)
        #expect(try copy.reader.head == source.head && findings(in: copy, anchor: source.head) == [])
    }

    @Test("a compressed file is copied as is, and replaces a partial copy")
    func packedFile() throws {
        let first = try write(5, after: .empty)
        let copy = try openCopies().open(chain, anchoredCount: 0)
        try fetch(
            copy, from: ChainReader(directory: original, firstRecord: 1, head: try #require(try first.head(at: 3))))
        let source = try write(2, after: first.head)
        try original.compressFile(TrailFile(firstRecord: 1, lastRecord: 5), at: 77)
        #expect(try fetch(copy, from: source).map(\.isCompressed) == [true, false])
        #expect(try copy.directory.summary(of: TrailFile(firstRecord: 1, lastRecord: 5))?.compressedAt == 77)
        #expect(try numbers(in: copy) == Array(1...7) && findings(in: copy, anchor: first.head) == [])
    }

    @Test("an altered or repeated batch is refused")
    func refusal() throws {
        let source = try write(3, after: .empty)
        let copy = try openCopies().open(chain, anchoredCount: 0)
        let batch = try source.batch(after: copy.position)
        var changed = batch
        changed.bytes[changed.bytes.count - 20] ^= 1
        #expect(throws: TrailCopy.Refusal.notAuthentic) { try copy.store(changed) }
        try copy.store(batch)
        #expect(throws: TrailCopy.Refusal.notAuthentic) { try copy.store(batch) }
    }

    @Test("records that the source replaced are kept as a branch, and contradict its anchor")
    func branch() throws {
        let old = try write(6, after: .empty)
        let copies = openCopies()
        let copy = try copies.open(chain, anchoredCount: 0)
        let common = try #require(try old.head(at: 4))
        try fetch(copy, from: old)
        let source = try write(3, after: common)
        #expect(try source.batch(after: copy.position).diverges)
        try copy.checkAnchor(with: try #require(try source.head(at: 5)))
        #expect(copy.storedChain(onNode: 2).contradictsAnchor)

        let branch = try #require(try copies.branch(copy, after: common))
        try fetch(copy, from: source)
        #expect(try numbers(in: branch) == [5, 6] && branch.reader.head == old.head && findings(in: branch) == [])
        #expect(try numbers(in: copy) == Array(1...7) && findings(in: copy, anchor: source.head) == [])
        #expect(Set(try openCopies().chainIDsOnDisk()) == [chain, branch.chain])
    }

    @Test("a pruned copy is not fetched again, and a missing file is detected")
    func retention() throws {
        let source = try write(2, after: try write(2, after: try write(2, after: .empty).head).head)
        let copies = openCopies()
        let copy = try copies.open(chain, anchoredCount: 0)
        try fetch(copy, from: source)
        _ = try copies.compressClosedFiles(at: 100) { _ in true }
        var deleted: [ClosedRange<UInt64>] = []
        let sizes = try copy.reader.files().map { try #require(try copy.directory.summary(of: $0)).fileByteCount }
        _ = try copies.prune(toByteCount: sizes[1] + sizes[2], expiryTime: 100) { _, records, _ in
            deleted.append(records)
        }
        #expect(try deleted == [1...2] && findings(in: copy) == [])
        try FileManager.default.moveItem(atPath: copy.directory.path(3, "packed"), toPath: folder + "/away")
        #expect(try findings(in: copy) == [3])
        _ = try copies.prune(toByteCount: .max, expiryTime: 101) { _, _, _ in }
        let reopened = try openCopies().open(chain, anchoredCount: 0)
        #expect(try reopened.storedChain(onNode: 2).isEmpty && fetch(reopened, from: source).isEmpty)
    }
}
