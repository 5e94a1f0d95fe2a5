internal import API
internal import Access
internal import HTTPServer
internal import NIOCore
internal import Replicas
internal import State
internal import Synchronization

/// Tracks the failover calls that this node serves and refuses. Thread-safe.
///
/// Served clients go into the replicated state, so that every node knows them, also after this one is lost and without
/// an audit trail. Refusals stay in memory, since each node reports its own findings.
final class FailoverClientTracker: FailoverObserver {
    struct Refusal: Sendable {
        let region: String
        let account: AccountID
        let client: FailoverClient
        /// The last name that the client did not reach; nil if it reached none at all.
        let item: ItemSelector?
    }

    private struct Key: Hashable {
        let region: String
        let arn: String
        var isForItem = false
    }

    private struct Tracked {
        var served: [Key: FailoverClient] = [:]
        var refused: [Key: Refusal] = [:]
        /// The regions for which a call was served that is not stored yet.
        var unstoredRegions: Set<String> = []
        var nextStoreAt = ContinuousClock.now
        var isStoring = false
    }

    private static let trackedCountMax = 1_000
    /// The time after which a known client's call is tracked, and so stored, again.
    private static let refreshMilliseconds: Int64 = 60_000
    private static let storeInterval = Duration.seconds(1)

    private let state: StateHandle
    private let tracked = Mutex(Tracked())

    init(_ state: StateHandle) { self.state = state }

    func partnerRegions() throws -> [String] { try state.store.standby.partnerRegions() }

    func noteServed(_ call: FailoverCall) {
        let key = Key(region: call.region, arn: call.caller.clientARN)
        let now = state.now
        let isNew = tracked.withLock { tracked in
            if let known = tracked.served[key] {
                let age = now.millisecondsSince1970 - known.lastCallAt.millisecondsSince1970
                guard abs(age) >= Self.refreshMilliseconds else { return false }
            } else if tracked.served.count >= Self.trackedCountMax {
                let oldest = tracked.served.min { $0.value.lastCallAt < $1.value.lastCallAt }
                if let oldest { tracked.served[oldest.key] = nil }
            }
            tracked.served[key] = FailoverClient(call, at: now)
            tracked.unstoredRegions.insert(call.region)
            return true
        }
        if isNew { storeIfDue() }
    }

    func noteRefused(_ call: FailoverCall, item: ItemSelector?) {
        guard let account = AccountID(call.caller.account) else { return }
        let refusal = Refusal(
            region: call.region, account: account, client: FailoverClient(call, at: state.now), item: item)
        tracked.withLock { tracked in
            let key = Key(region: call.region, arn: refusal.client.arn, isForItem: item != nil)
            if tracked.refused.count < Self.trackedCountMax || tracked.refused[key] != nil {
                tracked.refused[key] = refusal
            }
        }
    }

    func everySecond() { storeIfDue() }

    /// The clients that this node has served for the region since it started.
    func clients(for region: String) -> [FailoverClient] {
        tracked.withLock { $0.served.filter { $0.key.region == region }.map(\.value) }
    }

    var refusals: [Refusal] { tracked.withLock { Array($0.refused.values) } }

    /// Forgets a refusal, unless its client has been refused again.
    func forget(_ refusal: Refusal) {
        let key = Key(region: refusal.region, arn: refusal.client.arn, isForItem: refusal.item != nil)
        tracked.withLock { if $0.refused[key]?.client == refusal.client { $0.refused[key] = nil } }
    }

    private func storeIfDue() {
        let regions: Set<String> = tracked.withLock { tracked in
            guard !tracked.unstoredRegions.isEmpty, !tracked.isStoring, .now >= tracked.nextStoreAt else { return [] }
            tracked.isStoring = true
            tracked.nextStoreAt = .now + Self.storeInterval
            return exchange(&tracked.unstoredRegions, with: [])
        }
        guard !regions.isEmpty else { return }
        Task {
            for region in regions where await !store(clientsOf: region) {
                tracked.withLock { _ = $0.unstoredRegions.insert(region) }
            }
            tracked.withLock { $0.isStoring = false }
        }
    }

    /// - Returns: False if the attempt must be repeated.
    private func store(clientsOf region: String) async -> Bool {
        do {
            let command = StandInCommand.addClients(region: region, FailoverClients(clients(for: region)))
            // A refusal is final: the region has been removed, or this cluster is superseded.
            _ = try await state.proposeAndWait(Command(command))
            return true
        } catch {
            return false
        }
    }
}

extension FailoverClient {
    fileprivate init(_ call: FailoverCall, at now: Timestamp) {
        self.init(arn: call.caller.clientARN, address: call.address?.addressText ?? "", lastCallAt: now)
    }
}

extension Principal {
    /// The caller's ARN, without the name of a role's session.
    fileprivate var clientARN: String {
        guard isRoleSession, let slash = arn.utf8.lastIndex(of: UInt8(ascii: "/")) else { return arn }
        return String(arn[..<slash])
    }
}
