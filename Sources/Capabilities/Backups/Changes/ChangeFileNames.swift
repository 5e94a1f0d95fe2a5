internal import ByteCodec
internal import Crypto
internal import Encodings
internal import Keyring
internal import Node
internal import State

// The folder of changes has seven kinds of file. Each name begins with the prefix of its schedule's snapshots, and
// says enough to plan a restore from a listing alone. The first number has 20 digits, so names sort by log index.

/// A ``LogSegment``: `PREFIX-log-LAST-FIRST-TIME`.
struct SegmentName: Equatable, Sendable {
    static let kind = "log"

    let firstIndex: UInt64
    let lastIndex: UInt64
    /// Every write that was confirmed before this time is in this segment or an earlier one.
    let time: Timestamp
    var byteCount: Int?

    func text(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.kind, index: lastIndex)
            + "-\(firstIndex)-\(time.millisecondsSince1970)" + ChangeFile.sizeSuffix(byteCount)
    }
}

extension SegmentName {
    init?(fields: [Substring], byteCount: Int?) {
        guard fields.count == 3, let last = UInt64(fields[0]), let first = UInt64(fields[1]), first > 0, first <= last,
            let milliseconds = Int64(fields[2])
        else { return nil }
        self.init(
            firstIndex: first, lastIndex: last, time: Timestamp(millisecondsSince1970: milliseconds),
            byteCount: byteCount)
    }
}

/// Says that a snapshot was verified, and where it stands in the log: `PREFIX-base-INDEX-TIME-SAVED-KEYS-BYTES`. The
/// file is a ``LogSegment`` without entries.
struct BaseName: Equatable, Sendable {
    static let kind = "base"

    let index: UInt64
    /// The snapshot has no change from after this time.
    let time: Timestamp
    /// The time in the snapshot's name.
    let savedAt: Timestamp
    let keys: KeyringVersion
    /// Nil below level `v0_11`.
    var snapshotByteCount: Int?
    var byteCount: Int?

    func text(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.kind, index: index)
            + "-\(time.millisecondsSince1970)-\(savedAt.millisecondsSince1970)-\(keys.text)"
            + (snapshotByteCount.map { "-\($0)" } ?? "") + ChangeFile.sizeSuffix(byteCount)
    }
}

extension BaseName {
    init?(fields: [Substring], byteCount: Int?) {
        guard (6...7).contains(fields.count), let index = UInt64(fields[0]), let time = Int64(fields[1]),
            let savedAt = Int64(fields[2]), let keys = KeyringVersion(fields: Array(fields[3..<6]))
        else { return nil }
        self.init(
            index: index, time: Timestamp(millisecondsSince1970: time),
            savedAt: Timestamp(millisecondsSince1970: savedAt), keys: keys,
            snapshotByteCount: fields.dropFirst(6).first.flatMap { Int($0) }, byteCount: byteCount)
    }
}

/// The cluster's keyring under all its seals, as it was at a log index: `PREFIX-keys-INDEX-KEYS`.
struct KeyringName: Equatable, Sendable {
    static let kind = "keys"

    let index: UInt64
    let keys: KeyringVersion
    var byteCount: Int?

    func text(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.kind, index: index) + "-\(keys.text)" + ChangeFile.sizeSuffix(byteCount)
    }
}

extension KeyringName {
    init?(fields: [Substring], byteCount: Int?) {
        guard let index = fields.first.flatMap({ UInt64($0) }), let keys = KeyringVersion(fields: Array(fields[1...]))
        else { return nil }
        self.init(index: index, keys: keys, byteCount: byteCount)
    }
}

/// A jump of the leader's clock is an empty file: `PREFIX-jump-INDEX-FROM-TO`.
extension ClockJump {
    static let kind = "jump"

    init?(fields: [Substring]) {
        guard fields.count == 3, let index = UInt64(fields[0]), let from = Int64(fields[1]), let to = Int64(fields[2])
        else { return nil }
        self.init(index: index, from: Timestamp(millisecondsSince1970: from), to: Timestamp(millisecondsSince1970: to))
    }

    func text(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.kind, index: index)
            + "-\(from.millisecondsSince1970)-\(to.millisecondsSince1970)"
    }
}

/// The ``ClusterTimeline`` of the cluster that writes a schedule's files. It is stored as an empty file whenever it
/// changes: `PREFIX-timeline-INDEX-ROLE-ID-PARENT-FORK`. An original has none, nor has a backup of release 0.10.0.
///
/// The name is not authenticated, so a restore compares it with the state that it has loaded.
struct TimelineLabel: Equatable, Sendable {
    static let kind = "timeline"
    static let original = TimelineLabel(role: .original, id: .founding)

    let role: ClusterTimeline.Role
    let id: TimelineID
    var parent: TimelinePosition?

    /// - Parameter index: Orders the labels of one schedule.
    func text(in schedule: SnapshotName, at index: UInt64) -> String {
        schedule.changeFilePrefix(Self.kind, index: index) + "-\(role.labelText)-\(id)"
            + (parent.map { "-\($0.timeline)-\($0.index)" } ?? "")
    }
}

extension TimelineLabel {
    init(_ timeline: ClusterTimeline) { self.init(role: timeline.role, id: timeline.id, parent: timeline.parent) }

    init?(fields: [Substring]) {
        guard fields.count >= 3, let id = TimelineID(String(fields[2])) else { return nil }
        // An unknown role counts as a copy, which is never chosen silently.
        let roles: [ClusterTimeline.Role] = [.original, .successor, .superseded]
        self.init(role: roles.first { $0.labelText == fields[1] } ?? .copy, id: id)
        if fields.count >= 5, let parentID = TimelineID(String(fields[3])), let fork = UInt64(fields[4]) {
            parent = TimelinePosition(timeline: parentID, index: fork)
        }
    }
}

/// Says that a series had a ``ForeignWriter`` beside it. It is an empty file: `PREFIX-writer-INDEX-STATE`.
enum WriterLabel: String, Sendable {
    /// The series' cluster has noticed the other one. Either may be the original.
    case contested
    /// The operator has confirmed that the series' cluster is the original.
    case confirmed
    /// Both clusters have stored entries in this series, from the label's index on.
    case mixed

    static let kind = "writer"

    func text(in schedule: SnapshotName, at index: UInt64) -> String {
        schedule.changeFilePrefix(Self.kind, index: index) + "-\(rawValue)"
    }
}

/// A cluster below level `v0_12` could not record a revert, and stored a note in its new series instead:
/// `PREFIX-revert-SHARED_INDEX-FROM-UNTIL-SERIES`. The file is a ``LogSegment`` without entries.
extension RevertRecord.NewerBackup {
    static let noteKind = "revert"

    init?(fields: [Substring]) {
        guard fields.count > 3, let index = UInt64(fields[0]), let from = Int64(fields[1]), let until = Int64(fields[2])
        else { return nil }
        self.init(
            series: fields[3...].joined(separator: "-"), sharedIndex: index,
            from: Timestamp(millisecondsSince1970: from), until: Timestamp(millisecondsSince1970: until))
    }

    func noteName(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.noteKind, index: sharedIndex)
            + "-\(from.millisecondsSince1970)-\(until.millisecondsSince1970)-\(series)"
    }
}

extension ClusterTimeline.Role {
    var labelText: String {
        switch self {
        case .original: "original"
        case .copy: "copy"
        case .successor: "successor"
        case .superseded: "superseded"
        }
    }
}

/// Identifies a keyring's keys and seals, and reveals neither: `OLDEST_TERM-NEWEST_TERM-SEALS`.
struct KeyringVersion: Equatable, Sendable {
    let terms: ClosedRange<UInt32>
    /// A short hash over the seals.
    let seals: String

    var text: String { "\(terms.lowerBound)-\(terms.upperBound)-\(seals)" }
}

extension KeyringVersion {
    init(_ keyring: Keyring, seals: [Seal]) {
        let encodedSeals = Set(seals).map { seal in
            var bytes: [UInt8] = []
            bytes.write(seal)
            return bytes
        }
        let bytes = encodedSeals.sorted { $0.lexicographicallyPrecedes($1) }.flatMap { $0 }
        self.init(terms: keyring.terms, seals: String(SHA256.hash(bytes.span.bytes).hex.prefix(16)))
    }

    init?(fields: [Substring]) {
        guard fields.count == 3, let oldest = UInt32(fields[0]), let newest = UInt32(fields[1]), oldest <= newest,
            UInt64(fields[2], radix: 16) != nil
        else { return nil }
        self.init(terms: oldest...newest, seals: String(fields[2]))
    }
}

extension SnapshotName {
    func changeFilePrefix(_ kind: String) -> String { "\(prefix)\(kind)-" }

    func changeFilePrefix(_ kind: String, index: UInt64) -> String {
        let digits = String(index)
        return changeFilePrefix(kind) + String(repeating: "0", count: 20 - digits.utf8.count) + digits
    }
}

extension Timestamp {
    init?(rfc3339 text: String) {
        guard let time = UTCTime(rfc3339: text) else { return nil }
        self.init(millisecondsSince1970: time.millisecondsSince1970)
    }

    /// RFC 3339 in UTC, with milliseconds.
    var rfc3339: String { UTCTime(millisecondsSince1970: millisecondsSince1970).text }
}
