internal import CommandLine
internal import Encodings
internal import Files
internal import State

/// The naming scheme of scheduled snapshots: `conclave-0123abcd-697e0a00-20260131T235959Z.snapshot`. The parts are the
/// cluster ID, the start of the schedule and the save time, so names sort chronologically.
///
/// The schedule's start distinguishes a cluster's snapshots from those of a restored copy, which has the same ID. Other
/// files in the directory are left alone.
struct SnapshotName: Hashable, Sendable {
    /// The name prefix of one schedule's snapshots.
    let prefix: String
    private static let suffix = ".snapshot"

    init(cluster: String, scheduledAt: Timestamp) {
        prefix =
            Self.commonPrefix(cluster: cluster) + String(scheduledAt.millisecondsSince1970 / 1_000, radix: 16) + "-"
    }

    /// Returns the scheme that a snapshot or a file of changes is named by; nil for other files.
    init?(of name: String) {
        let parts = name.split(separator: "-", maxSplits: 3)
        guard parts.count == 4, name.hasPrefix(Self.commonPrefix(cluster: nil)), UInt32(parts[2], radix: 16) != nil
        else { return nil }
        prefix = String(name.dropLast(parts[3].count))
    }

    /// The name of the ``BackupSeries``, as commands show it.
    var seriesName: String { String(prefix.dropLast()) }

    /// The first digits of the cluster's ID.
    var cluster: String { String(prefix.split(separator: "-")[1]) }

    /// The schedule's start, in whole seconds.
    var start: Timestamp {
        Timestamp(millisecondsSince1970: (Int64(prefix.split(separator: "-")[2], radix: 16) ?? 0) * 1_000)
    }

    /// Returns the name prefix for all schedules of a cluster, or for all clusters if `cluster` is nil.
    static func commonPrefix(cluster: String?) -> String { "conclave-" + (cluster.map { "\($0.prefix(8))-" } ?? "") }

    /// Whether `newest` supersedes all of `names`: they belong to one cluster, and no earlier schedule saved a snapshot
    /// after the schedule of `newest` started. If not, `newest` may come from a restored copy that ran alongside the
    /// original.
    static func isSuccessor(_ newest: String, of names: [String]) -> Bool {
        guard let newestSchedule = SnapshotName(of: newest) else { return names == [newest] }
        return names.allSatisfy { name in
            guard let schedule = SnapshotName(of: name), schedule.cluster == newestSchedule.cluster else {
                return false
            }
            return schedule.start >= newestSchedule.start
                || savedAt(name) ?? newestSchedule.start <= newestSchedule.start
        }
    }

    func fileName(at time: Timestamp) -> String {
        let time = UTCTime(millisecondsSince1970: time.millisecondsSince1970).text.prefix { $0 != "." }
        return prefix + time.filter { $0 != ":" && $0 != "-" } + "Z" + Self.suffix
    }

    /// Returns the files to delete: those older than the oldest kept snapshot, including partial files left by a crash.
    ///
    /// - Parameter names: All file names in the directory.
    /// - Parameter newest: The newest snapshot that counts. A later name comes from a wrong clock, and must not
    ///   displace a good snapshot.
    /// - Parameter intervalSeconds: The schedule's interval. Redundant snapshots from ahead of the schedule go first,
    ///   so that a series of them does not shorten the time that the backup reaches back.
    func obsoleteFiles(
        of names: [String], keeping count: Int, upTo newest: String, intervalSeconds: UInt32 = 0,
        isRedundant: (String) -> Bool = { _ in true }
    )
        -> [String]
    {
        var kept = names.filter { isInSchedule($0) && $0 <= newest }.sorted()
        var redundant: Set<String> = []
        var position = 1
        while kept.count > count, position < kept.count - 1 {
            if isRedundant(kept[position]), let previous = Self.savedAt(kept[position - 1]),
                let next = Self.savedAt(kept[position + 1]),
                next <= previous.adding(milliseconds: Int64(intervalSeconds) * 1_000)
            {
                redundant.insert(kept.remove(at: position))
            } else {
                position += 1
            }
        }
        guard let oldest = kept.suffix(count).first else { return [] }
        return names.filter { name in
            let file = DurableFile.targetName(ofTemporary: name) ?? name
            return isInSchedule(file) && file < oldest || redundant.contains(file)
        }
    }

    static func savedAt(_ name: String) -> Timestamp? { time(in: name).flatMap(Timestamp.init(rfc3339:)) }

    /// Returns the save time in the name of a snapshot of any schedule and cluster, as RFC 3339; nil for other files.
    static func time(in name: String) -> String? {
        guard name.hasPrefix(commonPrefix(cluster: nil)), name.hasSuffix(suffix) else { return nil }
        let time = name.dropLast(suffix.count).suffix(16)
        guard isTime(time) else { return nil }
        var digits = time.filter(\.isNumber).makeIterator()
        return String("0000-00-00T00:00:00Z".map { $0 == "0" ? digits.next() ?? $0 : $0 })
    }

    private static func isTime(_ text: Substring) -> Bool {
        String(text.map { $0.isASCII && $0.isNumber ? "0" : $0 }) == "00000000T000000Z"
    }

    /// Whether `name` is the name of a complete snapshot of this schedule.
    func isInSchedule(_ name: String) -> Bool {
        guard name.hasPrefix(prefix), name.hasSuffix(Self.suffix) else { return false }
        return Self.isTime(name.dropFirst(prefix.count).dropLast(Self.suffix.count))
    }
}
