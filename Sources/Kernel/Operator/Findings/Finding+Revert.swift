internal import Encodings
internal import State

extension Finding {
    /// Returns the finding of a reverted cluster. A superseded one has its own, with another fix.
    static func revert(in store: StateStore) throws -> [Finding] {
        guard let record = try store.revert(), try store.permissions().write.isAllowed else { return [] }
        let isRecovered = try store.recoveryRecord()?.hasFoundLoss == true
        var sentences = [
            isRecovered
                ? "This cluster was recovered from a node that lacked later changes."
                : "This cluster has started from older disks, or is a clone.",
            "It may serve old values, and accept revoked access keys and grants.",
        ]
        if let backup = record.backup { sentences.append(backup.text) }
        if let region = record.region {
            sentences.append(
                record.isContested
                    ? "Another cluster with its identity was delivering to region \(region)."
                    : "Region \(region) has received changes that it lacks.")
        }
        sentences.append(
            "Rotations, replication, scheduled deletions and the pruning of backups wait. "
                + "'conclave operator resume' lists what is missing and how to get it back, and asks.")
        for standby in try store.permissions().takenOverBy {
            sentences.append(
                "Region \(standby) has taken over, so run 'conclave region rejoin \(standby)' after the resume.")
        }
        if !isRecovered {
            sentences.append(
                "A clone that ran while this cluster was down or cut off may have made the newer changes. Only in that "
                    + "case, stop the clone, and discard its changes by resuming with --keep-restored.")
        }
        return [
            Finding(
                ClusterFindingCode.clusterReverted, text: sentences.joined(separator: " "),
                advice: ClusterPermissions.Hold.reverted.advice(),
                since: record.detectedAt)
        ]
    }
}

extension RevertRecord.NewerBackup {
    fileprivate var text: String {
        let times = [from, until].map { UTCTime(millisecondsSince1970: $0.millisecondsSince1970).text.prefix(19) + "Z" }
        return "It lacks the changes from \(times[0]) to \(times[1]), which the backup series \(series) has."
    }
}
