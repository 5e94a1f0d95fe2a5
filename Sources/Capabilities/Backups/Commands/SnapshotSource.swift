internal import CommandLine
internal import Glibc
internal import Node
internal import S3
internal import State
internal import Telemetry

/// The snapshot that an operator gives a command to read: a file or an S3 object, or else a directory or an S3 prefix,
/// which selects its newest snapshot.
struct SnapshotSource {
    static let help =
        "The snapshot: a file or s3://BUCKET/KEY; or a directory or s3://BUCKET/PREFIX/, for the newest scheduled one there."

    let text: String
    let s3: S3Options

    /// - Parameter cluster: For a prefix, the cluster whose newest snapshot is used. If nil, the prefix must hold
    ///   snapshots of only one cluster.
    /// - Parameter directory: Where a download is stored, in an unlinked temporary file.
    /// - Parameter reserveByteCount: The disk space that a download must leave free there.
    func fetch(of cluster: String? = nil, into directory: String, keepingFree reserveByteCount: Int = 0) async throws
        -> LocalSnapshot
    {
        guard S3Address.hasScheme(by: text) || isDirectory else {
            return LocalSnapshot(address: text, path: try Self.regularFilePath(text))
        }
        let (store, name) = try locate(scratchDirectory: directory, keepingFree: reserveByteCount)
        let progress = ProgressLine("Downloading the snapshot")
        defer { progress.end() }
        guard let name else { return try await fetchNewest(in: store, of: cluster) }
        guard try await store.retryingAfterThrottling({ try await store.contains(name) }) else {
            throw CommandFailure(
                "there is no '\(text)'; for the newest snapshot under a prefix, end the address with '/'")
        }
        return try await store.fetch(name)
    }

    /// Finds the snapshot from which the shipped changes lead to `point`.
    func findSnapshot(
        for point: RestorePoint, of cluster: String? = nil, into directory: String,
        keepingFree reserveByteCount: Int = 0
    ) async throws -> (catalog: BackupCatalog, name: String, series: BackupSeries) {
        var (store, name) = try locate(scratchDirectory: directory, keepingFree: reserveByteCount)
        if let fileName = name, SnapshotName.time(in: fileName) == nil {
            guard S3Address.hasScheme(by: text) else {
                _ = try Self.regularFilePath(text)
                throw CommandFailure(
                    "'\(text)' is not a scheduled snapshot, so no changes follow it; with a time, give the "
                        + "schedule's directory or s3://BUCKET/PREFIX/")
            }
            (store, name) = (try self.store(scratchDirectory: directory, keepingFree: reserveByteCount), nil)
        }
        let progress = ProgressLine("Listing the backup")
        defer { progress.end() }
        var catalog = try await BackupCatalog(store, cluster: cluster)
        if let name, let schedule = SnapshotName(of: name) {
            catalog.preferPeriod(of: catalog.series(of: schedule).base(of: name)?.index, in: schedule)
        }
        let snapshot = try catalog.snapshot(for: point, named: name)
        guard catalog.snapshots.contains(snapshot), let schedule = SnapshotName(of: snapshot) else {
            throw CommandFailure("there is no '\(text)'; 'conclave operator snapshot list' shows the snapshots")
        }
        if point == .latest, let warning = catalog.unrestorableChangesWarning(after: schedule) {
            progress.end()
            FileHandles.warn(warning)
        }
        if point == .latest, name == nil, let warning = catalog.otherHistoryWarning(beside: schedule) {
            progress.end()
            FileHandles.warn(warning)
        }
        return (catalog, snapshot, catalog.series(of: schedule))
    }

    /// Returns the store that has the snapshot, and the snapshot's name unless the text names only the store.
    func locate(scratchDirectory: String, keepingFree reserveByteCount: Int = 0) throws -> (
        store: any SnapshotStore, name: String?
    ) {
        let slash = text.lastIndex(of: "/")
        let isBucket = S3Address.hasScheme(by: text) && text.count { $0 == "/" } == 2
        guard !isBucket, !text.hasSuffix("/"), !isDirectory else {
            return (try store(scratchDirectory: scratchDirectory, keepingFree: reserveByteCount), nil)
        }
        if S3Address.hasScheme(by: text) { _ = try s3Address() }
        let folder = SnapshotSource(text: slash.map { String(text[...$0]) } ?? ".", s3: s3)
        return (
            try folder.store(scratchDirectory: scratchDirectory, keepingFree: reserveByteCount),
            slash.map { String(text[$0...].dropFirst()) } ?? text
        )
    }

    /// Takes the whole text as a directory or a prefix.
    func store(scratchDirectory: String, keepingFree reserveByteCount: Int = 0) throws -> any SnapshotStore {
        guard S3Address.hasScheme(by: text) else {
            guard isDirectory else {
                throw CommandFailure("'\(text)' is neither a directory nor an address like s3://BUCKET/PREFIX/")
            }
            return DirectoryStore(address: text.count > 1 && text.hasSuffix("/") ? String(text.dropLast()) : text)
        }
        return S3Store(
            folder: S3Folder(try s3Address(), try s3.makeSettings()), scratchDirectory: scratchDirectory,
            reserveFreeByteCount: reserveByteCount)
    }

    private func s3Address() throws -> S3Address {
        try RawSetting(text: text, origin: "the address").parse(S3Address.parse)
    }

    private var isDirectory: Bool {
        var status = stat()
        return stat(text, &status) == 0 && status.st_mode & S_IFMT == S_IFDIR
    }

    private func fetchNewest(in store: any SnapshotStore, of cluster: String?) async throws -> LocalSnapshot {
        let catalog = try await BackupCatalog(snapshotsIn: store, cluster: cluster)
        guard let first = catalog.snapshots.first else {
            throw CommandFailure(
                "'\(text)' has no scheduled snapshot\(cluster == nil ? "" : " of this cluster"); check the address")
        }
        if catalog.allSeries.isEmpty, catalog.snapshots == [first] { return try await store.fetch(first) }
        guard let name = catalog.latestSeries.flatMap(catalog.newestSnapshot) else {
            throw catalog.ambiguity(of: "snapshots")
        }
        if let schedule = SnapshotName(of: name), catalog.allSeries.contains(where: { $0.writerLabel != nil }),
            let warning = catalog.otherHistoryWarning(beside: schedule)
        {
            FileHandles.warn(warning)
        }
        let address = store.address(of: name)
        if !catalog.intactSnapshots.contains(name) {
            FileHandles.warn(
                "'\(address)' does not have the size with which it was saved. With --at latest, a restore starts from an older snapshot."
            )
        }
        if let savedAt = SnapshotName.savedAt(name),
            savedAt > WallClock.now.adding(milliseconds: CommitTimes.skewTolerance)
        {
            FileHandles.warn(
                "'\(address)' is dated ahead of this machine's clock, so it may not be the newest snapshot.")
        }
        var snapshot = try await store.fetch(name)
        snapshot.chosenFrom = catalog
        return snapshot
    }

    /// Resolves symbolic links, and checks that the path is a regular file.
    private static func regularFilePath(_ file: String) throws(CommandFailure) -> String {
        var status = stat()
        guard file != "-", stat(file, &status) != 0 || status.st_mode & S_IFMT == S_IFREG else {
            throw CommandFailure(
                "'\(file)' is not a regular file, and a snapshot is read more than once; save it to a file first, or name one in a directory"
            )
        }
        guard let path = SnapshotTarget.resolve(file) else {
            throw CommandFailure("cannot open '\(file)': \(String(cString: strerror(errno)))")
        }
        return path
    }
}
