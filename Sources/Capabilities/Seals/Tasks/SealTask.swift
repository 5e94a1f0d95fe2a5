internal import API
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import State
internal import Synchronization

/// Keeps a running node's keyring file and the cluster's `SealRecord` in sync, and detects seals that would fail at the
/// next start.
final class SealTask: Sendable {
    /// How often a working KMS or TPM seal is tested, since each test is an external call.
    private static let testInterval = Swift.Duration.seconds(600)
    /// How often file-based seals and failing seals are tested.
    private static let shortTestInterval = Swift.Duration.seconds(10)

    let member: ClusterMember
    let store: StateStore
    let keys: SealKeyProvider
    let directory: DataDirectory
    private let logger: Logger
    private let isChanging = Atomic(false)
    private let testResults = Mutex<[Seal: (trial: SealTestResult, at: ContinuousClock.Instant)]>([:])

    init(_ node: NodeContext, keys: SealKeyProvider) {
        member = node.member
        store = node.store
        logger = node.logger
        self.keys = keys
        directory = node.directory
    }

    var path: String { directory.keyringFile }
    var ownSeals: [Seal] { store.keyring.seals.filter { !$0.label.isShared } }
    private var sharedSeals: [Seal] { store.keyring.seals.filter(\.label.isShared) }

    /// Syncs and tests the seals until cancelled.
    func run() async {
        async let testLoop: Void = testPeriodically()
        var delay: Swift.Duration
        repeat {
            delay = .milliseconds(250)
            do {
                let didAnnounce = try await withExclusiveAccess {
                    try await syncSharedSeals()
                    return try await announce()
                }
                if didAnnounce { delay = .seconds(1) }
            } catch {
                // Only keyring failures are logged as errors. A cluster that accepts no writes is reported elsewhere.
                logger.log(
                    level: error is KeyringError ? .error : .debug, "the seals are not up to date",
                    metadata: ["error": "\(error)"])
                delay = .seconds(2)
            }
        } while (try? await Task.sleep(for: delay)) != nil
        await testLoop
    }

    /// Runs `work` exclusively. The file and the record change one after the other, and a sync in between would report
    /// a just-removed seal to the cluster again.
    func withExclusiveAccess<Value>(_ work: () async throws -> Value) async throws -> Value {
        while isChanging.exchange(true, ordering: .acquiring) { try await Task.sleep(for: .milliseconds(10)) }
        defer { isChanging.store(false, ordering: .releasing) }
        return try await work()
    }

    /// Updates the keyring file to use the cluster's shared seals.
    func syncSharedSeals() async throws {
        guard try store.seals().shared != sharedSeals else { return }
        // Right after startup, the local state may be older than the file.
        try await member.catchUp()
        let wanted = try store.seals().shared
        guard wanted != sharedSeals else { return }
        try store.keyring.changeSeals(at: path) { seals in seals.filter { !$0.label.isShared } + wanted }
        logger.notice(
            "the seals of this node have changed",
            metadata: ["seals": .array(store.keyring.seals.map { .string($0.label.name) })])
    }

    /// Reports this node's own seals to the cluster, so that they can open any node's snapshots.
    ///
    /// - Returns: Whether a change was proposed.
    private func announce() async throws -> Bool {
        let id = member.node.id
        let known = try store.seals().own[member.node.id]
        guard member.node.board.featureLevel >= .v0_6, known != ownSeals else { return false }
        _ = try await member.change(.seals(.setOwn(id, ownSeals)))
        return true
    }

    // MARK: Testing seals

    /// Opens the keyring file on disk with that seal, as startup would.
    func test(_ seal: Seal) async -> SealTestResult {
        do {
            let key = try await keys.key(of: seal.label)
            guard key.recipient == seal.recipient else {
                return SealTestResult(name: seal.label.name, problem: "its key was replaced; put the old one back")
            }
            _ = try Keyring.open(path: path, seal: key)
            return SealTestResult(name: seal.label.name)
        } catch { return SealTestResult(name: seal.label.name, problem: "\(error)") }
    }

    func testUnattended() async -> [SealTestResult] {
        for seal in unattended { await recordTest(of: seal) }
        return lastTestResults
    }

    /// The latest test results of the node's current unattended seals.
    var lastTestResults: [SealTestResult] {
        let seals = unattended
        return testResults.withLock { trials in seals.compactMap { trials[$0]?.trial } }
    }

    private var unattended: [Seal] { store.keyring.seals.filter(\.label.isUnattended) }

    private func recordTest(of seal: Seal) async {
        let result = await test(seal)
        // Discards the result if the seal was removed during the test, since that makes the test fail.
        guard !Task.isCancelled, unattended.contains(seal) else { return }
        let last = testResults.withLock { $0.updateValue((result, .now), forKey: seal) }
        guard let problem = result.problem, last?.trial.problem == nil else { return }
        logger.warning(
            "a seal would not open this node now", metadata: ["seal": "\(result.name)", "reason": "\(problem)"])
    }

    private func testPeriodically() async {
        repeat {
            for seal in unattended where isDue(seal) { await recordTest(of: seal) }
        } while (try? await Task.sleep(for: .seconds(1))) != nil
    }

    private func isDue(_ seal: Seal) -> Bool {
        guard let last = testResults.withLock({ $0[seal] }) else { return true }
        return .now - last.at
            >= (seal.label.isFileBased || last.trial.problem != nil ? Self.shortTestInterval : Self.testInterval)
    }

    func addMetrics(to page: inout MetricsPage) {
        page.add(isSealed: false)
        page.add(
            "conclave_seal_usable", .gauge, "Whether an unattended seal opened the node's keys when it was last tried.",
            lastTestResults.map { (labels: [("seal", $0.name)], value: $0.problem == nil ? 1 : 0) })
    }
}
