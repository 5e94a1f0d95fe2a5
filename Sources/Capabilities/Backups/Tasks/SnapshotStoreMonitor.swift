internal import CommandLine
internal import Node
internal import Operator
internal import Raft
internal import State
internal import Synchronization

/// Detects that this node could not take over the backup. Thread-safe.
///
/// It runs in its own task instead of during the poll for findings, because the store may hang.
final class SnapshotStoreMonitor: Sendable {
    private static let defaultInterval = Swift.Duration.seconds(4)

    private let snapshots: SharedSnapshots
    private let node: NodeID
    /// The data directory, quoted for the shell. A relative path becomes a placeholder, since the operator's working
    /// directory may differ.
    private let dataDirectory: String
    private let lastProbeError = Mutex<(any Error)?>(nil)

    init(_ snapshots: SharedSnapshots, on node: NodeID, dataDirectory path: String) {
        self.snapshots = snapshots
        self.node = node
        dataDirectory = path.hasPrefix("/") ? path.shellQuoted : "ITS_DIRECTORY"
    }

    /// Runs until it is cancelled.
    func run() async {
        var delay: Swift.Duration
        repeat {
            delay = Self.defaultInterval
            var probeError: (any Error)?
            let backups = try? snapshots.store.backups.record()
            // On every node, since the next leader ships what its predecessor has not.
            snapshots.member.node.retainLogForBackup(backups?.schedule?.isContinuous == true)
            if let backups, backups.schedule != nil {
                do {
                    try await snapshots.checkTakeover(backups)
                    delay = snapshots.settings.store?.probeInterval ?? delay
                } catch { probeError = error }
            }
            lastProbeError.withLock { [probeError] in $0 = probeError }
        } while (try? await Task.sleep(for: delay)) != nil
    }

    var findings: [Finding] {
        guard let error = lastProbeError.withLock({ $0 }) else { return [] }
        let problem = "\(error)"
        var setupAdvice = snapshots.settings.store == nil ? SharedSnapshots.directoryAdvice : ""
        if let mismatch = error as? OwnerMismatch { setupAdvice = mismatch.advice + " To check: " }
        // Report only after a grace period, because a single probe may miss a snapshot that a newer one has just
        // replaced.
        return [
            Finding(
                BackupsFindingCode.backupMissing, subject: "node \(node)",
                text:
                    "The node cannot use the scheduled snapshots: \(problem)\(problem.hasSuffix("?") ? "" : ".") Fix the cause, then check there.",
                advice: setupAdvice + "conclave operator snapshot schedule --data-dir \(dataDirectory)",
                gracePeriod: Self.defaultInterval * 2)
        ]
    }
}
