/// The feature set that all members of a cluster support, which lets different releases run together.
///
/// The level is recorded in the log. It starts at that of the release that created the cluster, and the leader raises
/// it when every member supports the next one, unless the operator holds the upgrade (``Node/UpgradeHold``). It never
/// falls. Until it rises, nothing is written that the previous release could not read, so a node can be downgraded. The
/// level governs everything that differs between releases:
///
/// - **Rules.** A mutation carries the level at which it was proposed, and `apply` always follows that level's rules,
///   so nodes of different releases, and a node that replays old entries, reach the same state. Never change a rule of
///   ``StateStore/apply(_:at:term:in:)``, the encoding of a row, or anything else that the state's hash covers.
///   Instead, add the new behaviour from a new level on: `if mutation.level >= .v0_14 { ... } else { ... }`.
/// - **Commands.** ``Command/level`` is the lowest level at which a command may be proposed.
/// - **Layout.** The state and its snapshots record their ``format``, which rises with the level. A ``Migration``
///   converts existing rows.
///
/// Frames between nodes are the only exception: two peers negotiate the newest protocol version that both support.
package struct FeatureLevel: RawRepresentable, Comparable, Hashable, Sendable {
    package let rawValue: UInt16

    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }

    /// The release that introduced each level, indexed by raw value.
    private static let releases = [
        "0.1.0", "0.2.0", "0.3.0", "0.4.0", "0.5.0", "0.6.0", "0.7.0", "0.8.0", "0.9.0", "0.10.0", "0.11.0", "0.12.0",
        "0.13.0", "0.14.0",
    ]

    /// The level of the first release.
    package static let v0_1 = Self(rawValue: 0)
    /// Responses match AWS's where the first release differed, and snapshots name their tables.
    package static let v0_2 = Self(rawValue: 1)
    /// Versions without labels have their own rows, and remembered proposals are pruned in batches.
    package static let v0_3 = Self(rawValue: 2)
    /// Accounts have users, groups, roles and policies, and a write carries the account revisions that authorized it.
    static let v0_4 = Self(rawValue: 3)
    /// Secrets are rotated and have replicas in other regions, the cluster saves snapshots automatically, and
    /// Kubernetes pods join automatically. A write carries a fingerprint of its secret as it was authorized, and a
    /// session names the key that started it. The head of each audit trail is stored in the state.
    package static let v0_5 = Self(rawValue: 4)
    /// Accounts have KMS keys of their own, and secrets have replicas in other accounts. The cluster's keys are
    /// rotated, and have several seals.
    package static let v0_6 = Self(rawValue: 5)
    /// A primary secret knows when its replicas were last read.
    package static let v0_7 = Self(rawValue: 6)
    /// A node clears the pending audit records of a call by its request ID.
    package static let v0_8 = Self(rawValue: 7)
    /// A copy of a cluster has no authority over the original, and no secret is replaced or destroyed on the evidence
    /// of a single source.
    package static let v0_9 = Self(rawValue: 8)
    /// Every node keeps checksums of its state, so a state without them is damaged.
    package static let v0_10 = Self(rawValue: 9)
    /// Every leader refuses a forwarded write that arrives late.
    package static let v0_11 = Self(rawValue: 10)
    /// The rotation of a built-in database function continues when its secret is edited.
    package static let v0_12 = Self(rawValue: 11)
    /// A recovery and the members that return after it are recorded in the state, and a login rotates in place.
    package static let v0_13 = Self(rawValue: 12)
    /// This level is not released, so its formats may change. All earlier levels are frozen.
    package static let v0_14 = Self(rawValue: 13)

    /// The highest level that this program supports.
    package static let newest = v0_14
    /// The lowest level at which a node serves. Below it, a node only takes part in Raft and applies its log, until the
    /// leader has raised the level. Only `apply`, codecs and readers of stored data therefore know lower levels.
    package static let oldestServed = v0_13

    // MARK: Releases

    /// The first release that supports the level; nil for a level that is newer than this program.
    package var release: String? { Self.releases.indices.contains(Int(rawValue)) ? Self.releases[Int(rawValue)] : nil }

    /// Whether the given release, such as "0.2.0", supports the level.
    package func isSupported(to version: String) -> Bool {
        release.map { !Self.isVersion(version, before: $0) } ?? false
    }

    /// Compares versions numerically. As text, "0.10.0" would sort before "0.9.0".
    package static func isVersion(_ version: String, before otherVersion: String) -> Bool {
        func numbers(_ version: String) -> [Int] { version.split(separator: ".").map { Int($0) ?? 0 } }
        return numbers(version).lexicographicallyPrecedes(numbers(otherVersion))
    }

    // MARK: Formats

    /// The layout version that the state and its snapshots record. The first release used 2.
    var format: UInt8 { UInt8(rawValue + 2) }
    private static let formats = v0_1.format...newest.format
    /// The supported formats, for error messages, such as "2 to 3".
    static let supportedFormatsText = "\(formats.lowerBound) to \(formats.upperBound)"

    /// - Returns: Nil for a format that this program does not know.
    init?(format: UInt8) {
        guard Self.formats.contains(format) else { return nil }
        rawValue = UInt16(format) - 2
    }
}
