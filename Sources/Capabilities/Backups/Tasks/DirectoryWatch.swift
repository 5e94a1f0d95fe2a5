internal import CommandLine
internal import Operator
internal import Raft
internal import State
internal import Synchronization

/// Notices that this node could not save the next snapshot, or does not see the newest one. Safe from any thread.
///
/// It works beside the poll for findings, because the store may hang.
final class DirectoryWatch: Sendable {
    private static let pause = Swift.Duration.seconds(4)

    private let snapshots: SharedSnapshots
    private let node: NodeID
    /// As a word of a command. A relative path would be wrong wherever the operator stands.
    private let dataDirectory: String
    private let problem = Mutex<String?>(nil)

    init(_ snapshots: SharedSnapshots, on node: NodeID, dataDirectory path: String) {
        (self.snapshots, self.node) = (snapshots, node)
        dataDirectory = path.hasPrefix("/") ? path.forShell : "ITS_DIRECTORY"
    }

    /// Until it is cancelled.
    func run() async {
        var rest: Swift.Duration
        repeat {
            rest = Self.pause
            var found: String?
            if let backups = try? snapshots.store.backups(), backups.schedule != nil {
                do {
                    try await snapshots.check(backups)
                    rest = snapshots.settings.store?.restBetweenLooks ?? rest
                } catch { found = "\(error)" }
            }
            problem.withLock { [found] in $0 = found }
        } while (try? await Task.sleep(for: rest)) != nil
    }

    var findings: [Finding] {
        guard let problem = problem.withLock({ $0 }) else { return [] }
        let first = snapshots.settings.store == nil ? SharedSnapshots.directoryAdvice : ""
        // One look may miss a snapshot that a newer one has just replaced.
        return [
            Finding(
                "backup-missing", .warning, subject: "node \(node)",
                text: "The node cannot use the scheduled snapshots: \(problem)\(problem.hasSuffix("?") ? "" : ".") Fix the cause, then check there.",
                advice: first + "conclave operator snapshot schedule --data-dir \(dataDirectory)", grace: Self.pause * 2)
        ]
    }
}
