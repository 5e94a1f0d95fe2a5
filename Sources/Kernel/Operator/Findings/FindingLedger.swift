internal import State

/// What one check has found, from round to round: since when, and whether the grace period is over. Pure.
struct FindingLedger: Sendable {
    /// What the log says.
    struct Change: Equatable {
        enum Kind { case begins, countChanges, ends }

        let kind: Kind
        /// A confidential one stands for all of its code and severity, and has their count.
        let finding: Finding
    }

    private struct Sighting {
        let instant: ContinuousClock.Instant
        let time: Timestamp
    }

    private struct LogKey: Hashable {
        let code: String
        let severity: Finding.Severity
        /// Nil for confidential findings.
        let identity: Finding.Identity?
    }

    private let graceMax: Swift.Duration?
    private var firstSeen: [Finding.Identity: Sighting] = [:]
    /// Worst first.
    private(set) var shown: [Finding] = []

    /// - Parameter graceMax: Shortens every longer grace period.
    init(graceMax: Swift.Duration? = nil) { self.graceMax = graceMax }

    /// - Parameters:
    ///   - instant: Measures grace periods, so that a clock that is set does not.
    ///   - time: Becomes `since` of a new finding that has none.
    mutating func note(_ found: [Finding], at instant: ContinuousClock.Instant, time: Timestamp) -> [Change] {
        let (found, before) = (found.merged.bounded, shown)
        let now = Sighting(instant: instant, time: time)
        firstSeen = Dictionary(found.map { ($0.identity, firstSeen[$0.identity] ?? now) }) { first, _ in first }
        shown = found.filter { instant - (firstSeen[$0.identity] ?? now).instant >= min($0.grace, graceMax ?? $0.grace) }.map { finding in
            var finding = finding
            finding.since = finding.since ?? beginning(of: finding)
            return finding
        }
        return Self.changes(from: Self.logged(before), to: Self.logged(shown))
    }

    /// When the finding was first seen, even if it is not shown yet.
    func beginning(of finding: Finding) -> Timestamp? { firstSeen[finding.identity]?.time }

    private static func logged(_ findings: [Finding]) -> [LogKey: Finding] {
        let keys = findings.map { LogKey(code: $0.code, severity: $0.severity, identity: $0.isConfidential ? nil : $0.identity) }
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
                guard let former = old[key] else { return Change(kind: .begins, finding: finding) }
                return finding.isConfidential && finding.count != former.count ? Change(kind: .countChanges, finding: finding) : nil
            }
    }
}
