import FoundationEssentials
import Testing

@testable import AuditRecords
@testable import AuditTrail
@testable import Crypto

@Suite("Records that a leader wrote for a removed node")
final class SubstituteRecordTests {
    private struct Trails: ClusterTrails {
        var readers: [UInt64: ChainReader] = [:]
        var nodeReadFromCopy: UInt64?

        func chainKeys() -> [UInt64] { [1, 2, 3] }
        func search(_ query: AuditQuery, on node: UInt64, from start: UInt64, limit: Int) throws -> AuditPage {
            guard let reader = readers[node] else { throw CancellationError() }
            var page = try reader.search(query, from: start, limit: limit)
            if node == nodeReadFromCopy { page.gap = TrailGap(node: node, text: "it is down", isFailure: true) }
            return page
        }
    }

    private let folder = FileManager.default.temporaryDirectory.path + "/conclave-substitutes-" + UUID().uuidString
    private var trails = Trails()

    /// Node 3 was removed, and nodes 2 and 1 have led in turn.
    init() throws {
        try FileManager.default.createDirectory(atPath: folder, withIntermediateDirectories: true)
        let original = AuditFields(.write, operation: "PutSecretValue")
        var substitute = original.with(.ok)
        substitute.markAsSubstitute(forRemovedNode: 3, term: 8)
        var later = original.with(.ok)
        later.markAsSubstitute(forRemovedNode: 3, term: 9)
        try write([(1, substitute), (2, substitute), (3, substitute), (3, substitute)], on: 2)
        try write((1...4).map { ($0, later) }, on: 1)
        try write([(1, original.with(.ok)), (2, original.with(.unknown))], on: 3)
    }

    deinit { try? FileManager.default.removeItem(atPath: folder) }

    private func write(_ records: [(request: UInt64, fields: AuditFields)], on node: UInt64) throws {
        let key = [UInt8]([7]).withUnsafeBytes { HMACKey($0.bytes) }
        let directory = TrailDirectory(path: "\(folder)/\(node)", key: key)
        var writer = ChainWriter(directory, after: .empty)
        var queued = QueuedRecords()
        for (request, fields) in records {
            queued.append(AuditRecord(fields, at: Int64(request), requestID: AuditID(high: 0, low: request)))
        }
        try queued.withEach { try writer.write($0) }
        trails.readers[node] = ChainReader(directory: directory, firstRecord: 1, head: writer.head)
    }

    /// Returns `request@node` for each match. Starts a new search for each, as a client that pages does.
    private func search(_ query: AuditQuery, before ends: [UInt64: UInt64] = [:]) async throws -> [String] {
        var found: [String] = []
        var positions: [UInt64: UInt64] = [:]
        while true {
            var search = try ClusterSearch(query, in: trails, from: positions, pageSize: 2)
            search.endRecordByNode = ends
            guard let entry = await search.next() else { return found.sorted() }
            found.append("\(entry.record.requestID.low)@\(entry.node)")
            positions = search.positions
        }
    }

    @Test("a search shows each write once, and also the correction of an unknown outcome", arguments: [false, true])
    func once(isNewestFirst: Bool) async throws {
        var query = AuditQuery()
        query.isNewestFirst = isNewestFirst
        #expect(try await search(query) == ["1@3", "2@2", "2@3", "3@2", "4@1"])
    }

    @Test("a search shows each write once while any node is down", arguments: [1, 2, 3] as [UInt64])
    func onceWithCopy(node: UInt64) async throws {
        trails.nodeReadFromCopy = node
        #expect(try await search(AuditQuery()) == ["1@3", "2@2", "2@3", "3@2", "4@1"])
    }

    @Test func `a record that the search does not cover hides no substitute`() async throws {
        let substitutes = ["1@2", "2@2", "3@2", "4@1"]
        var query = AuditQuery()
        query.field = .detail
        #expect(try await search(query) == substitutes)
        #expect(try await search(AuditQuery(), before: [3: 1]) == substitutes)
        trails.readers[3] = nil
        #expect(try await search(AuditQuery()) == substitutes)
    }

    @Test func `a tally counts what a search shows`() async throws {
        var total = AuditTally()
        for (node, reader) in trails.readers {
            let json = try JSONEncoder().encode(try reader.tally(.calls, of: AuditQuery(), from: 1))
            var step = try JSONDecoder().decode(AuditTally.self, from: json)
            await step.subtractDuplicates(in: node, matching: AuditQuery(), of: trails)
            total.add(step)
        }
        #expect(Array(total.calls.values) == [5])
    }
}
