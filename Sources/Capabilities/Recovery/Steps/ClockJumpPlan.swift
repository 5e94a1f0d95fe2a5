internal import CommandLine
internal import Encodings
internal import Node
internal import Operator
internal import State

/// The part of a ``ResumePlan`` that confirms a jump of the clocks.
struct ClockJumpPlan: Codable, Sendable {
    /// Such as "365 days ahead".
    let distance: String
    /// What the clocks show, in RFC 3339.
    let time: String
    /// The scheduled deletions that are due by that time.
    let overdue: [OverdueDeletion]

    /// - Returns: Nil unless the clocks have jumped.
    init?(of store: StateStore, at now: Timestamp) throws {
        guard let jump = store.steadyClock.jumpText(at: now), let hold = try store.deletionHold(at: now) else {
            return nil
        }
        distance = jump
        time = UTCTime(millisecondsSince1970: now.millisecondsSince1970).text
        overdue = try store.deletions(heldBy: hold)
    }

    /// What the plan's ID covers.
    var fingerprint: [UInt8] { Array(([distance] + overdue.map(\.arn)).joined(separator: "\n").utf8) }

    var text: String {
        "The clocks have jumped \(distance), and show \(time). If that time is wrong, set the clocks instead.\n"
            + "Audit files, backups and other records will be pruned by that time.\n"
            + (overdue.isEmpty ? "No scheduled deletion is due.\n" : "These are due, and will be deleted for good:\n")
            + overdue.map { "  \($0.arn)\n" }.joined()
    }

    func confirm(on node: NodeContext) async throws {
        let now = node.member.stateHandle.now
        guard node.store.steadyClock.jumpText(at: now) == distance, try await node.member.confirmClockJump(to: now)
        else {
            throw CommandFailure(
                "the time was not confirmed, because this node's clock has moved again or differs from the majority's; "
                    + "check the clocks with 'conclave cluster status'")
        }
    }
}
