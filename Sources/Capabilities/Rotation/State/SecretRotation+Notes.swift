internal import RotationClient
internal import Secrets
internal import State

/// What the steps of the last successful rotation have reported.
extension SecretRotation {
    /// The notes of the last successful rotation, except the one on sessions. They have no "Note: " and no final full
    /// stop.
    package var lastRotationNotes: [String] { StepNotes(ofSteps: lastRotationEvents.map(\.report.notes)).others }

    /// For a personal login: nil only if the last successful rotation has shown that no session of the user is left.
    /// Otherwise the cause and the remedy, which complete "Open sessions may remain: ", without a final full stop.
    package var remainingSessionsReason: String? {
        let events = lastRotationEvents
        if case .mayRemain(let reason) = StepNotes(ofSteps: events.map(\.report.notes)).sessions { return reason }
        // Only testSecret looks after the password is set.
        if events.contains(where: { $0.step == .testSecret && $0.report.notes.sessions == .noneLeft }) {
            return nil
        }
        guard lastRotatedAt != nil else { return "no rotation has succeeded yet. Rotate the secret" }
        return events.isEmpty
            ? "this region has no record of the last rotation's steps. Rotate the secret again"
            : "the last rotation has not confirmed their end. Rotate the secret again"
    }

    /// The `succeeded` event of the last rotation, after the events of its last attempt that have notes. Empty if a
    /// later rotation has taken place in another region.
    var lastRotationEvents: [RotationEvent] {
        guard let end = events.lastIndex(where: { $0.kind == .succeeded }), let lastRotatedAt,
            events[end].at >= lastRotatedAt
        else { return [] }
        // A rotation that finishes an old version has the token of the rotation that created it.
        let run = events[..<end].reversed().filter { $0.token == events[end].token }.prefix { $0.kind != .started }
        let steps = [RotationStep.createSecret, .setSecret, .testSecret].compactMap { step in
            run.first { $0.kind == .stepDone && $0.step == step }
        }
        return steps.filter { !$0.detail.isEmpty || $0.report.notes != StepNotes() } + [events[end]]
    }
}
