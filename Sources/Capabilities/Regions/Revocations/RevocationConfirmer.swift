internal import Audit
internal import AuditRecords
internal import AuditTrail
internal import Node
package import Operator
internal import Replicas
package import State

/// Why a region has not confirmed a revocation. Regions exchange the raw values.
enum RevocationProblem: String, Codable, Sendable {
    case paused, silent, notPaired, oldRelease, otherHome, notRejoined, tooLarge, personHasAccess, keyIsActive

    func describing(_ region: String, for query: RevocationQuery) -> RegionConfirmation.Unconfirmed {
        let (reason, advice) =
            switch self {
            case .paused:
                ("its link is paused", "Run 'conclave region resume \(region)' on a node, and repeat this command.")
            case .silent:
                (
                    "it does not answer, or is behind",
                    "'conclave region list' shows why. Repeat this command when its link works."
                )
            case .notPaired: ("it is not paired with this region", "Run this command in the accounts' home region.")
            case .oldRelease:
                (
                    "one of the two regions has not finished its upgrade",
                    query.endedPerson != nil || query.offboardedNames != nil
                        ? "Run this command there too." : "Finish the upgrade, and repeat this command."
                )
            case .otherHome:
                ("the accounts' home has moved", "Run this command in the home, which 'conclave status' names.")
            case .notRejoined:
                (
                    "it has not rejoined since the promotion",
                    "Rejoin it as 'conclave status' there advises, and repeat this command."
                )
            case .tooLarge:
                (
                    "a change of the account was too large for it",
                    "Follow the advice of 'conclave status' there, and repeat this command."
                )
            case .personHasAccess:
                ("the person still has sessions or access requests there", "Run this command there too.")
            case .keyIsActive: ("the key is still active there", "Run this command there too.")
            }
        return .init(region: region, reason: reason, advice: advice)
    }
}

/// Finds out whether a revocation holds in the regions that share the accounts (regions.md R40). It stores nothing:
/// the evidence is an empty queue of the account, and then the region's own answer.
struct RevocationConfirmer: Sendable {
    /// How long the accounts may take to reach a region.
    private static let deliveryTimeout = Duration.seconds(4)

    private let node: NodeContext
    private let query: RevocationQuery
    private let home: AccountsHome
    private let accounts: Set<AccountID>

    private var store: StateStore { node.store }
    var regions: [String] { ([home.region] + home.sharedWithRegions).filter { $0 != store.scope.region }.sorted() }

    /// Returns nil if none of the query's accounts is shared.
    init?(_ query: RevocationQuery, on node: NodeContext) throws {
        guard let home = try node.store.sharedAccounts.home() else { return nil }
        accounts = try node.store.sharedAccounts.sharedIDs(under: home).filter {
            query.account ?? $0.description == $0.description
        }
        guard !accounts.isEmpty else { return nil }
        self.node = node
        self.query = query
        self.home = home
    }

    func confirmation() async throws -> RegionConfirmation {
        let tasks = regions.map { region in (region, Task { try await answer(of: region) }) }
        var confirmation = RegionConfirmation()
        for (region, task) in tasks {
            let answer = try await task.value
            confirmation.endedSessions += answer.endedSessions
            if let problem = answer.problem {
                confirmation.unconfirmed.append(problem.describing(region, for: query))
            } else if answer.sharesAccounts {
                confirmation.confirmed.append(region)
            }
        }
        return confirmation
    }

    private func answer(of region: String) async throws -> RevocationQuestion.Answer {
        guard let record = try store.replicas.region(region) else { return .init(problem: .notPaired) }
        guard !record.isPaused else { return .init(problem: .paused) }
        if query.endedPerson == nil {
            guard try !store.sharedAccounts.awaitsRejoin(home) else { return .init(problem: .otherHome) }
            guard try await waitForDelivery(to: region) else { return .init(problem: .silent) }
        }
        guard try min(store.level(), store.replicas.level(ofRegion: region) ?? .v0_1) >= .v0_14 else {
            // The queue is then the only evidence. It says nothing of sessions, and a former home empties it unchanged.
            let isQueueEnough =
                home.region == store.scope.region && record.lastPromotion == nil && query.endedPerson == nil
                && query.offboardedNames == nil
            return .init(problem: isQueueEnough ? nil : .oldRelease)
        }
        let question = RevocationQuestion(query: query, accounts: accounts.map(\.description), home: home.region)
        return try await RegionRelay(on: node).ask(region, aboutRevocation: question) ?? .init(problem: .silent)
    }

    /// Whether the region has received the changes that the accounts have now.
    private func waitForDelivery(to region: String) async throws -> Bool {
        let deadline = ContinuousClock.now + Self.deliveryTimeout
        var awaited = accounts
        // An account that keeps changing never leaves the queue, but each delivery moves its time. The second delivery
        // from now has begun after now.
        var times: [AccountID: Set<Int64>] = [:]
        while true {
            let pending = try store.sharedAccounts.pending(for: region).filter { awaited.contains($0.account) }
            for row in pending { times[row.account, default: []].insert(row.pendingSince.millisecondsSince1970) }
            awaited = Set(pending.map(\.account).filter { times[$0, default: []].count < 3 })
            if awaited.isEmpty { return true }
            guard .now < deadline else { return false }
            try await Task.sleep(for: .milliseconds(25))
            await node.member.stateHandle.waitUntilVisibleOrStalled()
        }
    }
}

extension ReplicasCapability: RevocationConfirming {
    package func confirm(_ query: RevocationQuery) async throws -> RegionConfirmation {
        try await node.member.stateHandle.catchUpUnlessStalled()
        return try await RevocationConfirmer(query, on: node)?.confirmation() ?? RegionConfirmation()
    }

    package func hasRecord(with detail: String, in account: AccountID) async throws -> Bool {
        var query = AuditQuery()
        query.require(ConfirmRevocation.name, "EndSignInSessions", in: .action)
        query.require(account.description, in: .account)
        query.require(detail, in: .detail)
        var scanner = try await TrailScanner(on: node, for: .operator)
        var isFound = false
        try await scanner.scan(query) { _ in
            isFound = true
            return false
        }
        return isFound
    }
}
