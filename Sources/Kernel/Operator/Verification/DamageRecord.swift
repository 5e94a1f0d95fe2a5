package import CommandLine
internal import FoundationEssentials
internal import Keyring
package import State

/// Records that a node found its own state damaged, and how it was repaired. Stored as one JSON object in the data
/// directory.
package struct DamageRecord: Codable, Equatable, Sendable {
    /// Damage this soon after a repair suggests a faulty disk or memory, so another repair would not last either.
    private static let recurrenceMilliseconds: Int64 = 86_400_000

    /// The source of the state with which the node resumed.
    package enum Source: Codable, Equatable, Sendable, CustomStringConvertible {
        case node(UInt64)
        case ownLog
        /// The damage was transient, or the operator has put an intact file back.
        case ownFile

        package var description: String {
            switch self {
            case .node(let id): "the state of node \(id)"
            case .ownLog: "its own log"
            case .ownFile: "its own file, which is sound again"
            }
        }
    }

    package struct Repair: Codable, Equatable, Sendable {
        /// In milliseconds since 1970, like ``DamageRecord/foundAt``.
        package let at: Int64
        package let source: Source
    }

    package let foundAt: Int64
    package let cause: String
    /// The node that the operator has chosen to repair from.
    package var chosenSource: UInt64?
    /// Whether the state was damaged again within a day of a repair.
    package var isRecurring = false
    /// Nil while the state has yet to be replaced.
    package private(set) var repair: Repair?

    /// - Parameter previous: The record that this one replaces.
    package init(_ damage: StateDamage, chosenSource: UInt64? = nil, after previous: DamageRecord?, at now: Timestamp) {
        foundAt = now.millisecondsSince1970
        cause = damage.cause
        self.chosenSource = chosenSource
        isRecurring =
            previous?.repair.map { abs(foundAt - $0.at) < Self.recurrenceMilliseconds } ?? previous?.isRecurring
            ?? false
    }

    /// - Returns: Nil if the directory has no record. An unreadable file counts as unrepaired damage.
    package init?(in directory: DataDirectory) {
        guard PrivateFile.exists(directory.damageFile) else { return nil }
        let decoded = try? JSONDecoder().decode(Self.self, from: Data(try TextFile.read(directory.damageFile).utf8))
        self =
            decoded
            ?? Self(
                StateDamage(cause: "the record of an earlier verdict is unreadable"), after: nil,
                at: Timestamp(millisecondsSince1970: 0))
    }

    package mutating func recordRepair(from source: Source, at now: Timestamp) {
        repair = Repair(at: now.millisecondsSince1970, source: source)
    }

    package func write(in directory: DataDirectory) throws(CommandFailure) {
        // Encoding numbers and strings cannot fail.
        try TextFile.write(
            String(decoding: (try? JSONEncoder().encode(self)) ?? Data(), as: UTF8.self) + "\n",
            to: directory.damageFile)
    }

    /// Whether the repair is less than a day old, or is still pending.
    func isRecent(at now: Timestamp) -> Bool {
        repair.map { now.millisecondsSince1970 - $0.at < Self.recurrenceMilliseconds } ?? true
    }
}
