internal import State

/// Tracks one check's findings across rounds: when each was first seen, and whether its grace period is over. Does no
/// I/O.
struct FindingTracker: Sendable {
    /// A change that should be logged.
    struct Change: Equatable {
        enum Kind { case begins, countChanges, ends }

        let kind: Kind
        /// A confidential finding stands for all findings of its code and severity, and carries their total count.
        let finding: Finding
    }

    private struct ObservationTime {
        let instant: ContinuousClock.Instant
        let time: Timestamp
    }

    private struct LogKey: Hashable {
        let code: String
        let severity: Finding.Severity
        /// Nil for confidential findings.
        let identity: Finding.Identity?
    }

    private let gracePeriodMax: Swift.Duration?
    private var firstSeen: [Finding.Identity: ObservationTime] = [:]
    /// The findings whose grace period is over, most severe first.
    private(set) var activeFindings: [Finding] = []

    /// - Parameter gracePeriodMax: Caps all grace periods.
    init(gracePeriodMax: Swift.Duration? = nil) { self.gracePeriodMax = gracePeriodMax }

    /// Replaces the findings with those of the latest round, and returns the changes to log.
    ///
    /// - Parameter instant: Monotonic time for grace periods, so that changes of the wall clock do not affect them.
    /// - Parameter time: Becomes `since` of a new finding that has none.
    mutating func update(_ findings: [Finding], at instant: ContinuousClock.Instant, time: Timestamp) -> [Change] {
        let findings = findings.merged.truncated
        let previousFindings = activeFindings
        let now = ObservationTime(instant: instant, time: time)
        firstSeen = Dictionary(findings.map { ($0.identity, firstSeen[$0.identity] ?? now) }) { first, _ in first }
        activeFindings = findings.filter {
            instant - (firstSeen[$0.identity] ?? now).instant >= min($0.gracePeriod, gracePeriodMax ?? $0.gracePeriod)
        }.map { finding in
            var finding = finding
            finding.since = finding.since ?? firstSeenTime(of: finding)
            return finding
        }
        return Self.changes(from: Self.groupedForLog(previousFindings), to: Self.groupedForLog(activeFindings))
    }

    var observedIdentities: [Finding.Identity] { Array(firstSeen.keys) }

    /// When the finding was first seen, even if its grace period is not over yet.
    func firstSeenTime(of finding: Finding) -> Timestamp? { firstSeen[finding.identity]?.time }

    private static func groupedForLog(_ findings: [Finding]) -> [LogKey: Finding] {
        let keys = findings.map {
            LogKey(code: $0.code, severity: $0.severity, identity: $0.isConfidential ? nil : $0.identity)
        }
        return Dictionary(zip(keys, findings)) { first, other in
            var sum = first
            sum.count += other.count
            return sum
        }
    }

    private static func changes(from old: [LogKey: Finding], to new: [LogKey: Finding]) -> [Change] {
        let ended = old.filter { new[$0.key] == nil }.map { Change(kind: .ends, finding: $0.value) }
        return ended
            + new.compactMap { key, finding in
                guard let previous = old[key] else { return Change(kind: .begins, finding: finding) }
                return finding.isConfidential && finding.count != previous.count
                    ? Change(kind: .countChanges, finding: finding) : nil
            }
    }
}
