internal import API
internal import CommandLine
internal import LMDB
internal import Operator
internal import Processes
internal import State
internal import Synchronization

/// Reports the functions of other regions whose roles could not rotate their secrets here. Thread-safe.
///
/// A status check evaluates one batch of secrets, and those that were denied before. A background task evaluates the
/// rest of the pass, one batch a second.
final class StandbyRoleCheck: Sendable {
    private static let batchSize = 500
    /// How long a finished pass counts as a check of its secrets.
    private static let passLifetime = Duration.seconds(1_800)

    private typealias Target = (source: RegionalFunctionKey, secretNumber: UInt64)

    private struct Progress {
        var pending: ArraySlice<Target> = []
        var secretCount = 0
        var lastPass: (secretCount: Int, endedAt: ContinuousClock.Instant)?
        /// One denied secret for each function, up to ``Finding/listedMax``.
        var deniedSecrets: [RegionalFunctionKey: UInt64] = [:]

        /// Whether more than a batch of secrets is not covered by a recent pass.
        var isIncomplete: Bool {
            let checkedCount = lastPass.map { .now - $0.endedAt < passLifetime ? $0.secretCount : 0 } ?? 0
            return !pending.isEmpty && secretCount > checkedCount + batchSize
        }
    }

    private let progress = Mutex(Progress())
    private let backgroundTask = Mutex<Task<Void, Never>?>(nil)

    func findings(_ services: Services) async throws -> [Finding] {
        let findings = try await runBlocking { [self] in
            try checkNextBatch(services, canStartPass: true)
            return try recheckDeniedSecrets(services)
        }
        let (pendingCount, isIncomplete) = progress.withLock { ($0.pending.count, $0.isIncomplete) }
        if pendingCount > 0 { finishPassInBackground(services) }
        guard isIncomplete else { return findings }
        return findings + [
            Finding(
                RotationFindingCode.standbyFunctionRoleUnchecked, subject: "region \(services.scope.region)",
                text:
                    "Replicas for which the role of their rotation function has not been checked yet: \(pendingCount).",
                advice: "Wait. The node checks \(Self.batchSize) a second.")
        ]
    }

    func close() async {
        let task = backgroundTask.withLock { $0 }
        task?.cancel()
        await task?.value
    }

    private func finishPassInBackground(_ services: Services) {
        backgroundTask.withLock { task in
            guard task == nil else { return }
            task = Task {
                defer { backgroundTask.withLock { $0 = nil } }
                // After an error, the next status check repeats the batch and reports the error.
                repeat {
                    guard (try? await Task.sleep(for: .seconds(1))) != nil,
                        (try? await runBlocking({ try self.checkNextBatch(services, canStartPass: false) })) != nil
                    else { return }
                } while progress.withLock({ !$0.pending.isEmpty })
            }
        }
    }

    private func checkNextBatch(_ services: Services, canStartPass: Bool) throws {
        try progress.withLock { progress in
            if progress.pending.isEmpty {
                guard canStartPass else { return }
                progress.pending = try Self.targets(in: services.state.store)[...]
                progress.secretCount = progress.pending.count
            }
            var evaluator = StandbyRoleEvaluator(services: services)
            for (source, number) in progress.pending.prefix(Self.batchSize)
            where progress.deniedSecrets[source] == nil && progress.deniedSecrets.count < Finding.listedMax {
                if try evaluator.finding(for: source, secretNumber: number) != nil {
                    progress.deniedSecrets[source] = number
                }
            }
            progress.pending = progress.pending.dropFirst(Self.batchSize)
            guard progress.pending.isEmpty else { return }
            progress.pending = []
            progress.lastPass = (progress.secretCount, .now)
        }
    }

    /// A fix starts a new pass, since the function's other secrets were skipped.
    private func recheckDeniedSecrets(_ services: Services) throws -> [Finding] {
        var evaluator = StandbyRoleEvaluator(services: services)
        let (findings, isAnyFixed) = try progress.withLock { progress in
            let count = progress.deniedSecrets.count
            var findings: [Finding] = []
            for (source, number) in progress.deniedSecrets {
                if let finding = try evaluator.finding(for: source, secretNumber: number) {
                    findings.append(finding)
                } else {
                    progress = Progress(deniedSecrets: progress.deniedSecrets.filter { $0.key != source })
                }
            }
            return (findings, findings.count < count)
        }
        guard isAnyFixed else { return findings.sorted { $0.subject < $1.subject } }
        try checkNextBatch(services, canStartPass: true)
        return try recheckDeniedSecrets(services)
    }

    /// Lists one secret of every function first, since most roles treat all their secrets alike.
    private static func targets(in store: StateStore) throws -> [Target] {
        let entries = try store.withIndex(RotationFunctionGroup.self) { index, _ in
            index.entries.filter { $0.key.source.region != store.scope.region }
        }
        let groups = entries.map { group, rows in
            rows.compactMap { row in StateKeys.number(decoding: row.key.span.bytes).map { Target(group.source, $0) } }
        }
        return groups.flatMap { $0.prefix(1) } + groups.flatMap { $0.dropFirst() }
    }
}
