package import API
package import AuditRecords
internal import CommandLine
package import FoundationEssentials
package import Keyring
package import Logging
package import NIOCore
internal import Node
package import Operator
package import Processes
internal import Synchronization
internal import Telemetry

/// A node that is waiting for its keys. It serves the admin socket and health checks. To clients and other nodes it is
/// down, because its TLS key is sealed too.
package final class SealedNode: Sendable {
    private static let backoffMax = Swift.Duration.seconds(10)
    private static let recordCountMax = 1_000

    private struct State {
        var isClosed: Bool
        var shares: ShareCollector
        var keyring: Keyring?
        /// Audit records are buffered here, because the trail cannot be written without the keys.
        var records: [AuditRecord] = []
    }

    private let sealed: SealedKeyring
    private let keys: SealKeyProvider
    private let closing: CloseMarker
    private let findings: FindingRegistry
    private let finding = Finding.localNodeSealed(since: WallClock.now)
    private let logger: Logger
    private let shareTransportKey = SealKey.random()
    private let state: Mutex<State>

    package init(
        _ sealed: SealedKeyring, keys: SealKeyProvider, closing: CloseMarker, findings: FindingRegistry, logger: Logger
    ) {
        self.sealed = sealed
        self.keys = keys
        self.closing = closing
        self.findings = findings
        self.logger = logger
        state = Mutex(State(isClosed: closing.state.isClosed, shares: ShareCollector(for: sealed.labels)))
    }

    /// - Returns: Nil if the process is told to stop before the node opens.
    package func wait(_ process: ProcessEvents) async throws -> (keyring: Keyring, records: [AuditRecord])? {
        let unsealTask = Task { await retryUnseal() }
        defer { unsealTask.cancel() }
        while !process.isStopping {
            try await Task.sleep(for: .milliseconds(50))
            let keyring = state.withLock { $0.keyring }
            findings.update(keyring == nil ? [finding] : [], by: "seal", at: WallClock.now)
            if let keyring { return (keyring, state.withLock { $0.records }) }
        }
        return nil
    }

    package var responder: OpsResponder {
        OpsResponder(
            health: {
                OpsResponder.Health(
                    canServe: false, line: #"{"status":"\#(self.report.status.rawValue)","sealed":true}"#)
            },
            metrics: {
                var page = MetricsPage()
                page.add(isSealed: true)
                self.findings.addMetrics(to: &page)
                return page
            })
    }

    private var report: SealState {
        state.withLock {
            SealState(
                status: $0.keyring != nil ? .opening : $0.isClosed ? .closed : .sealed, shares: $0.shares.progress,
                recipient: shareTransportKey.recipient)
        }
    }

    /// Tries the seals with backoff for as long as the node is sealed. Logs a failure only when its reason changes.
    private func retryUnseal() async {
        var backoff = Swift.Duration.milliseconds(250)
        var lastReason = ""
        while report.status == .sealed, !Task.isCancelled {
            do throws(CommandFailure) {
                let (keyring, seal) = try await keys.open(sealed, by: sealed.labels)
                state.withLock { if !$0.isClosed { finishOpening(keyring, from: seal, &$0) } }
            } catch {
                if error.description != lastReason, !Task.isCancelled {
                    logger.warning(
                        "the node is sealed, and waits for a seal or for 'conclave operator open'",
                        metadata: ["reason": "\(error)"])
                }
                backoff = min(backoff * 2, Self.backoffMax)
                lastReason = error.description
                try? await Task.sleep(for: backoff)
            }
        }
        if report.status == .closed { logger.warning("the node is closed, and waits for 'conclave operator open'") }
    }

    private func finishOpening(_ keyring: Keyring, from seal: String, _ state: inout State) {
        guard state.keyring == nil else { return }
        let numbers = state.shares.progress.flatMap {
            $0.seal == seal ? $0.entered.map { "\($0)" }.joined(separator: " ") : nil
        }
        let fields = AuditFields(.act, "NodeOpened", ["seal": seal, "shares": numbers]).with(.ok)
        state.records.append(AuditRecord(fields, at: WallClock.milliseconds))
        state.keyring = keyring
        state.shares = ShareCollector(for: sealed.labels)
        logger.notice("the node is opened", metadata: ["seal": "\(seal)"])
    }

    // MARK: Admin requests

    package func answer(_ line: Data, on channel: any Channel) async -> AdminHandler.Answer {
        if case .findings? = ClusterRequest(line: line) {
            return AdminHandler.Answer(json: StatusReport(findings: [finding]))
        }
        guard let request = SealRequest(line: line) else { return AdminHandler.Answer(error: refusal.description) }
        let caller = await LocalCaller.of(channel)
        func record(_ problem: String?, _ state: inout State) {
            guard var fields = request.auditFields?.with(problem == nil ? .ok : .failed),
                state.records.count < Self.recordCountMax
            else { return }
            fields.add(.callerType, "Operator")
            fields.add(.errorMessage, problem)
            caller?.add(to: &fields)
            state.records.append(AuditRecord(fields, at: WallClock.milliseconds))
        }
        do {
            let opened = try await execute(request)
            try state.withLock { state in
                if opened != nil { try closing.open() }
                record(nil, &state)
                if let opened { finishOpening(opened.keyring, from: opened.seal, &state) }
            }
            if case .list = request { return AdminHandler.Answer(json: sealed.labels.map { SealRow($0) }) }
            return AdminHandler.Answer(json: report)
        } catch {
            logger.warning("a request of the operator has failed", metadata: ["error": "\(error)"])
            state.withLock { record("\(error)", &$0) }
            return AdminHandler.Answer(error: "\(error)")
        }
    }

    private var refusal: CommandFailure {
        let status = report.status
        return CommandFailure(
            description: "the node is \(status.rawValue); "
                + (status == .opening ? "try again" : "open it with: conclave operator open"))
    }

    /// - Returns: The keyring and the seal's name, if the request has unsealed the keyring.
    private func execute(_ request: SealRequest) async throws -> (keyring: Keyring, seal: String)? {
        switch request {
        case .list, .state: return nil
        case .open(nil): return try await keys.open(sealed, by: sealed.labels)
        case .open(let share?): return try addShare(share)
        case .close:
            guard try close() else { throw refusal }
            throw CommandFailure(
                description:
                    "this node is closed, but cannot tell other nodes without its keys; if one is open, run this there")
        case .add, .test, .remove, .lendRootKey: throw refusal
        }
    }

    private func addShare(_ message: [UInt8]) throws -> (keyring: Keyring, seal: String)? {
        guard let text = try? shareTransportKey.decrypt(message, context: SealState.shareContext) else {
            throw CommandFailure(
                description: "the node was restarted meanwhile; run the command again, and enter all shares")
        }
        let share = try Share(text: text)
        let shares = try state.withLock { state in
            try state.shares.add(share)
            return state.shares
        }
        guard let progress = shares.progress else { return nil }
        logger.notice("a share was entered", metadata: ["progress": "\(progress.summary)"])
        return try shares.key.map { (try sealed.open(with: $0), progress.seal) }
    }

    /// Closes the node and discards the entered shares. Returns false if the node has already got its keys.
    private func close() throws -> Bool {
        try state.withLock { state in
            guard state.keyring == nil else { return false }
            try closing.close(CloseMarker.currentCloseNumber)
            state.isClosed = true
            state.shares = ShareCollector(for: sealed.labels)
            return true
        }
    }
}

extension MetricsPage {
    mutating func add(isSealed: Bool) {
        add("conclave_sealed", .gauge, "1 while the node waits for its keys, sealed or closed.", isSealed ? 1 : 0)
    }
}
