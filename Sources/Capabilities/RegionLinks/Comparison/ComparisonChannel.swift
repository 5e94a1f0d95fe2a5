internal import ByteCodec
package import Crypto
internal import Logging
package import NIOCore
internal import Replicas
internal import State

/// Runs the comparisons that a ``ComparisonRecord`` requests. It also verifies the region at the start of each session,
/// which follows every pairing and recovery, and then daily.
///
/// A failed comparison is retried without ending the session, which also carries revocations.
package struct ComparisonChannel: DeliveryChannel {
    private struct Run {
        /// The purpose of the record that gets the result.
        let purpose: ComparisonPurpose
        var comparison: RegionComparison
        /// The record as of the start.
        let record: ComparisonRecord
        let id: UInt64
        let startedAt: ContinuousClock.Instant
        var progressStoredAt: ContinuousClock.Instant
    }

    private struct RemoteFailure: Error, CustomStringConvertible {
        let description = "the region cannot read its state; see its log"
    }

    package static let kind = Delivery.Kind.comparison
    package static let access = ChannelAccess.fromCopy
    private static let verificationInterval = Duration.seconds(86_400)
    /// The shortest delay before regions that differed are verified again, and the delay after a failure.
    private static let retryDelay = Duration.seconds(3)
    private static let backoffFactorMax = 16
    /// An unrequested verification waits for a shorter queue, which it may otherwise read once for each page.
    private static let queueLengthMax = 5_000
    private static let progressInterval = Duration.seconds(2)
    /// The effects that need the operator's consent before a repair.
    private static let harmfulEffects: Set<Difference.Effect> = [.valueLost, .deletionReverted, .accessMayWiden]

    private let region: String
    private let localCluster: LocalClusterContext
    private let task: PeriodicTask
    private var run: Run?
    private var nextPollAt: ContinuousClock.Instant
    private var nextVerificationAt: ContinuousClock.Instant
    /// The resources that differed in the last verification. One that differs again is reported, not repaired forever.
    private var lastDifferingNumbers: Set<UInt64> = []
    /// The replicas with values that this region lacks, until their region has been told.
    private var divergedReplicas: ArraySlice<ReplicatedResource> = []
    /// Doubles while verifications find the same differences.
    private var backoffFactor = 1
    private var needsNewSession = false

    private var store: StateStore { localCluster.store }
    private var now: ContinuousClock.Instant { localCluster.runtime.now }

    package init(to region: String, of localCluster: LocalClusterContext) {
        self.region = region
        self.localCluster = localCluster
        task = PeriodicTask("compare this region with \(region)", localCluster.store, localCluster.logger)
        nextPollAt = localCluster.runtime.now
        nextVerificationAt = localCluster.runtime.now
    }

    // MARK: Requests

    package mutating func nextRequest() async throws -> SecretBytes? {
        if !divergedReplicas.isEmpty { return nextDivergenceNotice() }
        guard !needsNewSession else { throw RegionRefusal.sessionEnded }
        do {
            if run == nil { run = try startRun() }
            guard let comparison = run?.comparison else { return nil }
            let request = try await localCluster.runtime.runBlocking { try comparison.nextRequest() }
            return SecretBytes(copying: request.span.bytes)
        } catch {
            recordFailure(error)
            return nil
        }
    }

    package mutating func requestsBeforeValues() -> [SecretBytes] {
        var notices: [SecretBytes] = []
        while !divergedReplicas.isEmpty { notices.append(nextDivergenceNotice()) }
        return notices
    }

    private mutating func nextDivergenceNotice() -> SecretBytes {
        let bytes = DivergedReplicas(Array(divergedReplicas.prefix(DivergedReplicas.countMax))).encode()
        divergedReplicas = divergedReplicas.dropFirst(DivergedReplicas.countMax)
        return SecretBytes(copying: bytes.span.bytes)
    }

    private mutating func startRun() throws -> Run? {
        guard now >= nextPollAt else { return nil }
        nextPollAt = now + Outbox.pollInterval / 2
        for purpose in ComparisonPurpose.allCases {
            let record = try store.comparisons.record(of: region, for: purpose)
            guard record.isOpen || purpose == .verification && now >= nextVerificationAt,
                try !purpose.isVerification || isDelivering()
            else { continue }
            guard try record.isOpen || store.replicas.backlog(of: region).count <= Self.queueLengthMax else {
                nextVerificationAt = now + Self.retryDelay
                continue
            }
            var random = localCluster.runtime.makeRandomGenerator()
            let comparison = RegionComparison(of: store, with: region, for: purpose, using: &random)
            return Run(
                purpose: purpose, comparison: comparison, record: record, id: random.next(), startedAt: now,
                progressStoredAt: now)
        }
        return nil
    }

    /// A copy or a superseded cluster has paused all regions, so it neither verifies nor repairs.
    private func isDelivering() throws -> Bool { try store.replicas.deliveryPermission(to: region).isAllowed }

    // MARK: Responses

    package mutating func handleResponse(_ response: ByteBuffer) async {
        guard var current = run.take() else { return }
        let bytes = [UInt8](response.readableBytesView)
        let purpose = current.purpose
        do {
            guard !bytes.isEmpty else { throw RemoteFailure() }
            current.comparison = try await localCluster.runtime.runBlocking { [comparison = current.comparison] in
                var comparison = comparison
                try comparison.handleResponse(bytes)
                return comparison
            }
            guard !current.comparison.isFinished else { return try await finish(current) }
            if now - current.progressStoredAt > Self.progressInterval {
                // A request that waits for this run to end is making progress too.
                for waiting in ComparisonPurpose.allCases
                where try store.comparisons.record(of: region, for: waiting).isOpen {
                    try await propose(.setProgress(region: region, waiting, pageCount: current.comparison.pageCount))
                }
                current.progressStoredAt = now
            }
            if try !purpose.isVerification || isDelivering() { run = current }
        } catch {
            recordFailure(error)
        }
    }

    private mutating func finish(_ run: Run) async throws {
        let purpose = run.purpose
        var differences = try run.comparison.differences()
        let duration = now - run.startedAt
        let areEqual = differences.isEmpty
        if purpose == .dryRun {
            differences = planRepair(of: differences, foundBy: run) + differences.filter(\.isOrphan)
        } else if purpose == .verification {
            differences = try await repair(differences, foundBy: run)
        }
        let isNew =
            try differences != store.comparisons.differences(from: region, for: purpose, answering: run.record.request)
        if isNew {
            for page in ComparisonPage.split(differences, runID: run.id, answering: run.record.request) {
                try await propose(.storePage(region: region, purpose, page))
            }
        }
        if purpose == .verification {
            backoffFactor = isNew || differences.isEmpty ? 1 : min(backoffFactor * 2, Self.backoffFactorMax)
            nextVerificationAt =
                now + (areEqual ? Self.verificationInterval : max(Self.retryDelay, duration * 5) * backoffFactor)
        }
        task.recordSuccess()
    }

    /// Repairs what loses nothing, and the rest too if it is exactly what the operator has accepted.
    ///
    /// - Returns: The differences that remain.
    private mutating func repair(_ differences: [Difference], foundBy run: Run) async throws -> [Difference] {
        let numbers = run.comparison.resourceNumbers
        let orphans = differences.filter { $0.isOrphan }
        let plan = planRepair(of: differences, foundBy: run)
        var repairs = plan.filter(\.effects.isEmpty).compactMap { numbers[$0.name] }
        var remaining = plan.filter { !$0.effects.isEmpty }
        let diverged = remaining.filter { $0.effects.contains(.valueLost) && isNewlyDiffering($0, in: run) }
        divergedReplicas += diverged.compactMap(\.resource)
        if run.record.acceptedPlan == (remaining + orphans).digest {
            repairs += remaining.compactMap { numbers[$0.name] }
            // Each session starts by sending the rows of accounts that differ.
            needsNewSession = remaining.contains { $0.resource == nil }
            remaining = []
        }
        try await resend(repairs)
        lastDifferingNumbers = Set(numbers.values)
        return remaining + orphans
    }

    /// Returns the repairable differences. Exactly those that need the operator's consent have effects.
    private func planRepair(of differences: [Difference], foundBy run: Run) -> [Difference] {
        differences.filter { !$0.isOrphan }.map { difference in
            var difference = difference
            if isNewlyDiffering(difference, in: run), Self.harmfulEffects.isDisjoint(with: difference.effects) {
                difference.effects = []
            } else if difference.effects.isEmpty {
                difference.effects = [.settingReverted]
            }
            return difference
        }
    }

    private func isNewlyDiffering(_ difference: Difference, in run: Run) -> Bool {
        run.comparison.resourceNumbers[difference.name].map { !lastDifferingNumbers.contains($0) } ?? false
    }

    private func resend(_ repairs: [UInt64]) async throws {
        for start in stride(from: 0, to: repairs.count, by: StateLimits.deliveriesPerBatchMax) {
            let batch = Array(repairs[start...].prefix(StateLimits.deliveriesPerBatchMax))
            try await propose(.repair(region: region, resourceNumbers: batch))
        }
        if !repairs.isEmpty {
            localCluster.logger.warning(
                "replicas differed from their primaries, and are sent again",
                metadata: ["region": "\(region)", "count": "\(repairs.count)"])
        }
    }

    private func propose(_ command: ComparisonCommand) async throws {
        try await localCluster.handle.proposeAndWait(Command(command)).throwIfRefused()
    }

    private mutating func recordFailure(_ error: any Error) {
        if !Task.isCancelled { task.recordFailure(error) }
        run = nil
        nextPollAt = now + Self.retryDelay
    }

    // MARK: Answering

    /// The response is empty if the state cannot be read.
    package static func answer(
        _ request: SecretBytes, from region: String, session: UInt64, in localCluster: LocalClusterContext
    ) async throws -> ByteBuffer {
        try await localCluster.handle.catchUp()
        let store = localCluster.store
        // Another session may have delivered changes that the asking node has not seen.
        guard try session == 0 || store.replicas.region(region)?.session == session else {
            throw RegionRefusal.sessionEnded
        }
        let bytes = request.withUnsafeBytes { [UInt8]($0) }
        if bytes.first == DivergedReplicas.marker, session != 0 {
            let replicas = try ByteReader.decode(bytes.span.bytes, DivergedReplicas.init(from:))
            let command = ComparisonCommand.markDiverged(region: region, session: session, replicas)
            try await localCluster.handle.proposeAndWait(Command(command)).throwIfRefused()
            return ByteBuffer()
        }
        do {
            return ByteBuffer(
                bytes: try await localCluster.runtime.runBlocking {
                    try store.comparisons.answerComparison(bytes, from: region)
                })
        } catch {
            PeriodicTask("answer a comparison from \(region)", store, localCluster.logger).recordFailure(error)
            return ByteBuffer()
        }
    }
}
