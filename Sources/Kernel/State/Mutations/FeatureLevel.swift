/// What the programs of a cluster's members have in common: how releases run together.
///
/// The log tells the level. It begins at that of the release which made the cluster, and the leader raises it when every member's program
/// knows the next one, unless the operator holds it (``Node/UpgradeHold``). It never falls. Until it rises, nothing is written that the release
/// before could not read, so a node can go back to it. Everything that differs between releases follows it:
///
/// - **Rules.** A mutation carries the level at which it was proposed, and `apply` follows the rules of that level for ever: nodes of two
///   releases, and a node that reads old entries again, come to the same state. So a rule of ``StateStore/apply(_:at:term:in:)`` is never
///   changed, nor the encoding of a row or anything else that the state's hash covers. A better one takes its place from a new level on:
///
///       if mutation.level >= .v0_2 { ... } else { ... }
///
/// - **Commands.** ``Command/level`` is the one from which on a command may be proposed.
/// - **Layout.** The state and its snapshots say their ``format``, which rises with the level. Rows that are there already are moved by a
///   ``Migration``.
///
/// Only frames between nodes do not: two peers agree on the newest version that both speak.
package struct FeatureLevel: RawRepresentable, Comparable, Hashable, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }

    /// The releases that brought the levels, in their order.
    private static let releases = ["0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0"]

    /// What the first release knows.
    package static let v0_1 = Self(rawValue: 0)
    /// The answers of AWS where the first release had others; snapshots that name their tables.
    package static let v0_2 = Self(rawValue: 1)
    /// Versions without labels have rows of their own, and proposals are forgotten many at a time.
    package static let v0_3 = Self(rawValue: 2)
    /// Accounts have users, groups, roles and policies, and a write says by which of them it was allowed.
    static let v0_4 = Self(rawValue: 3)
    /// Secrets are rotated and have replicas in other regions, the cluster saves snapshots by itself, and pods of Kubernetes join by themselves. A
    /// write says what was known of its secret when it was allowed, and a session which key began it. Audit trails are anchored.
    package static let v0_5 = Self(rawValue: 4)
    /// Accounts have KMS keys of their own, and secrets have replicas in other accounts. The cluster's keys are rotated, and have several seals.
    package static let v0_6 = Self(rawValue: 5)
    /// A primary knows when its replicas were last read.
    package static let v0_7 = Self(rawValue: 6)
    /// A node pays the audit debt of a call by naming its request.
    package static let v0_8 = Self(rawValue: 7)
    /// A copy of a cluster has no authority over the original, and no secret is replaced or destroyed on one witness.
    package static let v0_9 = Self(rawValue: 8)
    /// Every node keeps checksums of its state, so a state without them is damaged.
    package static let v0_10 = Self(rawValue: 9)

    /// The highest that this program knows.
    package static let newest = v0_10

    // MARK: Releases

    /// The first release that knows the level; nil for one that came after this program.
    package var release: String? { Self.releases.indices.contains(Int(rawValue)) ? Self.releases[Int(rawValue)] : nil }

    /// Whether a program of that version, like "0.2.0", knows the level.
    package func isKnown(to version: String) -> Bool { release.map { !Self.isVersion(version, before: $0) } ?? false }

    /// Compares by numbers: as text, "0.10.0" would come before "0.9.0".
    package static func isVersion(_ version: String, before other: String) -> Bool {
        func numbers(_ version: String) -> [Int] { version.split(separator: ".").map { Int($0) ?? 0 } }
        return numbers(version).lexicographicallyPrecedes(numbers(other))
    }

    // MARK: Formats

    /// What the state and its snapshots say of their layout. The first release had come to 2.
    var format: UInt8 { UInt8(rawValue + 2) }
    private static let formats = v0_1.format...newest.format
    /// For errors: "2 to 3".
    static let formatsInWords = "\(formats.lowerBound) to \(formats.upperBound)"

    /// - Returns: Nil for a format that this program does not know.
    init?(format: UInt8) {
        guard Self.formats.contains(format) else { return nil }
        rawValue = UInt16(format) - 2
    }
}
