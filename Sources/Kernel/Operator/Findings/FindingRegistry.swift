package import API
internal import FoundationEssentials
package import Logging
package import NIOCore
package import State
internal import Synchronization

/// Holds this node's findings. Logs when each begins and ends, and provides them to the metric and to other nodes.
/// Thread-safe.
package final class FindingRegistry: Sendable {
    /// Runs the checks, for at most the given time. Returns findings that say what is still unchecked.
    typealias Refresher = @Sendable (Swift.Duration) async -> [Finding]

    /// Shorter than the timeout of a request from another node.
    private static let peerRefreshTimeout = Swift.Duration.milliseconds(2_500)

    private let refresher = Mutex<Refresher?>(nil)
    private let trackersByCheck = Mutex<[String: FindingTracker]>([:])
    private let completeFlag = Atomic(false)
    private let logger: Logger
    private let gracePeriodMax: Swift.Duration?

    /// - Parameter gracePeriodMax: Caps all grace periods, so that tests need not wait long for a finding.
    package init(logger: Logger, gracePeriodMax: Swift.Duration? = nil) {
        self.logger = logger
        self.gracePeriodMax = gracePeriodMax
    }

    /// Replaces the previous findings of a check.
    package func update(_ findings: [Finding], by check: String, at time: Timestamp) {
        for change in trackersByCheck.withLock({
            $0[check, default: FindingTracker(gracePeriodMax: gracePeriodMax)].update(findings, at: .now, time: time)
        }) { log(change) }
    }

    /// Whether every check has finished its first round. Until then, an empty list does not mean that all is well.
    var isComplete: Bool {
        get { completeFlag.load(ordering: .acquiring) }
        set { completeFlag.store(newValue, ordering: .releasing) }
    }

    /// The findings of all checks whose grace period is over.
    package var activeFindings: [Finding] {
        trackersByCheck.withLock { $0.values.map(\.activeFindings) }.flatMap { $0 }
    }

    /// The identities of all findings, including those still in their grace period.
    var observedIdentities: [Finding.Identity] { trackersByCheck.withLock { $0.values.flatMap(\.observedIdentities) } }

    func firstSeenTime(of finding: Finding) -> Timestamp? {
        trackersByCheck.withLock { $0.values.compactMap { $0.firstSeenTime(of: finding) }.min() }
    }

    func setRefresher(_ refresh: @escaping Refresher) { refresher.withLock { $0 = refresh } }

    /// Returns the active findings, after a run of every check that begins after this call. Further findings say what
    /// is unchecked. Those are only for the caller, and reach neither the log nor the metric.
    func refreshedFindings(timeout: Swift.Duration) async -> [Finding] {
        let refresh = refresher.withLock { $0 }
        let unchecked = await refresh?(timeout) ?? []
        let active = activeFindings
        let identities = Set(active.map(\.identity))
        return active + unchecked.filter { !identities.contains($0.identity) }
    }

    /// Returns the findings as sent to other nodes: a JSON array, or `null` until the list is complete.
    package func encoded(refreshing isRefreshing: Bool) async -> ByteBuffer {
        var findings: [Finding]?
        if isComplete {
            findings = isRefreshing ? await refreshedFindings(timeout: Self.peerRefreshTimeout) : activeFindings
        }
        // Encoding numbers and strings cannot fail.
        return ByteBuffer(bytes: (try? JSONEncoder().encode(findings)) ?? Data())
    }

    package func addMetrics(to page: inout MetricsPage) {
        let counts = Dictionary(
            activeFindings.map { ([$0.code, $0.severity.rawValue], $0.count) }, uniquingKeysWith: +
        )
        .sorted { $0.key.lexicographicallyPrecedes($1.key) }
        page.add(
            "conclave_findings", .gauge,
            "What needs attention, as this node sees it; 'conclave status' shows the details.",
            counts.map { (labels: [("code", $0.key[0]), ("severity", $0.key[1])], value: $0.value) })
    }

    private func log(_ change: FindingTracker.Change) {
        let finding = change.finding
        var metadata: Logger.Metadata = ["code": "\(finding.code)", "severity": "\(finding.severity.rawValue)"]
        if finding.isConfidential {
            metadata["count"] = "\(change.kind == .ends ? 0 : finding.count)"
        } else {
            metadata["subject"] = "\(finding.subject)"
            if change.kind == .begins {
                metadata["text"] = "\(finding.text)"
                metadata["advice"] = "\(finding.advice)"
            }
        }
        let level: Logger.Level =
            switch finding.severity {
            case .critical: .error
            case .warning: .warning
            case .advice: .info
            }
        switch change.kind {
        case .begins: logger.log(level: level, "a finding begins", metadata: metadata)
        case .countChanges: logger.log(level: level, "a finding has a new count", metadata: metadata)
        case .ends: logger.log(level: min(level, .notice), "a finding ends", metadata: metadata)
        }
    }
}
