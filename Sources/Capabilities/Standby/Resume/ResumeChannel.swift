internal import ByteCodec
internal import Crypto
internal import LMDB
internal import NIOCore
internal import RecoveryRules
internal import RegionLinks
internal import Replicas
internal import State
internal import TLS

/// Carries out an approved `ResumeHold`: compares with the region, fetches its newer accounts and then its newer items,
/// and resumes it. The hold returns to the operator if the losses are not the accepted ones, or an item cannot be taken.
///
/// Every attempt starts with a comparison, which omits what was taken. So a new leader continues the work.
struct ResumeChannel: DeliveryChannel {
    private struct WantedItem {
        var part: RecoveryRequest.Part
        var isNew: Bool
    }

    static let kind = Delivery.Kind.resume
    static let access = ChannelAccess.whilePaused

    private let region: String
    private let localCluster: LocalClusterContext
    /// The hold that the other properties belong to; nil between attempts.
    private var approval: ResumeHold?
    /// The number of the requested comparison, until it is answered.
    private var comparison: UInt64?
    private var accounts: ArraySlice<AccountFetch> = []
    private var items: ArraySlice<WantedItem> = []
    private var failures: [(resource: ReplicatedResource, result: DeliveryResult)] = []

    private var store: StateStore { localCluster.store }

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
    }

    mutating func nextRequest() async throws -> SecretBytes? {
        let hold = try store.recovery.resumeHold(of: region)
        if approval != nil, hold != approval { self = Self(to: region, of: localCluster) }
        guard let hold, case .approved(let policy, let acceptedLosses) = hold else { return nil }
        if approval == nil {
            approval = hold
            comparison = try await localCluster.requestComparison(with: region, for: .resume)
        }
        if let comparison {
            guard let changes = try await changes(answering: comparison, policy) else { return nil }
            guard changes.lost.isEmpty || changes.lost.digest == acceptedLosses else {
                try await reportUnlistedChanges(under: hold)
                return nil
            }
            try beginFetching(changes, policy)
        }
        while !accounts.isEmpty {
            if let request = accounts[accounts.startIndex].nextRequest() {
                return RecoveryRequest.account(request).encode()
            }
            accounts.removeFirst()
        }
        guard items.isEmpty else {
            return RecoveryRequest.items(items.prefix(RecoveryRequest.partCountMax).map(\.part)).encode()
        }
        try await finish(hold, problem: failureText)
        return nil
    }

    private func changes(answering comparison: UInt64, _ policy: ResumeHold.Policy) async throws -> ResumeChanges? {
        try await localCluster.runtime.runBlocking { [store, region] in
            try store.comparisons.differences(from: region, for: .resume, answering: comparison).map {
                try ResumeChanges($0, with: region, policy, in: store)
            }
        }
    }

    private mutating func beginFetching(_ changes: ResumeChanges, _ policy: ResumeHold.Policy) throws {
        comparison = nil
        // Fetches accounts under every policy, since a root key that was disabled must stay so.
        let identities = (changes.taken + changes.lost + changes.notes).filter { $0.resource == nil }
        accounts =
            Set(identities.compactMap(\.account)).sorted { $0.description < $1.description }.map {
                AccountFetch($0, from: region, takesNewer: policy == .takeNewer, into: localCluster)
            }[...]
        items = try store.environment.read { [store] txn in
            try changes.taken.compactMap(\.resource).map {
                WantedItem(part: .init(resource: $0), isNew: try store.recovery.lastChange(of: $0, in: txn) == nil)
            }[...]
        }
    }

    private mutating func reportUnlistedChanges(under hold: ResumeHold) async throws {
        let isRecovered = try store.recovery.regionsUncomparedSinceRecovery().contains(region)
        if isRecovered, RegionFaultInjector.isPlanted(.recoveryIgnoresNewerRegion) {
            return try await finish(hold, problem: nil)
        }
        if RecoveryFacts(isRecovered ? .lostMajority : .restore, .running, regions: .newer).nextStep == .recordRevert {
            self = Self(to: region, of: localCluster)
            try await localCluster.handle.proposeAndWait(.recovery(.recordLoss(.region(region, isContested: false))))
                .throwIfRefused()
        }
        try await finish(hold, problem: "It has changes that this cluster lacks, and that no plan has listed.")
    }

    private mutating func finish(_ hold: ResumeHold, problem: String?) async throws {
        self = Self(to: region, of: localCluster)
        let command: ResumeCommand =
            problem == nil ? .release(region: region, hold) : .hold(region: region, .awaitingOperator(problem: problem))
        if let refusal = RegionRefusal(try await localCluster.handle.proposeAndWait(Command(command))) { throw refusal }
    }

    private var failureText: String? {
        guard let (resource, result) = failures.first else { return nil }
        let cause =
            switch result {
            case .nameTaken: "was changed here after the plan"
            case .detached: "is no longer a replica there"
            case .unreadable: "is unreadable there, because its KMS key was disabled or changed"
            case .noAccount: "has no account here"
            case .tierFull: "has no room in its tier"
            default: "needs an enabled KMS key here, with the alias that its description there shows"
            }
        return "Items that could not be taken from it: \(failures.count). \(resource.arn(in: store.scope)) \(cause). "
            + "Fix the cause, or go without them with --keep-restored."
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        defer { response.wipe() }
        guard accounts.isEmpty else { return try await handleAccountResponse(response) }
        let entries = try RecoveryResponse(decoding: response.readableBytesSpan).entries
        guard !entries.isEmpty, entries.count <= items.count else { throw DecodingFailure.unknownValue }
        var received: [(recovery: ResumeCommand.Recovery, nextOffset: UInt8?)] = []
        for entry in entries {
            let wanted = items.removeFirst()
            switch entry {
            case .failed(let result): failures.append((wanted.part.resource, result))
            case .part(let item, let nextOffset):
                guard item.resource == wanted.part.resource, nextOffset.map({ $0 > wanted.part.offset }) ?? true else {
                    throw DecodingFailure.unknownValue
                }
                do {
                    received.append((.init(item: try store.recovery.encrypt(item), isNew: wanted.isNew), nextOffset))
                } catch let result as DeliveryResult {
                    failures.append((item.resource, result))
                }
            }
        }
        let command = ResumeCommand.recover(from: region, received.map(\.recovery))
        let outcome = try await localCluster.handle.proposeAndWait(Command(command))
        guard case .deliveries(let results) = outcome.regionAnswer else { throw RegionRefusal(outcome) ?? .unavailable }
        for ((recovery, nextOffset), result) in zip(received, results) {
            let resource = recovery.item.resource
            if result != .done {
                failures.append((resource, result))
            } else if let nextOffset {
                items.append(WantedItem(part: .init(resource: resource, offset: nextOffset), isNew: false))
            }
        }
    }

    private mutating func handleAccountResponse(_ response: ByteBuffer) async throws {
        do {
            try await accounts[accounts.startIndex].handleResponse(response)
        } catch is DeliveryResult {
            guard let approval else { return }
            try await finish(
                approval,
                problem: "An account's identities could not be taken from it. If that recurs, pass --keep-restored.")
        }
    }

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        let store = localCluster.store
        try await localCluster.handle.catchUp()
        switch try RecoveryRequest(decoding: request.bytes) {
        case .account(let request): return try AccountFetch.answer(request.span.bytes, from: region, in: store)
        case .items(let parts):
            let response = try RecoveryResponse(to: parts, from: region, in: store).encodeAsSecretBytes()
            return response.withUnsafeBytes { ByteBuffer(bytes: $0) }
        }
    }
}
