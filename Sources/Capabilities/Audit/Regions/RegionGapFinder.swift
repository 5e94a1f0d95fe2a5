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
        /// The pairings that have ended.
        var removed: [(startedAt: Int64?, endedAt: Int64)] = []
    }

    /// How long a question about a period waits for a link, which a new leader needs a moment to open.
    private static let linkTimeout = Swift.Duration.seconds(2)

    let node: NodeContext
    let client: AuditClient
    let question: RegionGapQuery

    func gaps() async throws -> [RegionGap] {
        let regions = try await runBlocking { [node] in try node.regionSharingSource?.regionSharing() ?? [] }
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
            if let removal { gaps.append(RegionGap(region, .removed(at: removal.endedAt))) }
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

        names.formUnion(question.filter(try await formerlyShared(besides: sharing)))
        guard !names.isEmpty || !accounts.isEmpty else { return nil }
        guard sharing.canAnswer else { return home?.cause ?? .earlierRelease }
        try query.require(callFor: client.overview.region, on: names, orIn: accounts)
        let answer = await ask(sharing.region, TrailQuestion(query: query, viewerAccount: question.viewerAccount))
        if let home, !question.searchesHome, answer?.promotedAt ?? .min <= query.until { return home.cause }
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

    /// Returns the items that the region may have had in the period, and that the state has forgotten. The end of a
    /// replica leaves a record, like each of its changes. If one page does not hold all of those, returns all names.
    private func formerlyShared(besides sharing: RegionSharing) async throws -> Set<RegionSharing.Names> {
        let allNames = Set(["", "ssm:/"].map { RegionSharing.Names(account: nil, text: $0, isPrefix: true) })
        guard !allNames.isSubset(of: sharing.names) else { return [] }
        var query = AuditQuery()
        query.since = question.query.since
        // The call's record is there at once, while a system event follows within a second or so.
        let removal = "RemoveRegionsFromReplication"
        query.require("ReplicationSent", "ReplicationReceived", removal, in: .action)
        query.require("region=\(sharing.region)", removal, in: .detail, .action)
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
        return next == nil ? names : allNames
    }

    /// Hands the question to every node, since any of them may hold the link to the region.
    ///
    /// - Returns: Nil if the region does not answer.
    private func ask(_ region: String, _ trailQuestion: TrailQuestion) async -> TrailQuestion.Answer? {
        guard let copier = try? node.capability(AuditCapability.self).handler.copier else { return nil }
        let deadline = ContinuousClock.now + (question.hasPeriod ? Self.linkTimeout : .zero)
        let nodes = client.activeNodes.map(\.id)
        repeat {
            let (answers, continuation) = AsyncStream<TrailQuestion.Answer?>.makeStream()
            for id in nodes {
                // A node without the link refuses, and one that is down holds no link.
                Task { continuation.yield(try? await copier.sendAndDecode(id, .askRegion(region, trailQuestion))) }
            }
            for await case let answer? in answers.prefix(nodes.count) { return answer }
        } while await Self.pause(before: deadline)
        return nil
    }

    private static func pause(before deadline: ContinuousClock.Instant) async -> Bool {
        guard .now < deadline else { return false }
        return (try? await Task.sleep(for: .milliseconds(200))) != nil
    }
}

extension NodeContext {
    var regionSharingSource: (any RegionSharingSource)? {
        capabilities.lazy.compactMap { $0 as? any RegionSharingSource }.first
    }
}
