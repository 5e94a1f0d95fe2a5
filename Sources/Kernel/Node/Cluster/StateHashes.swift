internal import Crypto
internal import Synchronization

/// What this node's state was after some recent entries, to be compared with other nodes' (`spec/raft.md` C10). Safe from any thread.
///
/// There are two kinds. What the hash over all changes covers follows the cluster's ``FeatureLevel``. The checksum of
/// the stored rows also shows a difference that was there before the nodes began to keep checksums.
final class StateHashes: Sendable {
    typealias Mark = NodeStatus.StateHash

    /// How the states of two nodes compare after one entry.
    struct Comparison: Equatable {
        let index: UInt64
        let isEqual: Bool
    }

    private struct Marks {
        var changes: [Mark] = []
        var commits: [Mark] = []
        var periodic: [Mark] = []
    }

    private static let countMax = 64
    /// Of each kind of checksum in a status. The receiver has the longer list.
    private static let sentCountMax = 3

    private let marks = Mutex(Marks())
    /// Set while another node's state differs from this one. No snapshot is made then, since nobody knows which is right.
    let isDisputed = Atomic(false)

    /// The apply thread has passed an entry whose index all nodes mark.
    func add(_ hash: Digest, at index: UInt64) { marks.withLock { Self.append(Mark(index: index, hash: hash.hex), to: &$0.changes) } }

    /// See `Applier.Listener.onChecksum`.
    func add(checksum: UInt64, at index: UInt64, isPeriodic: Bool) {
        let mark = Mark(index: index, hash: String(checksum, radix: 16))
        marks.withLock { if isPeriodic { Self.append(mark, to: &$0.periodic) } else { Self.append(mark, to: &$0.commits) } }
    }

    private static func append(_ mark: Mark, to list: inout [Mark]) {
        list.append(mark)
        if list.count > countMax { list.removeFirst() }
    }

    /// The hashes over all changes.
    var all: [Mark] { marks.withLock { $0.changes } }

    var lastCommit: (index: UInt64, checksum: UInt64)? {
        marks.withLock { $0.commits.last }.flatMap { mark in UInt64(mark.hash, radix: 16).map { (mark.index, $0) } }
    }

    var recentChecksums: [Mark] { marks.withLock { $0.periodic.suffix(Self.sentCountMax) + $0.commits.suffix(Self.sentCountMax) } }

    private var checksums: [Mark] { marks.withLock { $0.periodic + $0.commits } }

    /// Compares at the latest entry that both nodes have marked. Nil if there is none, or if it tells nothing new.
    func compare(checksums theirs: [Mark]) -> Comparison? {
        let hashes = Dictionary(checksums.map { ($0.index, $0.hash) }) { $1 }
        guard let mark = theirs.filter({ hashes[$0.index] != nil }).max(by: { $0.index < $1.index }) else { return nil }
        return Comparison(index: mark.index, isEqual: hashes[mark.index] == mark.hash)
    }

    /// The first index at which so many others agree on a state that is not ours that they are a majority of the voters.
    ///
    /// - Parameter others: What the other voters say; they may be fewer than there are.
    func divergence(from others: [[Mark]], voterCount: Int) -> UInt64? { Self.divergence(of: all, from: others, voterCount: voterCount) }

    /// The same by the checksums of the rows.
    func divergence(fromChecksums others: [[Mark]], voterCount: Int) -> UInt64? {
        Self.divergence(of: checksums, from: others, voterCount: voterCount)
    }

    private static func divergence(of own: [Mark], from others: [[Mark]], voterCount: Int) -> UInt64? {
        for mine in own {
            let theirs = others.compactMap { hashes in hashes.first { $0.index == mine.index }?.hash }.filter { $0 != mine.hash }
            if theirs.contains(where: { candidate in theirs.count { $0 == candidate } > voterCount / 2 }) { return mine.index }
        }
        return nil
    }
}
