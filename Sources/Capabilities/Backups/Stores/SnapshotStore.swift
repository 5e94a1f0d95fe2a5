internal import State

/// Where snapshots are kept: a directory that the nodes share, or S3. Schedule, drills and pruning know nothing else of either.
protocol SnapshotStore: Sendable {
    /// As the operator named it, without a slash at the end.
    var address: String { get }
    /// What to ask an operator whose snapshot is not there.
    var doubt: String { get }
    /// How long a node waits before it looks again at a store that was in order.
    var restBetweenLooks: Swift.Duration { get }

    /// A quick look, which throws if the store cannot be used or does not answer.
    func reach() async throws
    /// The same, and whether the store has this snapshot.
    func has(_ name: String) async throws -> Bool
    /// The files whose names have this beginning, in any order.
    func list(_ beginning: String) async throws -> [(name: String, byteCount: Int)]

    /// Stores a snapshot, and reads it back. No incomplete one ever has the name.
    ///
    /// - Parameter write: Writes a whole, verified snapshot to the path. It blocks.
    func save(_ name: String, write: @escaping @Sendable (_ path: String) throws -> SnapshotSummary) async throws -> SnapshotSummary
    /// Makes a snapshot readable on this machine.
    func fetch(_ name: String) async throws -> LocalSnapshot
    func delete(_ name: String) async throws
    /// Discards what interrupted saves have left beside the files of ``list(_:)``.
    func discardUnfinished(_ beginning: String, where isAbandoned: (_ name: String) -> Bool) async throws
}

extension SnapshotStore {
    func address(of name: String) -> String { "\(address)/\(name)" }
}

/// A snapshot that this process can read for as long as it holds the value.
struct LocalSnapshot: Sendable {
    /// As the operator knows it.
    let address: String
    let path: String
    /// Keeps a download.
    var file: NamelessFile?
}
