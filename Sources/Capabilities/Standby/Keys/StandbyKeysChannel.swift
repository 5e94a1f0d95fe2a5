internal import ByteCodec
internal import Crypto
internal import KMS
internal import LMDB
internal import NIOCore
internal import ParameterStore
internal import RegionLinks
internal import Replicas
internal import Secrets
internal import State

/// Compares this region's keys with the standby's by alias, and requeues the replicas whose keys have changed.
///
/// An empty request polls the standby's ``StandbyKeyQueries/keyRevision(for:)``. When either region's revision or the rules
/// have changed, a pass sends the shared accounts' aliases and requeues. Both regions store the other's ``RemoteKey``s
/// and the ``KeyReport``. The response is `revision | one KeyMatch per key`.
///
/// Changed aliases and ``KeyCopies`` are sent ahead of any values, without waiting for a pass. Otherwise the standby
/// would authorize reads of the new values against a former key or policy. Copies travel in both directions, so that a
/// former primary has them at once after a switch-over.
struct StandbyKeysChannel: DeliveryChannel {
    static let kind = Delivery.Kind.standbyKeys
    private static let pollInterval = Duration.seconds(1)

    /// The state that a pass depends on.
    private struct Inputs: Equatable {
        var rules: [StandbyRule]
        var localRevision: UInt64
        var remoteRevision: UInt64
    }

    /// For each key: its aliases, the standby's keys with these aliases, and whether the keys are usable.
    private typealias KeyAliasStates = [KeyID: [String]]

    private struct Pass {
        let inputs: Inputs
        var unsentAliases: ArraySlice<AliasTracker.Name>
        var sentKeys: [(id: KeyID, summary: KeySummary)] = []
        var differences: [KeyDifference] = []
        var aliasStates: KeyAliasStates = [:]
        var matchedKeys = DecryptDenyScanner.MatchedKeys()
        /// Nil until all keys are compared.
        var regionalDenies: [String]?
        /// The last resource that was checked for a changed key.
        var requeueCursor: UInt64 = 0
    }

    private let region: String
    private let localCluster: LocalClusterContext
    private var nextPollAt: ContinuousClock.Instant
    private var remoteRevision: UInt64?
    private var pass: Pass?
    /// Nil until a pass has finished in this session.
    private var lastPass: (inputs: Inputs, aliasStates: KeyAliasStates)?
    private var aliases = AliasTracker()
    private var copies = KeyCopyTracker()
    /// Not sent yet; in order.
    private var copyRequests: [KeyComparisonRequest] = []
    private var isAwaitingCopyResponse = false
    private var denyScanner = DecryptDenyScanner()
    private var store: StateStore { localCluster.store }

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
        nextPollAt = localCluster.runtime.now
    }

    mutating func nextRequest() async throws -> SecretBytes? {
        // A poll has just been answered, and shows that the standby's aliases are still those of the last pass.
        if remoteRevision != nil, remoteRevision == lastPass?.inputs.remoteRevision {
            copyRequests += KeyComparisonRequest.batches(of: try copies.finishRedelivery(from: store, to: region))
        }
        try await queueCopyRequests()
        isAwaitingCopyResponse = !copyRequests.isEmpty
        let request = isAwaitingCopyResponse ? copyRequests.removeFirst() : try await nextComparisonRequest()
        return request?.encode().withUnsafeBytes { SecretBytes(copying: $0) }
    }

    private mutating func nextComparisonRequest() async throws -> KeyComparisonRequest? {
        var request: KeyComparisonRequest?
        if pass == nil { request = try pollOrStartPass() }
        if var pass {
            request = pass.unsentAliases.isEmpty ? try await finish(&pass) : try nextPage(of: &pass)
            self.pass = request?.report == nil ? pass : nil
        }
        return request
    }

    mutating func requestsBeforeValues() async throws -> [SecretBytes] {
        // Reads the aliases first, so that every key that they name has its copy.
        let aliasRequests = try await changedAliasRequests()
        try await queueCopyRequests()
        defer { copyRequests = [] }
        return (copyRequests + aliasRequests).map { $0.encode().withUnsafeBytes { SecretBytes(copying: $0) } }
    }

    private mutating func queueCopyRequests() async throws {
        guard try isEnabled(rules: rules()) || store.standby.keyReport(.incoming, of: region) != nil,
            try store.standbyKeys.keyRevision(for: region) != copies.revision
        else { return }
        let requests: [KeyComparisonRequest]
        (copies, requests) = try await localCluster.runtime.runBlocking { [copies, store, region] in
            var copies = copies
            let updates = try copies.updates(from: store, for: region)
            return (copies, KeyComparisonRequest.batches(of: updates))
        }
        copyRequests += requests
    }

    private mutating func changedAliasRequests() async throws -> [KeyComparisonRequest] {
        guard try isEnabled(rules: rules()) else { return [] }
        try aliases.refresh(from: store, for: region, revision: try store.standbyKeys.keyRevision(for: region))
        guard !aliases.unsent.isEmpty else { return [] }
        // The pass that requeues the aliases' replicas should follow without a delay.
        nextPollAt = localCluster.runtime.now
        let requests: [KeyComparisonRequest]
        (aliases, requests) = try await localCluster.runtime.runBlocking { [aliases, store, region] in
            var aliases = aliases
            var names = Array(aliases.unsent)[...]
            var requests: [KeyComparisonRequest] = []
            while !names.isEmpty {
                let page = try aliases.nextPage(of: &names, from: store, for: region)
                requests.append(KeyComparisonRequest(keys: page.map(\.summary)))
            }
            return (aliases, requests)
        }
        return requests
    }

    private func rules() throws -> [StandbyRule] {
        try store.standby.records(.outgoing).first { $0.region == region }?.rules ?? []
    }

    /// Replicas keep following after their rule is removed, so keys are still compared with a region that had a rule.
    private func isEnabled(rules: [StandbyRule]) throws -> Bool {
        try !rules.isEmpty || store.standby.keyReport(.outgoing, of: region) != nil
    }

    /// Alternates between polling the standby, and starting a pass if anything has changed.
    private mutating func pollOrStartPass() throws -> KeyComparisonRequest? {
        guard remoteRevision != nil || localCluster.runtime.now >= nextPollAt else { return nil }
        let rules = try rules()
        guard let revision = remoteRevision.take() else {
            nextPollAt = localCluster.runtime.now + Self.pollInterval
            return try isEnabled(rules: rules) ? KeyComparisonRequest() : nil
        }
        let inputs = Inputs(
            rules: rules, localRevision: try store.standbyKeys.keyRevision(for: region), remoteRevision: revision)
        guard inputs != lastPass?.inputs || copies.redelivery == .awaitingPass else { return nil }
        if copies.redelivery == .awaitingPass { copies.redelivery = .requeuing }
        try aliases.refresh(from: store, for: region, revision: inputs.localRevision)
        pass = Pass(inputs: inputs, unsentAliases: aliases.names[...])
        return nil
    }

    private mutating func nextPage(of pass: inout Pass) throws -> KeyComparisonRequest {
        pass.sentKeys = try aliases.nextPage(of: &pass.unsentAliases, from: store, for: region)
        return KeyComparisonRequest(keys: pass.sentKeys.map(\.summary))
    }

    /// Requeues one batch of replicas. After the last, stores the report and returns the request that sends it.
    private mutating func finish(_ pass: inout Pass) async throws -> KeyComparisonRequest? {
        if pass.regionalDenies == nil {
            (denyScanner, pass.regionalDenies) = try await localCluster.runtime.runBlocking {
                [denyScanner, store, region, keys = pass.matchedKeys] in
                var scanner = denyScanner
                let names = try scanner.regionalDenies(in: store, standby: region, keys: keys)
                return (scanner, Optional(names))
            }
        }
        let statesText = pass.aliasStates.map { "\($0.key.uuid) \($0.value)" }.sorted().joined()
        let listed = pass.differences.prefix(KeyReport.differencesMax)
        let report = KeyReport(
            rulesDigest: KeyReport.digest(of: pass.inputs.rules),
            aliasStatesDigest: SHA256.hash(statesText.utf8.span.bytes), differences: Array(listed),
            omittedCount: UInt64(pass.differences.count - listed.count),
            regionalDenies: Array((pass.regionalDenies ?? []).prefix(KeyReport.differencesMax)))
        let storedReport = try store.standby.keyReport(.outgoing, of: region)
        if report.aliasStatesDigest != storedReport?.aliasStatesDigest {
            let (numbers, cursor) = try store.standbyKeys.replicasWithChangedKeys(in: region, after: pass.requeueCursor)
            { key in
                guard let key, let lastPass else { return true }
                return lastPass.aliasStates[key] != pass.aliasStates[key]
            }
            if !numbers.isEmpty {
                try await localCluster.proposeAndWait(.requeue(region: region, resourceNumbers: numbers))
            }
            if let cursor {
                pass.requeueCursor = cursor
                // An empty request keeps the outbox from sleeping before the next batch.
                return KeyComparisonRequest()
            }
        }
        if report != storedReport {
            try await localCluster.proposeAndWait(.storeOutgoingReport(region: region, report))
        }
        // The standby's own aliases may have caused a redelivery too.
        let hasRequeued = copies.revision != nil && report.aliasStatesDigest != storedReport?.aliasStatesDigest
        if copies.redelivery == .requeuing || hasRequeued && copies.redelivery != .awaitingPass {
            await localCluster.handle.waitUntilVisible()
            copies.redelivery = .awaitingDeliveries(queuedBy: localCluster.clock())
        }
        lastPass = (pass.inputs, pass.aliasStates)
        return KeyComparisonRequest(report: report, copyUpdates: copies.revision == nil ? nil : [])
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        guard !isAwaitingCopyResponse else { return }
        let sentKeys = pass?.sentKeys ?? []
        let (revision, matches) = try ByteReader.decode(response.readableBytesSpan) {
            reader throws(DecodingFailure) -> (UInt64, [KeyMatch]) in
            let revision = try reader.number(UInt64.self)
            return (
                revision,
                try reader.list(max: sentKeys.count) { reader throws(DecodingFailure) in
                    KeyMatch(
                        keyID: try reader.optionalText(max: RemoteKey.idBytesMax), comparison: try reader.enumCase())
                }
            )
        }
        guard matches.count == sentKeys.count else { throw DecodingFailure.unknownValue }
        guard var pass = pass.take() else { return remoteRevision = revision }
        let reader = RemoteKeyReader(store: store)
        let remoteKeys = try zip(sentKeys.map(\.summary), matches).compactMap { key, match -> RemoteKey? in
            // A response has no aliases, so it must not replace those that the region has sent for the same key.
            guard let keyID = match.keyID,
                try reader.target(ofAlias: key.alias, of: key.account, in: region)?.keyID != keyID
            else { return nil }
            return RemoteKey(
                account: key.account, alias: key.alias, target: RemoteAliasTarget(keyID: keyID, aliases: []))
        }
        try await localCluster.storeRemoteKeys(remoteKeys, of: region, session: nil)
        for ((id, key), match) in zip(sentKeys, matches) {
            let comparison = match.comparison
            pass.aliasStates[id, default: []].append(
                "\(key.alias) \(key.isEnabled) \(match.keyID ?? "-") \(comparison == .unusable)")
            guard comparison != .unusable, let standbyKeyID = match.keyID, pass.inputs.rules.covers(key.account) else {
                continue
            }
            pass.matchedKeys.primaryAliases[id.uuid, default: []].append(key.alias)
            pass.matchedKeys.standbyAliases[standbyKeyID, default: []].append(key.alias)
            guard comparison != .matches else { continue }
            pass.differences.append(KeyDifference(account: key.account, alias: key.alias, comparison: comparison))
        }
        pass.sentKeys = []
        self.pass = pass
    }

    static func answer(
        _ bytes: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        let request = try KeyComparisonRequest(decoding: bytes.bytes)
        let store = localCluster.store
        if !request.keys.isEmpty || request.copyUpdates != nil { try await localCluster.handle.catchUp() }
        if let updates = request.copyUpdates {
            try await localCluster.updateCopies(updates, of: region, session: session)
        }
        if let report = request.report, try report != store.standby.keyReport(.incoming, of: region) {
            try await localCluster.proposeAndWait(.storeIncomingReport(region: region, session: session, report))
        }
        var response: [UInt8] = []
        response.write(try store.standbyKeys.keyRevision(for: region))
        let matches = try store.standbyKeys.matches(for: request.keys, of: region)
        let reader = RemoteKeyReader(store: store)
        let remoteKeys = try request.keys.compactMap { key -> RemoteKey? in
            guard key.alias != KeyHistory.stateName(ofKey: key.keyID) else { return nil }
            let target = RemoteAliasTarget(keyID: key.keyID, aliases: key.aliases)
            let storedTarget = try reader.target(ofAlias: key.alias, of: key.account, in: region)
            // Stored even without a match: once this region creates the alias, values may arrive before the next pass.
            guard target != storedTarget else { return nil }
            return RemoteKey(account: key.account, alias: key.alias, target: target)
        }
        let history = try KeyHistory(of: region, in: store).changedRows(for: request.keys, matches)
        try await localCluster.storeRemoteKeys(history + remoteKeys, of: region, session: session)
        response.write(list: matches) {
            $0.write(optional: $1.keyID) { $0.write($1) }
            $0.write($1.comparison.rawValue)
        }
        return ByteBuffer(bytes: response)
    }
}

/// The shared accounts' aliases, and which of them have changed since this session last sent them. All requests are
/// built from its latest snapshot, so a pass that is under way cannot undo a newer update.
private struct AliasTracker: Sendable {
    struct Name: Hashable, Sendable {
        let account: AccountID
        let alias: String
    }

    private struct Target: Equatable, Sendable {
        let key: KeyID
        let aliases: [String]
    }

    /// Ordered by account and alias.
    private(set) var names: [Name] = []
    private(set) var unsent: Set<Name> = []
    private var targets: [Name: Target] = [:]
    private var revision: UInt64?

    /// Reads the aliases again, unless ``StandbyKeyQueries/keyRevision(for:)`` is unchanged.
    mutating func refresh(from store: StateStore, for region: String, revision: UInt64) throws {
        guard revision != self.revision else { return }
        var current: [Name: Target] = [:]
        names = []
        let unusableKeys = try store.kms.keys { $0.failure(in: store.scope) != nil }
        let signingKeys = Set(unusableKeys.filter { $0.spec != .symmetric }.map(\.id))
        let disabledKeys = Dictionary(grouping: unusableKeys.map(\.id), by: \.account)
        for account in try store.standbyKeys.sharedAccounts(with: region) {
            var accountNames: [Name] = []
            var aliasesByKey = try store.standbyKeys.aliasesByKey(of: account)
            // The standby's ``KeyHistory`` also needs the keys that are disabled after losing their aliases.
            for key in disabledKeys[account] ?? [] where aliasesByKey[key] == nil { aliasesByKey[key] = [] }
            for (key, aliases) in aliasesByKey where !signingKeys.contains(key) {
                for alias in aliases.isEmpty ? [KeyHistory.stateName(ofKey: key.uuid)] : aliases {
                    let name = Name(account: account, alias: alias)
                    current[name] = Target(key: key, aliases: aliases)
                    accountNames.append(name)
                }
            }
            names += accountNames.sorted { $0.alias < $1.alias }
        }
        unsent = Set(names.filter { unsent.contains($0) || current[$0] != targets[$0] })
        targets = current
        self.revision = revision
    }

    /// Removes one request's worth of aliases from `queue`, and counts them as sent.
    mutating func nextPage(of queue: inout ArraySlice<Name>, from store: StateStore, for region: String) throws
        -> [(id: KeyID, summary: KeySummary)]
    {
        var page: [(id: KeyID, summary: KeySummary)] = []
        // Each summary lists all aliases of its key, so their number determines the request's size.
        var aliasCount = 0
        while aliasCount < KeyComparisonRequest.keysMax, let name = queue.popFirst() {
            unsent.remove(name)
            guard let target = targets[name], let key = try store.kms.key(.key(target.key))?.record,
                key.spec == .symmetric
            else { continue }
            page.append(
                (
                    key.id,
                    try store.standbyKeys.summary(of: key, alias: name.alias, aliases: target.aliases, for: region)
                ))
            aliasCount += max(1, target.aliases.count)
        }
        return page
    }
}

extension [StandbyRule] {
    /// Whether a rule covers any resource of the account.
    func covers(_ account: AccountID) -> Bool { contains { $0.account == nil || $0.account == account } }
}

extension LocalClusterContext {
    fileprivate func proposeAndWait(_ command: StandbyKeysCommand) async throws {
        if let refusal = RegionRefusal(try await handle.proposeAndWait(Command(command))) { throw refusal }
    }

    /// Proposes nothing if the copies are current, as they usually are when a new session repeats them.
    fileprivate func updateCopies(_ updates: [KeyCopyUpdate], of region: String, session: UInt64) async throws {
        let copies = KeyCopies(store: store, region: region)
        let hasChanges = try store.environment.read { txn in
            try updates.contains { try !copies.changes(by: $0, in: txn).isEmpty }
        }
        if hasChanges { try await proposeAndWait(.updateCopies(region: region, session: session, updates)) }
    }

    fileprivate func storeRemoteKeys(_ keys: [RemoteKey], of region: String, session: UInt64?) async throws {
        for start in stride(from: 0, to: keys.count, by: KeyComparisonRequest.keysMax) {
            let batch = Array(keys[start...].prefix(KeyComparisonRequest.keysMax))
            try await proposeAndWait(.storeRemoteKeys(region: region, session: session, batch))
        }
    }
}

extension StandbyKeyQueries {
    /// Checks one batch of resources for rule's replicas that wait for a key, or whose key has changed.
    ///
    /// - Parameter hasChanged: Receives nil for a secret whose alias was deleted.
    /// - Returns: The resources' numbers, and the cursor for the next batch, if there is one.
    fileprivate func replicasWithChangedKeys(in region: String, after cursor: UInt64, hasChanged: (KeyID?) -> Bool)
        throws -> (numbers: [UInt64], cursor: UInt64?)
    {
        try store.environment.read { txn in
            let keys = try store.keys(
                ReplicationRow.all, from: .after(ReplicationRow.key(of: cursor).bytes),
                limit: StandbyKeysCommand.requeuedCountMax, in: txn
            ).map(\.bytes)
            var numbers: [UInt64] = []
            var lastNumber: UInt64?
            for key in keys {
                guard let number = StateKeys.number(decoding: key.span.bytes) else { continue }
                lastNumber = number
                guard let row = try store.replicas.replicationRow(of: number, in: txn),
                    let replica = row.replication.replicas.first(where: { $0.region == region && $0.isRuleReplica })
                else { continue }
                if case .failed(let result) = replica.status, result.isKeyProblem {
                    numbers.append(number)
                } else if try customerKeys(of: row.resource, in: txn).contains(where: hasChanged) {
                    numbers.append(number)
                }
            }
            return (numbers, keys.count == StandbyKeysCommand.requeuedCountMax ? lastNumber : nil)
        }
    }

    private func customerKeys(of resource: ReplicatedResource, in txn: borrowing ReadTransaction) throws -> [KeyID?] {
        switch resource {
        case .secret(let key, _):
            guard let record = try store.secrets.record(key, in: txn), record.hasOwnKey else { return [] }
            return [try store.standby.ownKey(of: record, in: txn)]
        case .parameter(let id, _): return try store.parameters.customerKeyVersions(of: id, in: txn).map { $0.key }
        }
    }
}

extension DeliveryResult {
    fileprivate var isKeyProblem: Bool {
        [
            .keyNotFound, .keyDisabled, .keyPendingDeletion, .unreadable, .mixedKeys, .keyWithoutAlias,
            .primaryKeyUnusable,
        ]
        .contains(self)
    }
}
