internal import CommandLine
internal import Glibc
internal import S3

/// The snapshot that an operator gives a command to read: a file, an S3 object, or an S3 prefix, which selects its
/// newest snapshot.
struct SnapshotSource {
    static let help =
        "The snapshot: a file, s3://BUCKET/KEY, or s3://BUCKET/PREFIX/ for the newest scheduled one there."

    let text: String
    let s3: S3Options

    /// - Parameter cluster: For a prefix, the cluster whose newest snapshot is used. If nil, the prefix must hold
    ///   snapshots of only one cluster.
    /// - Parameter directory: Where a download is stored, in an unlinked temporary file.
    /// - Parameter reserveByteCount: The disk space that a download must leave free there.
    func fetch(of cluster: String? = nil, into directory: String, keepingFree reserveByteCount: Int = 0) async throws
        -> LocalSnapshot
    {
        guard S3Address.hasScheme(by: text) else {
            return LocalSnapshot(address: text, path: try Self.regularFilePath(text))
        }
        let address = try RawSetting(text: text, origin: "the snapshot").parse(S3Address.parse)
        let object = text.hasSuffix("/") ? nil : address.object
        let store = S3Store(
            folder: S3Folder(object?.folder ?? address, try s3.makeSettings()), scratchDirectory: directory,
            reserveFreeByteCount: reserveByteCount)
        let progress = ProgressLine("Downloading the snapshot")
        defer { progress.end() }
        guard let name = object?.name else {
            return try await store.fetch(try await newestSnapshotName(in: store, of: cluster))
        }
        guard try await store.contains(name) else {
            throw CommandFailure(
                description: "there is no '\(text)'; for the newest snapshot under a prefix, end the address with '/'")
        }
        return try await store.fetch(name)
    }

    private func newestSnapshotName(in store: S3Store, of cluster: String?) async throws -> String {
        let snapshots = try await ListSnapshots.allSnapshots(in: store, of: cluster)
        guard let newest = snapshots.first else {
            throw CommandFailure(
                description:
                    "'\(text)' has no scheduled snapshot\(cluster == nil ? "" : " of this cluster"); check the address")
        }
        guard SnapshotName.isSuccessor(newest.file, of: snapshots.map(\.file)) else {
            throw CommandFailure(
                description: "'\(text)' has snapshots of several clusters, or of a cluster and its restored copy; "
                    + "name one that 'conclave operator snapshot list' shows for this address")
        }
        return newest.file
    }

    /// Resolves symbolic links, and checks that the path is a regular file.
    private static func regularFilePath(_ file: String) throws(CommandFailure) -> String {
        var status = stat()
        guard file != "-", stat(file, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
            throw CommandFailure(
                description:
                    "'\(file)' is not a regular file, and a snapshot is read more than once; save it to a file first, or name one in a directory"
            )
        }
        guard let path = SnapshotTarget.resolve(file) else {
            throw CommandFailure(description: "cannot open '\(file)': \(String(cString: strerror(errno)))")
        }
        return path
    }
}
