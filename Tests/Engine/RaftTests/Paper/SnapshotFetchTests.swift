import Testing

@testable import Raft

/// `spec/raft.md` C16. The retry interval is 40 ms.
struct SnapshotFetchTests {
    private static let chunkCount: UInt64 = 20

    /// Plays a leader that answers every request over a link that carries one chunk at a time.
    ///
    /// - Returns: How many chunks the leader has sent; nil if the fetch does not end.
    private func sentChunkCount(millisecondsPerChunk: UInt64, losing lost: Set<Int> = []) throws -> Int? {
        var core = try PaperCluster("cluster 1 2 3\nlead 1").core(3)
        let start = core.clock
        let image = SnapshotImage(last: EntryID(term: Term(1), index: LogIndex(9)), fingerprint: 1)
        let meta = SnapshotMeta(
            image: image, membership: core.membership, membershipIndex: .zero, byteCount: Self.chunkCount)
        var rng = FixedJitter(milliseconds: 0)
        var link: [(arrival: UInt64, offset: UInt64)] = []
        var sentCount = 0
        func fromLeader(_ payload: Message.Payload) -> Input {
            .message(Message(from: NodeID(1), to: NodeID(3), term: Term(1), payload: payload))
        }
        for now in stride(from: 0 as UInt64, to: 60_000, by: 10) {
            var inputs = [fromLeader(.snapshotOffer(meta)), .tick]
            if let next = link.first, next.arrival <= now {
                link.removeFirst()
                let isLast = next.offset + 1 == Self.chunkCount
                inputs.append(
                    fromLeader(
                        .snapshotChunk(SnapshotChunk(image: image, offset: next.offset, bytes: [0], isLast: isLast))))
            }
            while !inputs.isEmpty {
                var effects = Effects()
                core.step(
                    inputs.removeFirst(), now: start + .milliseconds(now), log: TestDisk(), rng: &rng, into: &effects)
                for case .store(let chunk) in effects.snapshots {
                    if chunk.isLast { return sentCount }
                    inputs.append(.snapshotChunkStored(image, next: chunk.offset + 1, isComplete: false))
                }
                for case .snapshotRequest(_, let offset) in effects.messages.map(\.message.payload) {
                    sentCount += 1
                    if !lost.contains(sentCount) {
                        link.append(((link.last?.arrival ?? now) + millisecondsPerChunk, offset))
                    }
                }
            }
        }
        return nil
    }

    @Test(arguments: [(10, 20), (60, 21), (110, 21), (560, 24)] as [(UInt64, Int)])
    func `a slow link repeats only the first chunks`(millisecondsPerChunk: UInt64, sentCountMax: Int) throws {
        let sentCount = try #require(try sentChunkCount(millisecondsPerChunk: millisecondsPerChunk))
        #expect(sentCount <= sentCountMax)
    }

    @Test func `a lost chunk is requested again`() throws {
        #expect(try sentChunkCount(millisecondsPerChunk: 10, losing: [1, 5, 6, 7]) == 24)
    }
}
