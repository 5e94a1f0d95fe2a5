internal import LMDB
internal import Replicas
internal import Secrets
package import State
internal import Synchronization

/// Keeps the policies that allow less in a standby, so that a finding can list them without reading any. Only the
/// leader updates it. Thread-safe.
package final class RefusingPolicyTracker: Sendable {
    private struct Pair: Hashable {
        let primary: String
        let standby: String
    }

    /// All that a scan's result depends on.
    private struct Inputs: Equatable {
        var rules: [Pair: [StandbyRule]] = [:]
        var accountRevisions: [AccountID: UInt64] = [:]
        var secretPolicyChangeCount = 0
    }

    private struct Scan {
        let inputs: Inputs
        let policies: [Pair: [RegionalPolicy]]
        let repeatableAt: ContinuousClock.Instant
    }

    /// The pause after a scan, as a multiple of its duration. It limits the load while policies keep changing.
    private static let pauseFactor = 20

    private let lastScan = Mutex<Scan?>(nil)

    package init() {}

    package func policies(allowingLessIn standby: String, than primary: String) -> [RegionalPolicy] {
        lastScan.withLock { $0?.policies[Pair(primary: primary, standby: standby)] } ?? []
    }

    package func clear() { lastScan.withLock { $0 = nil } }

    /// Reads all policies if one of them, or a rule, has changed since the last scan. Call it off the event loop.
    ///
    /// - Returns: Whether it has read them.
    @discardableResult
    package func update(from store: StateStore, at now: ContinuousClock.Instant = .now) throws -> Bool {
        let (inputs, previous) = (try Self.inputs(in: store), lastScan.withLock { $0 })
        if let previous, previous.inputs == inputs || now < previous.repeatableAt { return false }
        var policies: [Pair: [RegionalPolicy]] = [:]
        let duration = try ContinuousClock().measure {
            for (pair, rules) in inputs.rules {
                policies[pair] = try store.standbyKeys.policies(
                    allowingLessIn: pair.standby, than: pair.primary, under: rules)
            }
        }
        let scan = Scan(inputs: inputs, policies: policies, repeatableAt: now + duration * (1 + Self.pauseFactor))
        lastScan.withLock { $0 = scan }
        return true
    }

    private static func inputs(in store: StateStore) throws -> Inputs {
        var inputs = Inputs()
        for record in try store.standby.records(.outgoing) where !record.rules.isEmpty {
            inputs.rules[Pair(primary: store.scope.region, standby: record.region)] = record.rules
        }
        for record in try store.standby.records(.incoming) where !record.rules.isEmpty {
            inputs.rules[Pair(primary: record.region, standby: store.scope.region)] = record.rules
        }
        guard !inputs.rules.isEmpty else { return inputs }
        let accounts = try store.accounts()
        inputs.secretPolicyChangeCount = try store.withIndex(SecretPolicyChanges.self) { index, _ in index.readCount }
        try store.environment.read { txn in
            for account in accounts {
                inputs.accountRevisions[account] = try store.accountRevision(of: account, in: txn)
            }
        }
        return inputs
    }
}

/// An index without groups. It reads each changed row once, so its count of reads shows whether any has changed.
private struct SecretPolicyChanges: RowGroup {
    static var table: TableDescription { .policies }

    static func groups(ofRow key: [UInt8], value: RawSpan, in store: StateStore, _ txn: borrowing ReadTransaction)
        -> [Self: Timestamp]
    { [:] }
}
