internal import Backups
internal import Operator
internal import Replicas

extension ResumePlan {
    func text(for directory: DataDirectory) -> String {
        guard hasChanges else { return "No restore has paused anything in this cluster. There is nothing to resume.\n" }
        var text = clockJump?.text ?? ""
        if let formerMembers { text += formerMembers.rescue + "\nThis command takes nothing from them.\n" }
        if isRecovered == true {
            text += "This cluster was recovered from a node that lacked later changes.\n"
            if let time = newerBackup?.laterWriteAt {
                text += "The other nodes wrote to the backup at \(time), and may still run. "
                text += "If they still serve clients, stop this cluster instead.\n"
            }
        } else if isReverted == true {
            text += "This cluster has started from older disks. "
            if let time = newerBackup?.laterWriteAt {
                text += "The original wrote to the backup at \(time), after that start, and is probably running. "
                text += "Do not go on: stop this clone instead.\n"
            } else {
                text += "If its machines were reverted, the original is gone. "
                text += "If they are clones, the original may still run.\n"
            }
            if isContested == true { text += "Another cluster with this identity was seen running.\n" }
            text += "A clone that ran while this cluster was down or cut off may have made the newer changes. "
            text += "Only in that case, stop the clone, pass --keep-restored to discard its changes, "
            text += "and do not restore its backup.\n"
        }
        if isReverted == true, regions.contains(where: { $0.state == .unreachable }) {
            text += "The values and revocations of a region that does not answer stay missing here.\n"
        }
        if overrulesRecovery == true {
            text += "This cluster will take its place back from the one that 'conclave cluster recover' made. "
            text += "The recovered cluster's writes and revocations are LOST here, unless this plan takes them from a "
            text += "region. First save a snapshot of the recovered cluster, and stop all its nodes: "
            text += "otherwise both serve clients.\n"
        } else if isCopy {
            text +=
                isRecovered == true
                ? "Go on only if the other old nodes are gone, stopped or superseded: "
                : "This cluster will take the place of the original. Go on only if that is gone for good: "
            text += "otherwise both change the same passwords.\n"
            if !regions.isEmpty { text += "A region that still reaches the original will refuse the resume.\n" }
        }
        if let rejectedBy { text += "Region \(rejectedBy) last reported another cluster in this place.\n" }
        text += regions.map { $0.text(isReverted: isReverted == true) + $0.uncheckedPrimaryText }.joined()
        text += newerBackup?.text(for: directory) ?? ""
        if hasUncomparedBackup == true {
            text += "The backup has not been compared yet, and may have values and revocations that this cluster "
            text += "lacks. Make sure that the leader can read it, and run this command again.\n"
        }
        if givesUpBackup == true { text += "If you go on, this cluster stops trying to compare that backup.\n" }
        if let foreignSeries {
            text += "The backup series \(foreignSeries) has files that this cluster has not written, and is not "
            text += "compared. Its values and revocations are NOT taken. "
            text += "Unless a clone wrote those files, restore that series instead.\n"
        }
        if hasUncomparedKeys == true {
            text += "KMS keys are not compared. If one was disabled or restricted in the lost period, repeat that "
            text += "first: otherwise the standby serves its secrets again.\n"
        }
        if let backupSchedule { text += "Backups will resume, with the schedule \(backupSchedule).\n" }
        if resumesRotations {
            let last = isReverted == true ? "the pruning of backups" : "notifications"
            text += "Rotations, functions, scheduled deletions and \(last) will resume.\n"
        }
        return text
    }

    var resultText: String {
        var text = isCopy ? "This cluster is the successor.\n" : ""
        for region in regions where heldRegions?.contains(region.region) != true {
            text += "Region \(region.region) is resumed. Changes taken from it: \(region.taken.count).\n"
        }
        if formerMembers != nil, failure == nil { text += "The former members are no longer reported.\n" }
        if givesUpBackup == true { text += "The backup from before the recovery is given up.\n" }
        if clockJump != nil { text += "The new time is confirmed.\n" }
        return text + (backupSchedule == nil || backupProblem != nil ? "" : "Backups are resumed.\n")
    }

    /// What is left for the operator to do, as clauses.
    package var warnings: [String] {
        linkWarnings + regions.compactMap(\.takeoverWarning) + regions.compactMap(\.wideningWarning)
            + regions.compactMap(\.revocationWarning) + regions.compactMap(\.newerHereWarning)
            + (newerBackup?.warnings ?? [])
    }

    /// One clause for each region that the leader will resume later.
    private var linkWarnings: [String] {
        regions.compactMap { region in
            guard heldRegions?.contains(region.region) == true, region.problem == nil else { return nil }
            return "region \(region.region) stays paused until it has answered; 'conclave status' says if it needs "
                + "your decision"
        }
    }

    /// The error for the first region that awaits another decision.
    package var failure: String? {
        regions.lazy.compactMap { region in
            region.problem.map {
                "region \(region.region) stays paused. \($0) Run 'conclave operator resume' for a new plan"
            }
        }.first
    }
}

extension NewerBackupReport {
    fileprivate func text(for directory: DataDirectory) -> String {
        guard losesChanges else { return "The backup series \(series) has nothing else that this cluster lacks.\n" }
        var text = "The backup series \(series) is newer than this cluster"
        text += problem.map { ", and cannot be compared fully: \($0)" } ?? ""
        text += ". Its values and revocations are NOT taken.\n" + lost.text(itemsMax: .max)
        if lost.contains(where: { $0.effects.contains(.accessKeyRevived) }) {
            text += "\nThis cluster accepts the revoked access keys NOW, also before a resume. Revoke them here.\n"
        }
        let steps = stopInstruction + restoreSteps(replacing: directory) + changedHereText
        guard laterWriteAt == nil else {
            return text + "\nThe original has these changes. Take these steps only if it has been lost since. " + steps
        }
        text += "\nTo recover these changes, do not go on. " + steps
        guard lost.contains(where: { $0.effects.contains(.valueLost) }) else { return text }
        return text + "To keep this cluster, copy single values from the snapshot in that command:\n"
            + "  conclave operator snapshot restore-secret NAME --from SNAPSHOT --at latest --as NEW_NAME "
            + "--data-dir DIRECTORY\n"
    }

    private var changedHereText: String {
        guard !changedHere.isEmpty else { return "" }
        return "The restored cluster would lack these changes, made here since the revert:\n"
            + changedHere.map { "  \($0.text)\n" }.joined()
    }

    fileprivate var warnings: [String] {
        losesChanges
            ? ["this cluster lacks changes of the backup series \(series); repeat the revocations among them"] : []
    }
}

extension ResumePlan.PausedRegion {
    fileprivate func text(isReverted: Bool) -> String {
        switch state {
        case .unreachable:
            "Region \(region) does not answer this cluster. It stays paused until a comparison shows that it has nothing newer.\n"
        case .compared:
            "Region \(region) will be resumed.\(losesNothing ? " Nothing is lost." : "")\n"
                + takenText + lostText(isReverted: isReverted) + notes.text(itemsMax: .max) + newerHereText
                + (takeoverWarning.map { "Note: \($0).\n" } ?? "")
        }
    }

    private var losesNothing: Bool {
        newerHere == nil && isPrimaryUnchecked != true
            && (taken + lost + notes).allSatisfy { $0.effects == [.rootKeyStaysLocal] }
    }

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
        return "changes of region \(region) that were reverted, which may give somebody access back: \(count); "
            + "repeat the revocations that the plan lists"
    }

    fileprivate var newerHereWarning: String? {
        guard let newerHere, let example = newerHere.first else { return nil }
        return "region \(region) may lack changes of replicas and accounts here, and overwrites them "
            + "(\(newerHere.count), such as \(example)); the node's log lists them all; repeat those changes there, revocations first"
    }

    private var newerHereText: String {
        guard let newerHere else { return "" }
        return "Region \(region) was restored or reverted to a time before it sent changes of these replicas and "
            + "accounts. Its deliveries will overwrite them, and only the values stay recoverable. It may also bring "
            + "back deleted items, and access to KMS keys. Before you go on, read these here, and repeat in \(region) "
            + "what it lacks. That does not shorten this list:\n" + newerHere.map { "  \($0)\n" }.joined()
    }

    fileprivate var uncheckedPrimaryText: String {
        guard isPrimaryUnchecked == true else { return "" }
        return "Region \(region) could not be asked whether it was restored too. If it went back further than this "
            + "cluster, its deliveries will overwrite the newer replicas and accounts here.\n"
    }

    private var takenText: String {
        guard !taken.isEmpty else { return "" }
        let createsSecrets = taken.contains { $0.type == "secret" && $0.change == .created }
        return "This cluster takes these newer changes from \(region), unless you pass --keep-restored:\n"
            + taken.map { "  \($0.text)\n" }.joined()
            + (createsSecrets ? "A created secret gets the default KMS key if its replica uses the default key.\n" : "")
    }

    private func lostText(isReverted: Bool) -> String {
        guard !lost.isEmpty else { return "" }
        let alternative = isReverted ? "" : ", or restore again and resume before anything is written"
        return "These changes of \(region) are NOT taken. The values stay there as versions: read one with "
            + "'conclave secret get --version-id'.\n"
            + lost.text(itemsMax: .max) + """
                'deleted' marks an item that only this cluster has: keep the item if it was created here. \
                A resume never takes a final deletion, or an item that was also changed here. \
                If an identity was changed here, the resume takes no identity of that account. \
                Repeat those changes here\(alternative).

                """
    }
}
