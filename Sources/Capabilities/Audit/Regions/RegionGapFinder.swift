internal import AuditRecords
internal import AuditTrail
internal import Operator
internal import Processes
internal import State
internal import Telemetry

/// Finds the other regions whose records a reader of this region's trail would miss (regions.md R37).
///
/// A region is no gap only if it shares nothing that is in question, or says now that its trail is whole and has no
/// matching call.
struct RegionGapFinder {
    /// The times of one region's pairing, in milliseconds since 1970, as far as this region's trail has them.
    private struct Pairing {
        var startedAt: Int64?
        /// The pairings that have ended, oldest first.
        var removed: [(startedAt: Int64?, endedAt: Int64)] = []
    }

    /// How many replicated items a question without a period reads. The console asks one on each visit.
    private static let itemCountMaxWithoutPeriod = 1_000

    let node: NodeContext
    let client: AuditClient
    let question: RegionGapQuery

    func gaps() async throws -> [RegionGap] {
        let itemCountMax = question.hasPeriod ? .max : Self.itemCountMaxWithoutPeriod
        let regions = try await runBlocking { [node] in
            try node.regionSharingSource?.regionSharing(itemCountMax: itemCountMax) ?? []
        }
        let pairings = question.hasPeriod ? try await pairings() : [:]
        let tasks = regions.map { sharing in
            Task { try await cause(in: sharing, pairedAt: pairings[sharing.region]?.startedAt) }
        }
        var gaps: [RegionGap] = []
        for (sharing, task) in zip(regions, tasks) {
            if let cause = try await task.value { gaps.append(RegionGap(sharing.region, cause)) }
        }
        for (region, pairing) in pairings.sorted(by: { $0.key < $1.key }) {
            let removal = pairing.removed.last {
                $0.startedAt ?? .min <= question.query.until && $0.endedAt >= question.query.since
            }
            guard let removal else { continue }
            // Replicas outlast a pairing, so what an earlier one shared counts too.
            if try await mayHaveShared(with: region, from: pairing.removed[0].startedAt, to: removal.endedAt) {
                gaps.append(RegionGap(region, .removed(at: removal.endedAt)))
            }
        }
        return gaps
    }

    private func cause(in sharing: RegionSharing, pairedAt: Int64?) async throws -> RegionGap.Cause? {
        var query = question.query
        var names = question.filter(sharing.names)
        let accounts = question.includesAccountCalls ? sharing.accounts.filter(question.includes) : []
        // The home's cause, and a time at which the region certainly was the home.
        var home: (cause: RegionGap.Cause, at: Int64)?
        if !question.filter(sharing.homeNames).isEmpty || sharing.isHomeOfAccounts && !accounts.isEmpty {
            home = (.home, WallClock.milliseconds)
        } else if let time = sharing.promotedAt, time >= query.since, !names.isEmpty || !accounts.isEmpty {
            home = (.formerHome(until: time), time)
        }
        if let home, home.at <= query.until, !question.searchesHome { return home.cause }
        if home == nil, let pairedAt { query.since = max(query.since, pairedAt) }
        guard query.since <= query.until else { return nil }

        if !question.hasPeriod {
            // The search is short, and recent calls matter most.
            query.isNewestFirst = true
        } else if !RegionSharing.Names.all.isSubset(of: sharing.names) {
            names.formUnion(question.filter(try await replicated(with: sharing.region, since: question.query.since)))
        }
        guard !names.isEmpty || !accounts.isEmpty else { return nil }
        // A shared key works for the region's own secrets too.
        if question.keys == nil || sharing.accounts.isEmpty {
            try query.require(callFor: client.overview.region, on: names, orIn: accounts)
        }
        let answer = await ask(
            sharing.region, TrailQuestion(query: query, viewerAccount: question.viewerAccount, keys: question.keys))
        if let home, !question.searchesHome, answer?.promotedAt ?? .min <= query.until { return home.cause }
        if question.keys != nil, let answer, answer.finding != .record, answer.includesKeySessions != true {
            return .olderRelease
        }
        return switch answer?.finding {
        case .noRecord: nil
        case .record: .served
        case .incompleteTrail: .incompleteTrail
        case .timedOut: .slowSearch
        case nil: .unreachable
        }
    }

    private func pairings() async throws -> [String: Pairing] {
        var query = AuditQuery()
        query.require("AddRegion", "RegionPaired", "RemoveRegion", in: .action)
        query.require(AuditOutcome.ok.rawValue, in: .outcome)
        var pairings: [String: Pairing] = [:]
        var scanner = TrailScanner(client, for: .operator)
        try await scanner.scanRemainingRecords(query) { entry in
            let fields = entry.record.fields
            guard let detail = fields.values(.detail).first(where: { $0.hasPrefix("region=") }) else { return }
            let region = String(detail.trimmingPrefix("region="))
            var pairing = pairings[region] ?? Pairing()
            if fields[.action] == "RemoveRegion" {
                pairing.removed.append((pairing.startedAt.take(), entry.record.time))
            } else {
                pairing.startedAt = pairing.startedAt ?? entry.record.time
            }
            pairings[region] = pairing
        }
        return pairings
    }

    /// Whether a removed region may have had something that is in question. Only the trail still knows, so this is
    /// true unless the trail is whole for the time of the pairing.
    private func mayHaveShared(with region: String, from pairedAt: Int64?, to removedAt: Int64) async throws -> Bool {
        guard let pairedAt else { return true }
        var query = AuditQuery()
        (query.since, query.until) = (pairedAt, removedAt)
        let homeActions = ["FollowAccounts", "AccountReceived", "PromoteRegion", "RejoinRegion", "SwitchOverRegion"]
        query.require(oneOf: ["AddStandbyRule", "ShareAccounts"] + homeActions, in: .action)
        query.require(oneOf: ["region", "with", "of", "from", "to"].map { "\($0)=\(region)" }, in: .detail)
        query.require(AuditKind.write.rawValue, AuditKind.act.rawValue, in: .kind)
        query.require(AuditOutcome.ok.rawValue, AuditOutcome.unknown.rawValue, in: .outcome)
        var names = try await replicated(with: region, since: pairedAt)
        var sharesAccounts = false
        var scanner = TrailScanner(client, for: .operator)
        let next = try await scanner.scanPage(query, from: nil) { entry in
            let fields = entry.record.fields
            switch fields[.action] {
            case "AddStandbyRule": names.formUnion(Self.names(ofRule: fields))
            case "ShareAccounts": sharesAccounts = true
            default:
                // The region was a home, and its standby rules are only in its own trail.
                sharesAccounts = true
                names = RegionSharing.Names.all
            }
            return true
        }
        if next != nil || scanner.gaps.hasMissingRecords { return true }
        if !question.filter(names).isEmpty || sharesAccounts && question.includesAccountCalls { return true }
        return try await !scanner.interruptions(since: Timestamp(millisecondsSince1970: pairedAt), until: removedAt)
            .isEmpty
    }

    /// Returns what the record of an `AddStandbyRule` covers.
    private static func names(ofRule fields: AuditFields) -> [RegionSharing.Names] {
        func detail(_ key: String) -> String? {
            fields.values(.detail).first { $0.hasPrefix(key) }.map { String($0.dropFirst(key.count)) }
        }
        return (detail("prefixes=") ?? "").split(separator: ",", omittingEmptySubsequences: false).flatMap {
            RegionSharing.Names.underRule(prefix: String($0), account: detail("account="))
        }
    }

    /// Returns the items whose replication with the region is in the trail, which the state may have forgotten. The end
    /// of a replica leaves a record, like each of its changes. If one page does not hold all of those, returns all names.
    private func replicated(with region: String, since: Int64) async throws -> Set<RegionSharing.Names> {
        var query = AuditQuery()
        query.since = since
        // The call's record is there at once, while a system event follows within a second or so.
        let removal = "RemoveRegionsFromReplication"
        query.require("ReplicationSent", "ReplicationReceived", removal, in: .action)
        query.require("region=\(region)", removal, in: .detail, .action)
        // A filter that is refused only leaves the search wider.
        try? query.require(anyOf: question.names ?? []) { try $0.require(secret: RegionGapQuery.inAnyRegion($1)) }
        var names: Set<RegionSharing.Names> = []
        var scanner = TrailScanner(client, for: .operator)
        let next = try await scanner.readPage(query, from: nil) { entry in
            let fields = entry.record.fields
            if let name = fields[.resource].flatMap(ValueSelection.name) {
                names.insert(RegionSharing.Names(account: fields[.account], text: name))
            }
            return true
        }
        return next == nil ? names : RegionSharing.Names.all
    }

    /// - Returns: Nil if the region does not answer.
    private func ask(_ region: String, _ trailQuestion: TrailQuestion) async -> TrailQuestion.Answer? {
        try? await RegionRelay(on: node).send(
            .askRegion(region, trailQuestion), answerTimeout: trailQuestion.answerTimeout,
            linkTimeout: question.hasPeriod ? RegionRelay.linkTimeout : .zero)
    }
}

extension NodeContext {
    var regionSharingSource: (any RegionSharingSource)? {
        capabilities.lazy.compactMap { $0 as? any RegionSharingSource }.first
    }
}
