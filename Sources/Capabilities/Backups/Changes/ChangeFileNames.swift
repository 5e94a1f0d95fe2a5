internal import ByteCodec
internal import Crypto
internal import Encodings
internal import Keyring
internal import State

// The folder of changes has three kinds of file. Each name begins with the prefix of its schedule's snapshots, and
// says enough to plan a restore from a listing alone. The first number has 20 digits, so names sort by log index.

/// A ``LogSegment``: `PREFIX-log-LAST-FIRST-TIME`.
struct SegmentName: Equatable, Sendable {
    static let kind = "log"

    let firstIndex: UInt64
    let lastIndex: UInt64
    /// Every write that was confirmed before this time is in this segment or an earlier one.
    let time: Timestamp

    func text(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.kind, index: lastIndex)
            + "-\(firstIndex)-\(time.millisecondsSince1970)"
    }
}

extension SegmentName {
    init?(fields: [Substring]) {
        guard fields.count == 3, let last = UInt64(fields[0]), let first = UInt64(fields[1]), first > 0, first <= last,
            let milliseconds = Int64(fields[2])
        else { return nil }
        self.init(
            firstIndex: first, lastIndex: last, time: Timestamp(millisecondsSince1970: milliseconds))
    }
}

/// Says that a snapshot was verified, and where it stands in the log: `PREFIX-base-INDEX-TIME-SAVED-KEYS`. The file is a
/// ``LogSegment`` without entries.
struct BaseName: Equatable, Sendable {
    static let kind = "base"

    let index: UInt64
    /// The snapshot has no change from after this time.
    let time: Timestamp
    /// The time in the snapshot's name.
    let savedAt: Timestamp
    let keys: KeyringVersion

    func text(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.kind, index: index)
            + "-\(time.millisecondsSince1970)-\(savedAt.millisecondsSince1970)-\(keys.text)"
    }
}

extension BaseName {
    init?(fields: [Substring]) {
        guard fields.count > 3, let index = UInt64(fields[0]), let time = Int64(fields[1]),
            let savedAt = Int64(fields[2]), let keys = KeyringVersion(fields: Array(fields[3...]))
        else { return nil }
        self.init(
            index: index, time: Timestamp(millisecondsSince1970: time),
            savedAt: Timestamp(millisecondsSince1970: savedAt), keys: keys)
    }
}

/// The cluster's keyring under all its seals, as it was at a log index: `PREFIX-keys-INDEX-KEYS`.
struct KeyringName: Equatable, Sendable {
    static let kind = "keys"

    let index: UInt64
    let keys: KeyringVersion

    func text(in schedule: SnapshotName) -> String {
        schedule.changeFilePrefix(Self.kind, index: index) + "-\(keys.text)"
    }
}

extension KeyringName {
    init?(fields: [Substring]) {
        guard let index = fields.first.flatMap({ UInt64($0) }), let keys = KeyringVersion(fields: Array(fields[1...]))
        else { return nil }
        self.init(index: index, keys: keys)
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
