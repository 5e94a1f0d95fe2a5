internal import Rotation
internal import State

/// The leader's in-memory progress on the rotations after one request.
struct RequestProgress {
    /// The values that may still need a rotation, by ARN.
    var pending: [String: AccessedVersions] = [:]
    var isSearchFinished = false
    var nextSearchAt: Timestamp?
    var fallbackReason: String?
    /// The name of each value that cannot be rotated, with the reason.
    var unrotated: [String: String] = [:]
    var partlyRotated: Set<String> = []
    var replacedCount = 0
    /// When each value first failed to be read, by ARN.
    var unreadableSince: [String: Timestamp] = [:]
    /// The names of the shared logins, whose sessions no rotation ends.
    var sharedLogins: Set<String> = []
    var deletedSecrets: Set<String> = []
    var remarks: Set<RotationRemark> = []
    /// The names of the personal logins that the person may read without an approval.
    var keptLogins: Set<String> = []
    /// Whether the person may know other values than personal logins, and the grant asks for no rotation.
    var leavesOtherValues = false
    /// Since when each personal login waits for its rotation, and the cause that its finding names, by ARN.
    var waitingLogins: [String: (since: Timestamp, reportedReason: String?)] = [:]

    var hasRoomForFinding: Bool {
        unrotated.count + partlyRotated.count <= RotationAfterAccess.unrotatedPerRequestMax
    }

    /// What the request shows beside its result. A long note is cut, so what may remain open comes first.
    var note: String {
        func list(_ names: Set<String>) -> String { names.sorted().joined(separator: ", ") }
        var sentences = RotationRemark.sentences(remarks)
        if let fallbackReason {
            sentences.append("\(fallbackReason) So everything that the request covered counts as read.")
        }
        if !unrotated.isEmpty {
            let causes = unrotated.sorted(by: <).map { "\($0) (\($1))" }.joined(separator: ", ")
            sentences.append("\(unrotated.count) not rotated: \(causes).")
        }
        if !partlyRotated.isEmpty { sentences.append("Partly rotated: \(list(partlyRotated)).") }
        if !deletedSecrets.isEmpty { sentences.append(ExposureQueries.deletedSecretsText(deletedSecrets)) }
        if !sharedLogins.isEmpty { sentences.append(LoginKind.remainingSessionsText(sharedLogins)) }
        if leavesOtherValues {
            sentences.append("Only personal logins are rotated, since the grant has no --rotate-after.")
        }
        if !keptLogins.isEmpty {
            sentences.append(
                "The person needs no approval for these personal logins, so they are not rotated: \(list(keptLogins)).")
        }
        return sentences.joined(separator: " ")
    }
}
