internal import CommandLine
internal import State

/// Storage for snapshots: a shared directory or S3. Scheduling, drills and pruning use only this interface.
protocol SnapshotStore: BackupReader {
    /// A troubleshooting question that is shown to the operator when a snapshot is missing.
    var missingSnapshotHint: String { get }
    /// How long a node waits before it probes a healthy store again.
    var probeInterval: Swift.Duration { get }
    /// How long a follower waits before it repeats a successful ``checkWritable(_:)``.
    var writeProbeInterval: Swift.Duration { get }

    /// Probes the store, and throws if it cannot be used or does not answer.
    func checkReachable() async throws
    /// Probes the store like ``checkReachable()``, and returns whether it has this snapshot. Throws if the snapshot's
    /// first byte cannot be read.
    func contains(_ name: String) async throws -> Bool
    /// Writes to the folder of changes, and leaves no file there.
    ///
    /// - Parameter name: A name that no other node uses, and that no listing of a backup matches.
    func checkWritable(_ name: String) async throws
    /// Stores a snapshot and reads it back. An incomplete snapshot never appears under `name`.
    ///
    /// - Parameter write: Writes a complete, verified snapshot to the path. It blocks.
    func save(_ name: String, write: @escaping @Sendable (_ path: String) throws -> SnapshotSummary) async throws
        -> SnapshotSummary
    func delete(_ name: String) async throws

    /// Stores a file in the folder of changes. An incomplete file never appears under `name`.
    func putChangeFile(_ name: String, _ content: [UInt8]) async throws

    func deleteChangeFile(_ name: String) async throws
    /// Discards leftovers of interrupted saves that ``list(_:)`` does not show.
    func discardUnfinished(_ prefix: String, where isAbandoned: (_ name: String) -> Bool) async throws
}

extension SnapshotStore {
    /// Runs a probe. If that fails and a listing succeeds, which waits out throttling, runs it once more.
    func retryingAfterThrottling<Result>(_ probe: () async throws -> Result) async throws -> Result {
        do { return try await probe() } catch {
            guard (try? await list(SnapshotName.commonPrefix(cluster: nil))) != nil else { throw error }
            return try await probe()
        }
    }
}

/// A failure to read a file that may well be intact, so that no command advises doing without the file.
struct StoreAccessFailure: Error, CustomStringConvertible {
    let description: String
    /// Whether the failure may pass by itself.
    var isRetryable = false
}

/// The part of a ``SnapshotStore`` that a restore needs.
protocol BackupReader: Sendable {
    /// The address as configured, without a trailing slash.
    var address: String { get }

    /// Lists the files whose names have this prefix, in any order.
    func list(_ prefix: String) async throws -> [(name: String, byteCount: Int)]

    /// Makes a snapshot readable on this machine.
    func fetch(_ name: String) async throws -> LocalSnapshot

    /// Lists the files in the folder of changes whose names have this prefix and sort after `start`, in any order.
    func listChangeFiles(_ prefix: String, after start: String) async throws -> [ChangeFile]

    /// Reads a file in the folder of changes. Refuses one that is larger than ``LogSegment/byteCountMax``.
    ///
    /// - Throws: ``StoreAccessFailure`` unless the file itself is missing or damaged.
    func readChangeFile(_ name: String) async throws -> [UInt8]
}

extension BackupReader {
    /// The files of the continuous backup have a folder of their own, so that they do not slow down a listing of
    /// snapshots.
    static var changesFolder: String { "changes" }

    func address(of name: String) -> String { "\(address)/\(name)" }

    func address(ofChangeFile name: String) -> String { address(of: "\(Self.changesFolder)/\(name)") }

    func oversizeFailure(_ name: String) -> CommandFailure {
        CommandFailure("'\(address(ofChangeFile: name))' is too large to be a file of a backup")
    }
}

/// A snapshot that this process can read for as long as it holds this value.
struct LocalSnapshot: Sendable {
    /// The address to show to the operator.
    let address: String
    let path: String
    /// Keeps a downloaded file alive.
    var file: UnlinkedFile?
    /// The catalog that chose this snapshot as the newest; nil if the operator has named it.
    var chosenFrom: BackupCatalog?
}
