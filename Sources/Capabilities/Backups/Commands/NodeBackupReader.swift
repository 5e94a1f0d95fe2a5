internal import CommandLine
internal import Crypto
internal import Node
internal import Operator
internal import Processes
internal import State
internal import Telemetry

/// Reads the cluster's continuous backup through the admin socket.
struct NodeBackupReader: BackupReader {
    /// How long to wait for the latest changes. They are normally shipped within ten seconds.
    private static let shippingTimeout = Duration.seconds(30)

    let address: String
    /// The cluster's last log entry when the reader was created.
    let committedIndex: UInt64
    private let schedule: SnapshotName
    private let client: AdminClient
    private let reserve: (directory: String, byteCount: Int)

    /// - Returns: Nil if the cluster ships no changes.
    init?(of cluster: RunningCluster) throws {
        client = cluster.client
        reserve = cluster.reserve
        guard try DescribeBackups().send(client).continuous == true else { return nil }
        let location = try client.send(LocateBackupRequest())
        guard let schedule = SnapshotName(of: location.timeline + "0") else { return nil }
        self.schedule = schedule
        address = location.address
        committedIndex = location.committedIndex
    }

    /// Finds the snapshot from which the shipped changes lead to `point`. For a time after the last change, that is the
    /// latest state.
    ///
    /// - Parameter mustReachPresent: Whether the changes after `point` are needed too.
    func findSnapshot(for point: RestorePoint, mustReachPresent: Bool = false) async throws -> (
        catalog: BackupCatalog, name: String, series: BackupSeries
    ) {
        if case .time(let time) = point, time > WallClock.now {
            throw CommandFailure("\(time.rfc3339) is in the future; check its time zone")
        }
        if !mustReachPresent, case .time(let time) = point {
            let catalog = try await BackupCatalog(self, cluster: schedule.cluster)
            let ownRanges = catalog.ranges.filter { $0.schedule == schedule }.map(\.range)
            if time < schedule.start || ownRanges.last.map({ time <= $0.end }) == true {
                let isOwn = ownRanges.contains { $0.start <= time }
                let name = try catalog.snapshot(for: point, in: isOwn ? schedule : nil)
                return (catalog, name, catalog.series(of: SnapshotName(of: name) ?? schedule))
            }
        }
        try await waitUntilShipped(needsEveryChange: mustReachPresent)
        var catalog = try await BackupCatalog(self, prefix: schedule.prefix)
        // The last period lasts until now, however old its last file is.
        catalog.preferPeriod(of: .max, in: schedule)
        var reachablePoint = point
        if case .time(let givenTime) = point, let end = catalog.ranges.last?.range.end {
            let time = mustReachPresent ? catalog.roundedUpToRange(givenTime) : givenTime
            reachablePoint = .time(min(time, end))
            if mustReachPresent {
                // Only the message for a time before this series needs the other series.
                let isEarlier = catalog.ranges.allSatisfy { time < $0.range.start }
                try (isEarlier ? await BackupCatalog(self, cluster: schedule.cluster) : catalog)
                    .requireHistory(since: min(time, end), in: schedule)
            }
        }
        return (catalog, try catalog.snapshot(for: reachablePoint, in: schedule), catalog.series(of: schedule))
    }

    /// - Parameter needsEveryChange: Whether to wait for changes that a newer snapshot has overtaken.
    private func waitUntilShipped(needsEveryChange: Bool) async throws {
        let deadline = ContinuousClock.now + Self.shippingTimeout
        var hasAnnounced = false
        while true {
            let series = try await BackupSeries(schedule, in: self) { _ in committedIndex }
            if let base = series.bases.last {
                if series.segments.last?.lastIndex ?? 0 >= committedIndex { return }
                // After the deadline, the missing changes are a gap, which the replay reports.
                let isSnapshotEnough = !needsEveryChange || series.bases.count == 1 || .now >= deadline
                if base.index >= committedIndex, isSnapshotEnough { return }
            }
            guard .now < deadline else { break }
            if !hasAnnounced { FileHandles.printToStandardError("Waiting for the backup to get the latest changes.") }
            hasAnnounced = true
            try await Task.sleep(for: .milliseconds(300))
        }
        let status = try DescribeBackups().send(client)
        let cause = status.lag?.failure ?? status.saveFailure ?? "'conclave status' shows why"
        throw CommandFailure("the backup in '\(address)' lags, and lacks the latest changes (\(cause))")
    }

    // MARK: BackupReader

    func list(_ prefix: String) async throws -> [(name: String, byteCount: Int)] {
        try await runBlocking { try client.send(ListSnapshotFilesRequest(prefix: prefix)) }.map { ($0.name, $0.bytes) }
    }

    func fetch(_ name: String) async throws -> LocalSnapshot {
        let byteCount = try await list(name).first { $0.name == name }?.byteCount ?? 0
        return try await runBlocking {
            try InsufficientScratchSpace.check(
                reserve.directory, for: min(byteCount, 1 << 60), keepingFree: reserve.byteCount)
            let file = try UnlinkedFile(in: reserve.directory)
            try client.sendRequest(ReadSnapshotFileRequest(name: name)) {
                try file.append(SecretBytes(copying: $0))
            }
            return LocalSnapshot(address: address(of: name), path: file.path, file: file)
        }
    }

    func listChangeFiles(_ prefix: String, after start: String) async throws -> [ChangeFile] {
        try await runBlocking { try client.send(ListChangeFilesRequest(prefix: prefix, after: start)) }.map {
            ChangeFile(name: $0)
        }
    }

    func readChangeFile(_ name: String) async throws -> [UInt8] {
        do {
            return try await runBlocking {
                try client.send(ReadChangeFileRequest(name: name)).withUnsafeBytes { [UInt8]($0) }
            }
        } catch {
            throw StoreAccessFailure(description: "\(error)")
        }
    }
}
