internal import API
internal import AccessRequests
internal import Audit
internal import Operator
internal import Processes
internal import Rotation
internal import Secrets
internal import SignIn
internal import State

/// Somebody may know the password of a personal login, and has no right to it any more.
struct LostRight: Sendable {
    /// Who that is, as the subject of a sentence.
    let name: String
    let accessed: AccessedVersions
    let noticedAt: Timestamp
    /// False if no record shows that they have read the password.
    var isRecorded = true
}

/// Finds the lost rights to one account's personal logins, in repeated passes.
///
/// A pass compares the readers in the audit trail with their present rights, so it does not depend on how a right was
/// lost, or on which leader saw that. What this type remembers only saves reading the trail again.
struct LostRights: Sendable {
    struct Result: Sendable {
        /// By the login's ARN.
        var lost: [String: LostRight] = [:]
        /// The rows that have to change.
        var holders: [LoginHolders] = []
    }

    private static let gapSearchTime = Duration.seconds(5)

    private var reads = LoginReads()
    private var signIns = RecordedSignIns()
    /// Until when the trail was read for each login, by ARN.
    private var searchedUntil: [String: Timestamp] = [:]
    /// When each stored holder was found to be gone, by the login's ARN and then by name.
    private var goneSince: [String: [String: Timestamp]] = [:]
    /// Why the trail may lack a reader of a login whose holder is gone, by ARN.
    private var knownGaps: [String: RecordGap] = [:]
    private var wasNodeMissing = false

    /// - Parameter graceMilliseconds: How long to wait for the records of a node that does not answer.
    mutating func find(
        among logins: [PersonalLogin], of account: IdentityCache.Account, graceMilliseconds: Int64,
        on node: NodeContext, _ services: Services
    ) async throws -> Result {
        let (store, now) = (node.store, services.now())
        let holders = try await runBlocking {
            let grants = ReadGrants(of: account.identities, at: now)
            return try logins.map { (grants.holders(of: $0), try store.get(LoginHolders.key(of: $0.arn))) }
        }
        let earlier = exchange(&goneSince, with: [:])
        for (login, (current, stored)) in zip(logins, holders) {
            for name in stored?.names ?? [] where !current.contains(name) {
                let since = earlier[login.arn]?[name] ?? now
                if login.isOpen(to: .anything(until: since)) { goneSince[login.arn, default: [:]][name] = since }
            }
        }
        knownGaps = knownGaps.filter { arn, gap in goneSince[arn] != nil && !gap.isRetryable }
        // A replica only keeps the names, in case its primary is lost before it has rotated.
        let primaries = logins.filter { $0.record.primaryRegion == nil }
        let affected = primaries.filter { goneSince[$0.arn] != nil && knownGaps[$0.arn] == nil }
        try await findGaps(
            of: affected.sorted { $0.passwordCreatedAt < $1.passwordCreatedAt }[...], until: .now + Self.gapSearchTime,
            on: node)
        try await readNewRecords(of: logins, at: now, on: node)
        try await services.stateHandle.catchUpUnlessStalled()
        var result = Result()
        result.lost = try await runBlocking { [self] in try readersWithoutRight(to: logins, at: now, services) }
        for (login, (current, stored)) in zip(logins, holders) {
            let gap = knownGaps[login.arn]
            if gap == nil, login.record.primaryRegion == nil { goneSince[login.arn] = nil }
            let gone = goneSince[login.arn] ?? [:]
            if let gap, result.lost[login.arn] == nil, let name = gone.keys.min(), let first = gone.values.min(),
                let last = gone.values.max(), !gap.isRetryable || now >= first.adding(milliseconds: graceMilliseconds)
            {
                result.lost[login.arn] = LostRight(
                    name: "Somebody with \(name)", accessed: .anything(until: last), noticedAt: first,
                    isRecorded: false)
            }
            let row = LoginHolders(of: login.arn, current.union(gone.keys))
            if row.names != stored?.names ?? [] { result.holders.append(row) }
        }
        return result
    }

    /// Reads the whole period of each login's password, and notes where records may be missing. A group with a gap is
    /// halved, so that one login's gap rotates no other. After the deadline, it counts for the whole group.
    private mutating func findGaps(
        of logins: ArraySlice<PersonalLogin>, until deadline: ContinuousClock.Instant, on node: NodeContext
    ) async throws {
        guard let start = logins.first?.passwordCreatedAt else { return }
        var scanner = try await TrailScanner(on: node, for: .operator)
        try await reads.add(of: Array(logins), since: start, from: &scanner, asksOtherRegions: true)
        guard let gap = try await scanner.gap(since: start) else { return }
        guard logins.count > 1, !scanner.isOff, !scanner.gaps.isRetryable, .now < deadline else {
            for login in logins { knownGaps[login.arn] = gap }
            return
        }
        try await findGaps(of: logins.suffix(logins.count / 2), until: deadline, on: node)
        try await findGaps(of: logins.dropLast(logins.count / 2), until: deadline, on: node)
    }

    private mutating func readNewRecords(of logins: [PersonalLogin], at now: Timestamp, on node: NodeContext)
        async throws
    {
        var scanner = try await TrailScanner(on: node, for: .operator)
        if let start = logins.map({ max($0.passwordCreatedAt, searchedUntil[$0.arn] ?? $0.passwordCreatedAt) }).min() {
            try await reads.add(of: logins, since: start, from: &scanner)
        }
        searchedUntil = Dictionary(logins.map { ($0.arn, now) }) { first, _ in first }
        reads.keepCurrent(of: logins)
        let readByPeople = logins.filter { reads.byARN[$0.arn]?.keys.contains { $0.sourceIdentity != nil } == true }
        if let settings = try node.store.signIn.settings(), let start = readByPeople.map(\.passwordCreatedAt).min() {
            try await signIns.update(since: start, at: now, settings, from: &scanner)
        }
        // Once every node answers again, the next pass reads what they have kept to themselves.
        if wasNodeMissing, !scanner.gaps.isRetryable {
            searchedUntil = [:]
            signIns.searched = nil
        }
        wasNodeMissing = scanner.gaps.isRetryable
    }

    private func readersWithoutRight(to logins: [PersonalLogin], at now: Timestamp, _ services: Services) throws
        -> [String: LostRight]
    {
        guard let account = logins.first?.record.account, !reads.byARN.isEmpty else { return [:] }
        let store = services.state.store
        // The stages of a request are read in their order, so that one which advances meanwhile is still found.
        let approvals =
            try store.accessRequests.open(in: account).filter { $0.approvedAt != nil }
            + store.accessRequests.awaitingRotation()
        let rights = try LoginRights(services)
        var lost: [String: LostRight] = [:]
        for login in logins {
            for (reader, accessed) in reads.byARN[login.arn] ?? [:] where lost[login.arn] == nil {
                // An approval is a right, and its own end rotates the login.
                let isApproved = approvals.contains {
                    reader.isPerson(subject: $0.requester.subject, name: $0.requester.name) && $0.covers(login.arn)
                }
                guard !isApproved, login.isOpen(to: accessed), try !rights.mayRead(login, as: reader, signIns) else {
                    continue
                }
                lost[login.arn] = LostRight(name: reader.name, accessed: accessed, noticedAt: now)
            }
        }
        return lost
    }
}

extension PersonalLogin {
    /// Whether somebody who has accessed these versions may still have the password or a session. Any rotation that
    /// begins afterwards ends that, whatever the versions contain.
    func isOpen(to accessed: AccessedVersions) -> Bool {
        guard let lastRotatedAt else { return false }
        return lastRotatedAt <= accessed.lastAccessedAt
            || accessed.anyVersionUntil.map { passwordCreatedAt <= $0 } == true
            || rotatedVersion.map { accessed.versionIDs.contains($0.id.rawValue) } == true
    }
}
