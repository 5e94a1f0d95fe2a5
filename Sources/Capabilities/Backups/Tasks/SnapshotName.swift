internal import CommandLine
internal import Encodings
internal import Files
internal import State

/// What scheduled snapshots are called: `conclave-0123abcd-697e0a00-20260131T235959Z.snapshot`, by cluster, the beginning of their schedule, and time,
/// so that names are in the order of time.
///
/// The beginning tells the snapshots of a cluster from those of one that was restored from them, which has the same id.
/// Whatever else lies in their directory is somebody else's.
struct SnapshotName {
    /// How the names of one schedule begin.
    let prefix: String
    private static let suffix = ".snapshot"

    init(cluster: String, scheduledAt: Timestamp) {
        prefix = Self.beginning(cluster: cluster) + String(scheduledAt.millisecondsSince1970 / 1_000, radix: 16) + "-"
    }

    /// How the names of all schedules of a cluster begin; without one, those of all clusters.
    static func beginning(cluster: String?) -> String { "conclave-" + (cluster.map { "\($0.prefix(8))-" } ?? "") }

    /// Whether the newest of these snapshots can stand for all: they are of one cluster, and no earlier schedule went on after its own began.
    /// Otherwise it may be of a restored copy, which ran beside the original.
    static func isSuccessor(_ newest: String, of names: [String]) -> Bool {
        func origin(_ name: String) -> (cluster: Substring?, scheduledAt: Int64) {
            let parts = name.split(separator: "-").dropFirst()
            return (parts.first, parts.dropFirst().first.flatMap { UInt32($0, radix: 16) }.map { Int64($0) * 1_000 } ?? 0)
        }
        let own = origin(newest)
        let start = UTCTime(millisecondsSince1970: own.scheduledAt).text.prefix(19) + "Z"
        return names.allSatisfy { name in
            origin(name).cluster == own.cluster && (origin(name).scheduledAt >= own.scheduledAt || time(in: name) ?? "" <= start)
        }
    }

    func text(at time: Timestamp) -> String {
        let time = UTCTime(millisecondsSince1970: time.millisecondsSince1970).text.prefix { $0 != "." }
        return prefix + time.filter { $0 != ":" && $0 != "-" } + "Z" + Self.suffix
    }

    /// Those to delete: older than the oldest that is kept, drafts that a crash left included.
    ///
    /// - Parameters:
    ///   - names: Of all files of the directory.
    ///   - newest: The newest that counts. A later one is of a clock that was wrong, and would keep the place of a good one.
    func obsolete(of names: [String], keeping count: Int, upTo newest: String) -> [String] {
        let kept = names.filter { isOwn($0) && $0 <= newest }.sorted().suffix(count)
        guard let oldest = kept.first else { return [] }
        return names.filter { name in
            let file = DurableFile.file(ofDraft: name) ?? name
            return isOwn(file) && file < oldest
        }
    }

    /// When a snapshot of any schedule and cluster was saved, as RFC 3339; nil for another file.
    static func time(in name: String) -> String? {
        guard name.hasPrefix(beginning(cluster: nil)), name.hasSuffix(suffix) else { return nil }
        let time = name.dropLast(suffix.count).suffix(16)
        guard isTime(time) else { return nil }
        var digits = time.filter(\.isNumber).makeIterator()
        return String("0000-00-00T00:00:00Z".map { $0 == "0" ? digits.next() ?? $0 : $0 })
    }

    private static func isTime(_ text: Substring) -> Bool { String(text.map { $0.isASCII && $0.isNumber ? "0" : $0 }) == "00000000T000000Z" }

    func isOwn(_ name: String) -> Bool {
        guard name.hasPrefix(prefix), name.hasSuffix(Self.suffix) else { return false }
        return Self.isTime(name.dropFirst(prefix.count).dropLast(Self.suffix.count))
    }
}
