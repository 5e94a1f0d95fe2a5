import Node
import State

@testable import Backups

/// Builds the listing of one schedule's files. Times are in seconds after an arbitrary date.
struct StoredSeries {
    static let keys = KeyringVersion(terms: 1...1, seals: "ab")

    let schedule: SnapshotName
    var snapshots: [(name: String, byteCount: Int)] = []
    var files: [ChangeFile] = []

    /// Starts with a snapshot, and one segment of ten entries.
    init(from start: Int64, to end: Int64, index: UInt64 = 10, _ label: TimelineLabel? = nil) {
        schedule = SnapshotName(cluster: "0123abcd", scheduledAt: Self.time(start))
        if let label { add(label, at: index) }
        save(index, at: start)
        ship(index + 1...index + 10, at: end)
    }

    static func time(_ seconds: Int64) -> Timestamp {
        Timestamp(millisecondsSince1970: (1_770_000_000 + seconds) * 1_000)
    }

    var series: BackupSeries { BackupSeries(schedule, files: files) }

    mutating func save(_ index: UInt64, at seconds: Int64, keys: KeyringVersion = Self.keys) {
        let time = Self.time(seconds)
        let base = BaseName(
            index: index, time: time, savedAt: time, keys: keys, snapshotByteCount: 900, byteCount: 90)
        snapshots.append((schedule.fileName(at: time), 900))
        files.append(ChangeFile(name: base.text(in: schedule), byteCount: 90))
    }

    mutating func ship(_ entries: ClosedRange<UInt64>, at seconds: Int64) {
        let name = SegmentName(
            firstIndex: entries.lowerBound, lastIndex: entries.upperBound, time: Self.time(seconds), byteCount: 90)
        files.append(ChangeFile(name: name.text(in: schedule), byteCount: 90))
    }

    mutating func jump(after index: UInt64, from: Int64, to: Int64) {
        files.append(
            ChangeFile(name: ClockJump(index: index, from: Self.time(from), to: Self.time(to)).text(in: schedule)))
    }

    func labelled(_ label: WriterLabel?, at index: UInt64 = 20) -> Self {
        var copy = self
        if let label { copy.files.append(ChangeFile(name: label.text(in: schedule, at: index))) }
        return copy
    }

    mutating func add(_ label: TimelineLabel, at index: UInt64) {
        files.append(ChangeFile(name: label.text(in: schedule, at: index)))
    }
}

extension BackupCatalog {
    init(of stored: StoredSeries...) {
        self.init(
            DirectoryStore(address: "/backups"), listing: stored.flatMap(\.snapshots), files: stored.flatMap(\.files))
    }

    /// Returns nil if the restore would refuse.
    func snapshot(at seconds: Int64? = nil) -> String? {
        try? snapshot(for: seconds.map { .time(StoredSeries.time($0)) } ?? .latest)
    }
}
