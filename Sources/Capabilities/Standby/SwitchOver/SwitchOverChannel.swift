internal import ByteCodec
internal import Crypto
internal import Logging
internal import NIOCore
internal import RegionLinks
internal import Replicas
internal import Rotation
internal import State

/// Asks the target of a switch-over whether it can take over and, once the operator's command has begun the handover, hands
/// the primaries over. It never takes the earlier steps, so a restored copy of the source does not continue by itself.
struct SwitchOverChannel: DeliveryChannel {
    static let kind = Delivery.Kind.switchOver
    /// The delay before a question or an unfinished pass of the handover is repeated.
    private static let retryInterval = Duration.milliseconds(500)
    private static let functionRetryIntervalMax = Duration.seconds(10)

    private let region: String
    private let localCluster: LocalClusterContext
    /// The switch-over as of the last request; nil if that was ``SwitchOverMessage/idle``.
    private var switchOver: SwitchOver?
    private var hasSentRequest = false
    private var retryAt: ContinuousClock.Instant
    /// The functions that the target has yet to be asked about in the current pass.
    private var uncheckedFunctions: ArraySlice<FunctionRequest.Entry> = []
    private var functionPassStartedAt: ContinuousClock.Instant
    private var sentBatch = HandoverBatch()
    private var cursor: UInt64 = 0
    /// Whether the current pass has left a primary behind.
    private var needsAnotherPass = false
    /// The resources that the target has refused in the current pass.
    private var refusedCount: UInt64 = 0

    private var store: StateStore { localCluster.store }

    init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
        retryAt = localCluster.runtime.now
        functionPassStartedAt = localCluster.runtime.now
    }

    mutating func nextRequest() async throws -> SecretBytes? {
        guard let message = try await nextMessage() else { return nil }
        hasSentRequest = true
        return message.encode().withUnsafeBytes { SecretBytes(copying: $0) }
    }

    private mutating func nextMessage() async throws -> SwitchOverMessage? {
        guard let current = try store.standby.activeSwitchOver(), current.target == region else {
            return switchOver.take() != nil || !hasSentRequest ? .idle : nil
        }
        if current.id != switchOver?.id || current.phase != switchOver?.phase {
            self = Self(to: region, of: localCluster)
        }
        switchOver = current
        guard localCluster.runtime.now >= retryAt else { return nil }
        guard current.hasBegunHandover else {
            retryAt = localCluster.runtime.now + Self.retryInterval
            if try store.switchOver.hasPrimariesOrHome(toMoveTo: region) {
                return try await nextPrepareMessage(of: current)
            }
            // A promotion in the target has taken over everything that the fence was guarding.
            try await propose(.abort(id: current.id))
            return nil
        }
        guard var batch = try store.switchOver.handoverBatch(of: current, after: cursor) else { return nil }
        if !batch.primaries.isEmpty {
            try await propose(.demote(id: current.id, batch.primaries))
            guard let updatedBatch = try store.switchOver.handoverBatch(of: current, after: cursor) else { return nil }
            batch = updatedBatch
        }
        sentBatch = batch
        return .handOver(current.handover(of: batch.demoted))
    }

    /// Asks about the next page of functions, and with the last page about the accounts.
    private mutating func nextPrepareMessage(of switchOver: SwitchOver) async throws -> SwitchOverMessage {
        if uncheckedFunctions.isEmpty {
            functionPassStartedAt = localCluster.runtime.now
            let channel = FunctionChannel(to: region, of: localCluster)
            uncheckedFunctions = try await localCluster.runtime.runBlocking { try channel.scan() }[...]
        }
        let page = Array(uncheckedFunctions.prefix(StateLimits.deliveriesPerBatchMax))
        uncheckedFunctions.removeFirst(page.count)
        // A promotion may have made this region the home since the fence stored its scope.
        let isHome = try store.sharedAccounts.home()?.region == store.scope.region
        return .prepare(
            page,
            needsAccounts: uncheckedFunctions.isEmpty && switchOver.phase == .fenced && isHome,
            // The check reads every rotated replica, so it would prolong the fence.
            checksFunctions: switchOver.phase == .quiescing)
    }

    mutating func handleResponse(_ response: ByteBuffer) async throws {
        guard let switchOver else { return }
        guard switchOver.hasBegunHandover else {
            let targetState = try SwitchOverTargetState(decoding: response.readableBytesSpan)
            // The target counts as ready only when it has confirmed every page.
            guard uncheckedFunctions.isEmpty || targetState.report.refusalReason != nil else {
                retryAt = localCluster.runtime.now
                return
            }
            uncheckedFunctions = []
            let isFunctionBehind = if case .functionBehind? = targetState.report.refusalReason { true } else { false }
            if isFunctionBehind || switchOver.phase == .quiescing {
                // Leaves most of the session's time to the channels that copy functions and changes.
                let delay = (localCluster.runtime.now - functionPassStartedAt) * 10
                retryAt = localCluster.runtime.now + min(max(delay, Self.retryInterval), Self.functionRetryIntervalMax)
            }
            let report = try await localCluster.runtime.runBlocking { [store] in
                try store.switchOver.report(for: switchOver, from: targetState)
            }
            guard report != switchOver.report else { return }
            return try await propose(.storeReport(id: switchOver.id, phase: switchOver.phase, report))
        }
        let results = try [DeliveryResult](decoding: response)
        guard results.count == sentBatch.demoted.count else { throw RegionRefusal.malformed }
        for (resource, result) in zip(sentBatch.demoted, results) where result != .done {
            refusedCount += 1
            localCluster.logger.warning(
                "a region has deleted or detached its replica during a switch-over; the former primary stays read-only",
                metadata: ["region": "\(region)", "resource": "\(resource.arn(in: store.scope))"])
        }
        if sentBatch.hasLaggingPrimary || !sentBatch.primaries.isEmpty { needsAnotherPass = true }
        cursor = sentBatch.nextCursor ?? 0
        guard sentBatch.nextCursor == nil else { return }
        if !needsAnotherPass { try await propose(.complete(id: switchOver.id, refusedCount: refusedCount)) }
        needsAnotherPass = false
        refusedCount = 0
        retryAt = localCluster.runtime.now + Self.retryInterval
    }

    /// Ignores a refusal: it means that the switch-over has changed, which the next request sees.
    private func propose(_ command: SwitchOverCommand) async throws {
        _ = try await localCluster.handle.proposeAndWait(.switchOver(command))
    }

    static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        func propose(_ command: SwitchOverCommand) async throws -> Outcome {
            let outcome = try await localCluster.handle.proposeAndWait(.switchOver(command))
            if let refusal = RegionRefusal(outcome) { throw refusal }
            return outcome
        }
        let message = try SwitchOverMessage(decoding: request.bytes)
        let store = localCluster.store
        if try store.rows(IncomingSwitchOver.all).contains(where: { $0.source == region }) == (message == .idle) {
            _ = try await propose(.setIncoming(message != .idle, source: region, session: session))
        }
        switch message {
        case .idle: return ByteBuffer()
        case .prepare(let functions, let needsAccounts, let checksFunctions):
            try await localCluster.handle.catchUp()
            guard let source = try store.replicas.region(region), source.session == session else {
                throw RegionRefusal.sessionEnded
            }
            let state = try await localCluster.runtime.runBlocking {
                var state = try store.switchOver.targetState(
                    for: source, needing: functions, withAccounts: needsAccounts)
                if checksFunctions, state.report.refusalReason == nil,
                    let (key, problem) = try localCluster.functionCheck?.firstProblem(
                        among: functions.map(\.key), from: region)
                {
                    // Leaves room for the replacement of a character that is cut.
                    let bytes = problem.utf8.prefix(TargetRefusalReason.problemBytesMax - 4)
                    state.report.refusalReason = .functionUnusable(key, problem: String(decoding: bytes, as: UTF8.self))
                }
                return state
            }
            return ByteBuffer(bytes: state.encode())
        case .handOver(let handover):
            let outcome = try await propose(.takeOver(source: region, session: session, handover))
            guard case .deliveries(let results)? = outcome.regionAnswer else { throw RegionRefusal.unavailable }
            return results.body
        }
    }
}
