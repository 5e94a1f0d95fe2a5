internal import Crypto
internal import FoundationEssentials
internal import Keyring
internal import Telemetry

/// Whether the operator holds the cluster at its feature level, so that nodes can still roll back to the previous
/// release; see ``FeatureLevel``.
///
/// The hold cannot be in the replicated state, because the previous release would exit on a command that it does not
/// know. Instead each node stores it in a file, and reports it to its peers once a second. The operator's latest change
/// wins, whichever node received it.
package struct UpgradeHold: Codable, Equatable, Sendable {
    package private(set) var isHeld = false
    /// When the operator last set or released the hold, in milliseconds since 1970. The name is part of the stored
    /// format.
    private var saidAt: Int64 = 0

    package init() {}

    /// Records the operator's decision to set or release the hold.
    package mutating func setHeld(_ isHeld: Bool, at now: Int64 = WallClock.milliseconds) {
        self.isHeld = isHeld
        // Clocks differ between nodes, so make sure that this change is newer than any seen before.
        saidAt = max(now, saidAt + 1)
    }

    /// Adopts another node's value if it is newer. On a tie, a hold wins.
    mutating func merge(_ other: UpgradeHold) {
        if other.saidAt > saidAt || (other.saidAt == saidAt && other.isHeld) { self = other }
    }

    // MARK: Persistence

    /// - Returns: The stored hold, or one that is not held if the file does not exist.
    package static func read(_ path: String) throws -> UpgradeHold {
        guard PrivateFile.exists(path) else { return UpgradeHold() }
        let content = try PrivateFile.read(path).withUnsafeBytes { Data($0) }
        guard let hold = try? JSONDecoder().decode(UpgradeHold.self, from: content) else {
            throw NodeProblem(
                description:
                    "'\(path)' is damaged; delete it, and hold the upgrade again if it was: conclave cluster upgrade --hold"
            )
        }
        return hold
    }

    package func write(to path: String) throws {
        try PrivateFile.write([UInt8](try JSONEncoder().encode(self)).span.bytes, to: path)
    }
}

/// This node's latest known ``UpgradeHold``, backed by a file so that it survives restarts.
struct UpgradeHoldStore {
    private(set) var latest: UpgradeHold
    /// The value in the file. It is older than `latest` if a write failed, for example on a full disk.
    private var persistedHold: UpgradeHold
    private let path: String

    init(path: String) throws {
        latest = try UpgradeHold.read(path)
        persistedHold = latest
        self.path = path
    }

    /// Sets or releases the hold at the operator's request.
    ///
    /// - Throws: If the file cannot be written. In that case nothing changes.
    mutating func setHeld(_ isHeld: Bool) throws {
        var newHold = latest
        newHold.setHeld(isHeld)
        try write(newHold)
        latest = newHold
    }

    /// Merges the hold that a peer reports. Each call also retries an earlier failed write.
    ///
    /// - Throws: If the file cannot be written. The merged value still applies until this node stops.
    mutating func merge(_ other: UpgradeHold) throws {
        latest.merge(other)
        try write(latest)
    }

    private mutating func write(_ newHold: UpgradeHold) throws {
        guard newHold != persistedHold else { return }
        try newHold.write(to: path)
        persistedHold = newHold
    }
}
