internal import ByteCodec
internal import Crypto
package import Replicas
internal import State

/// What `conclave operator resume` would do, or has done.
package struct ResumePlan: Codable, Sendable {
    /// A region that a restore has paused. See `ResumeChanges` for the lists.
    package struct PausedRegion: Codable, Sendable {
        package enum State: String, Codable, Sendable {
            case compared, unreachable
            /// One of the two regions runs a release that cannot compare.
            case olderRelease = "older_release"
        }

        package var region: String
        package var state: State
        package var taken: [Difference] = []
        package var lost: [Difference] = []
        package var notes: [Difference] = []
        /// Why the region awaits another decision after the plan was carried out.
        package var problem: String?
    }

    /// The ``id`` as the node computed it. The command cannot, since the JSON of a difference omits some of its fields.
    var plan = ""
    /// Whether the cluster is yet to become the successor.
    package var isCopy: Bool
    /// The region that has refused an earlier succession, or reported a successor.
    var rejectedBy: String?
    package var regions: [PausedRegion]
    /// The options of the backup schedule that the restore has dropped.
    var backupSchedule: String?
    var resumesRotations: Bool
    /// The regions that are still paused after the plan was carried out; nil before.
    package var heldRegions: [String]?

    var hasChanges: Bool { isCopy || !regions.isEmpty || backupSchedule != nil || resumesRotations }

    /// Covers all that the plan takes and loses.
    package var id: String {
        var bytes: [UInt8] = []
        for region in regions where !(region.taken + region.lost).isEmpty || region.state == .olderRelease {
            bytes.write(region.region)
            bytes.write(region.taken.digest)
            bytes.write(region.lost.digest)
        }
        return RegionHandler.id(ofPlan: SHA256.hash(bytes.span.bytes))
    }

    var text: String {
        guard hasChanges else { return "No restore has paused anything in this cluster. There is nothing to resume.\n" }
        var text = ""
        if isCopy {
            text += "This cluster will take the place of the original. Go on only if that is gone for good: "
            text += "otherwise both change the same passwords.\n"
            if !regions.isEmpty { text += "A region that still reaches the original will refuse this.\n" }
        }
        if let rejectedBy { text += "Region \(rejectedBy) last reported another cluster in this place.\n" }
        text += regions.map(\.text).joined()
        if let backupSchedule { text += "Backups will resume, with the schedule \(backupSchedule).\n" }
        if resumesRotations { text += "Rotations, functions, scheduled deletions and notifications will resume.\n" }
        return text
    }

    var resultText: String {
        var text = isCopy ? "This cluster is the successor.\n" : ""
        for region in regions where heldRegions?.contains(region.region) != true {
            text += "Region \(region.region) is resumed. Changes taken from it: \(region.taken.count).\n"
        }
        return text + (backupSchedule == nil ? "" : "Backups are resumed.\n")
    }

    /// What is left for the operator to do, as clauses.
    var warnings: [String] {
        linkWarnings + regions.compactMap(\.takeoverWarning) + regions.compactMap(\.wideningWarning)
            + regions.compactMap(\.revocationWarning)
    }

    /// One clause for each region that was not compared, or that the leader will resume later.
    private var linkWarnings: [String] {
        regions.compactMap { region in
            if region.state == .olderRelease {
                return "region \(region.region) was not compared, because an upgrade is not finished here or there; "
                    + "its replicas and accounts go back to the restored time"
            }
            guard heldRegions?.contains(region.region) == true, region.problem == nil else { return nil }
            return "region \(region.region) stays paused until it has answered; 'conclave status' says if it needs "
                + "your decision"
        }
    }

    /// The error for the first region that awaits another decision.
    var failure: String? {
        regions.lazy.compactMap { region in
            region.problem.map {
                "region \(region.region) stays paused. \($0) Run 'conclave operator resume' for a new plan"
            }
        }.first
    }
}

extension ResumePlan.PausedRegion {
    fileprivate var text: String {
        switch state {
        case .unreachable:
            "Region \(region) does not answer this cluster. It stays paused until a comparison shows that it has nothing newer.\n"
        case .olderRelease:
            "Region \(region) cannot be compared, because an upgrade is not finished here or there. Its replicas and "
                + "accounts will go back to the restored time: newer values and revocations may be lost.\n"
        case .compared:
            "Region \(region) will be resumed.\(losesNothing ? " Nothing is lost." : "")\n"
                + takenText + lostText + notes.text(itemsMax: .max) + (takeoverWarning.map { "Note: \($0).\n" } ?? "")
        }
    }

    private var losesNothing: Bool { (taken + lost + notes).allSatisfy { $0.effects == [.rootKeyStaysLocal] } }

    fileprivate var revocationWarning: String? {
        let keyIDs = notes.filter { $0.effects == [.accessKeyRevokedElsewhere] }.map(\.name)
        guard !keyIDs.isEmpty else { return nil }
        return "region \(region) has left the shared accounts, and has revoked access keys that work here: "
            + keyIDs.joined(separator: ", ")
    }

    fileprivate var takeoverWarning: String? {
        guard (notes + lost).contains(where: { $0.effects.contains(.primaryDiffers) }) else { return nil }
        return "region \(region) no longer follows this one for some items; if it has taken over, keep clients away "
            + "from this cluster, and run 'conclave region rejoin \(region)' after the resume"
    }

    fileprivate var wideningWarning: String? {
        let count = lost.count { $0.effects.contains(.accessMayWiden) || $0.effects.contains(.deletionReverted) }
        guard count > 0 else { return nil }
        return "changes of region \(region) that were reverted, and may have narrowed access: \(count); "
            + "repeat the revocations that the plan lists"
    }

    private var takenText: String {
        guard !taken.isEmpty else { return "" }
        let createsSecrets = taken.contains { $0.type == "secret" && $0.change == .created }
        return "This cluster takes these newer changes from it, unless you pass --keep-restored:\n"
            + taken.map { "  \($0.text)\n" }.joined()
            + (createsSecrets ? "A created secret gets the default KMS key if its replica has that.\n" : "")
    }

    private var lostText: String {
        guard !lost.isEmpty else { return "" }
        return "These changes of \(region) are NOT taken. Its values stay recoverable there.\n"
            + lost.text(itemsMax: .max) + """
                'deleted' means that only this cluster has it. Final deletions are never taken. Nor is an item that was also \
                changed here, or any identity of an account whose identities were. Repeat those changes here, or restore \
                again and resume before anything is written.

                """
    }
}
