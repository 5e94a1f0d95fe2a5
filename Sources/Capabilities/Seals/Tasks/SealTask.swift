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
    let keyProvider: SealKeyProvider
    let directory: DataDirectory
    private let logger: Logger
    /// By seal, as of its last test: the key file that shares a file system with the data.
    let keyFilesOnDataDisk = Mutex<[Seal: String]>([:])
    private let isChanging = Atomic(false)
    private let testResults = Mutex<[Seal: (trial: SealTestResult, at: ContinuousClock.Instant)]>([:])

    init(_ node: NodeContext, keyProvider: SealKeyProvider) {
        member = node.member
        store = node.store
        logger = node.logger
        self.keyProvider = keyProvider
        directory = node.directory
    }

    var keyringPath: String { directory.keyringFile }
    var ownSeals: [Seal] { store.keyring.seals.filter { !$0.label.isShared } }
    private var sharedSeals: [Seal] { store.keyring.seals.filter(\.label.isShared) }

    /// Syncs and tests the seals until cancelled.
    func run() async {
        async let testLoop: Void = testPeriodically()
        await PeriodicTask("update its seals", store, logger, retryDelayMax: .seconds(2)).run {
            let visibleIndex = member.node.applier.visibleIndex
            let didReport = try await withExclusiveAccess {
                try await syncSharedSeals()
                return try await reportOwnSeals()
            }
            await member.node.applier.waitForCommit(beyond: visibleIndex)
            return didReport ? .seconds(1) : .milliseconds(250)
        }
        await testLoop
    }

    /// Runs `work` exclusively. The keyring file and the cluster's `SealRecord` change one after the other, and a sync
    /// in between would report a just-removed seal to the cluster again.
    func withExclusiveAccess<Value>(_ work: () async throws -> Value) async throws -> Value {
        while isChanging.exchange(true, ordering: .acquiring) { try await Task.sleep(for: .milliseconds(10)) }
        defer { isChanging.store(false, ordering: .releasing) }
        return try await work()
    }

    /// Updates the keyring file to use the cluster's shared seals.
    func syncSharedSeals() async throws {
        guard try SealRecord.current(in: store).sharedSeals != sharedSeals else { return }
        // Right after startup, the local state may be older than the file.
        try await member.catchUp()
        let clusterSeals = try SealRecord.current(in: store).sharedSeals
        guard clusterSeals != sharedSeals else { return }
        try store.keyring.changeSeals(at: keyringPath) { seals in seals.filter { !$0.label.isShared } + clusterSeals }
        logger.notice(
            "the seals of this node have changed",
            metadata: ["seals": .array(store.keyring.seals.map { .string($0.label.name) })])
    }

    /// Reports this node's own seals to the cluster, so that they can open any node's snapshots.
    ///
    /// - Returns: Whether a change was proposed.
    private func reportOwnSeals() async throws -> Bool {
        let id = member.node.id
        let recordedSeals = try SealRecord.current(in: store).ownSealsByNode[member.node.id]
        guard recordedSeals != ownSeals else { return false }
        try await member.proposeAndWait(.seals(.setOwnSeals(id, ownSeals))).throwIfRefused()
        return true
    }

    // MARK: Testing seals

    /// Opens the keyring file on disk with `seal`, as startup would.
    func test(_ seal: Seal) async -> SealTestResult {
        do {
            let key = try await keyProvider.key(of: seal.label)
            guard key.recipient == seal.recipient else {
                return SealTestResult(name: seal.label.name, problem: wrongKeyProblem(of: seal))
            }
            do { _ = try Keyring.open(path: keyringPath, seal: key) } catch {
                return SealTestResult(
                    name: seal.label.name, problem: "\(error); 'conclave cluster verify' rewrites a damaged keyring")
            }
            return SealTestResult(name: seal.label.name)
        } catch { return SealTestResult(name: seal.label.name, problem: "\(error)") }
    }

    func wrongKeyProblem(of seal: Seal) -> String {
        let path = seal.label.isFileBased ? try? keyProvider.keyFile(of: seal.label) : nil
        let key = path.map { "the key in '\($0)'" } ?? "its key"
        return "\(key) is damaged or was replaced; put it back, or run 'conclave operator seal add'"
    }

    /// Makes the tests of file-based and failing seals due.
    func retestSoon() {
        testResults.withLock { $0 = $0.mapValues { ($0.trial, $0.at - Self.shortTestInterval) } }
    }

    func testUnattendedSeals() async -> [SealTestResult] {
        for seal in unattendedSeals { await testAndRecord(of: seal) }
        return lastTestResults
    }

    /// The latest test results of the node's current unattended seals.
    var lastTestResults: [SealTestResult] {
        let seals = unattendedSeals
        return testResults.withLock { resultsBySeal in seals.compactMap { resultsBySeal[$0]?.trial } }
    }

    private var unattendedSeals: [Seal] { store.keyring.seals.filter(\.label.isUnattended) }

    private func testAndRecord(of seal: Seal) async {
        let result = await test(seal)
        // Discards the result if the seal was removed during the test, since that makes the test fail.
        guard !Task.isCancelled, unattendedSeals.contains(seal) else { return }
        let keyFile = keyFileOnDataDisk(of: seal)
        keyFilesOnDataDisk.withLock { $0[seal] = keyFile }
        let previousTest = testResults.withLock { $0.updateValue((result, .now), forKey: seal) }
        guard let problem = result.problem, previousTest?.trial.problem == nil else { return }
        logger.warning(
            "a seal would not open this node now", metadata: ["seal": "\(result.name)", "reason": "\(problem)"])
    }

    private func testPeriodically() async {
        await PeriodicTask("test its seals", store, logger).run(every: .seconds(1)) {
            for seal in unattendedSeals where isTestDue(seal) { await testAndRecord(of: seal) }
        }
    }

    private func isTestDue(_ seal: Seal) -> Bool {
        guard let lastTest = testResults.withLock({ $0[seal] }) else { return true }
        return .now - lastTest.at
            >= (seal.label.isFileBased || lastTest.trial.problem != nil ? Self.shortTestInterval : Self.testInterval)
    }

    func addMetrics(to page: inout MetricsPage) {
        page.add(isSealed: false)
        page.add(
            "conclave_seal_usable", .gauge, "Whether an unattended seal opened the node's keys when it was last tried.",
            lastTestResults.map { (labels: [("seal", $0.name)], value: $0.problem == nil ? 1 : 0) })
    }
}
