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
package final class SealedNode: Unsealer {
    private static let backoffMax = Swift.Duration.seconds(10)
    private static let auditRecordCountMax = 1_000

    private struct State {
        var closeReason: String?
        var shareCollector: ShareCollector
        var keyring: Keyring?
        /// Audit records are buffered here, because the trail cannot be written without the keys.
        var auditRecords: [AuditRecord] = []

        var isClosed: Bool { closeReason != nil }
    }

    private let keyringFile: String
    private let sealedKeyring: SealedKeyring
    private let keyProvider: SealKeyProvider
    private let closeMarker: CloseMarker
    private let findings: FindingRegistry
    private let sealedAt = WallClock.now
    private let logger: Logger
    private let shareTransportKey = SealKey.random()
    private let state: Mutex<State>

    package init(in directory: DataDirectory, sealKeyFile: String, findings: FindingRegistry, logger: Logger) throws {
        keyringFile = directory.keyringFile
        sealedKeyring = try SealedKeyring(path: directory.keyringFile)
        keyProvider = SealKeyProvider(keyFile: sealKeyFile, clusterID: sealedKeyring.clusterID)
        closeMarker = CloseMarker(of: directory)
        self.findings = findings
        self.logger = logger
        state = Mutex(
            State(closeReason: closeMarker.closeReason, shareCollector: ShareCollector(for: sealedKeyring.labels)))
    }

    package static func markClosed(_ closeNumber: UInt64, in directory: DataDirectory) throws {
        try CloseMarker(of: directory).markClosed(closeNumber)
    }

    package func openWithoutWaiting() async throws -> Keyring? {
        guard !closeMarker.state.isClosed else { return nil }
        return try await keyProvider.openAtStart(sealedKeyring, from: keyringFile)
    }

    package func waitUntilOpened(_ process: ProcessEvents) async throws -> (keyring: Keyring, records: [AuditRecord])? {
        let unsealTask = Task { await retryUnseal() }
        defer { unsealTask.cancel() }
        while !process.isStopping {
            try await Task.sleep(for: .milliseconds(50))
            let keyring = state.withLock { $0.keyring }
            findings.update(keyring == nil ? [sealedFinding] : [], by: "seal", at: WallClock.now)
            if let keyring { return (keyring, state.withLock { $0.auditRecords }) }
        }
        return nil
    }

    package var responder: OpsResponder {
        OpsResponder(
            health: {
                OpsResponder.Health(
                    canServe: false, line: #"{"status":"\#(self.sealState.status.rawValue)","sealed":true}"#)
            },
            metrics: {
                var page = MetricsPage()
                page.add(isSealed: true)
                self.findings.addMetrics(to: &page)
                return page
            })
    }

    private var sealedFinding: Finding {
        .localNodeSealed(since: sealedAt, closeReason: state.withLock { $0.closeReason })
    }

    private var sealState: SealState {
        state.withLock {
            SealState(
                status: $0.keyring != nil ? .opening : $0.isClosed ? .closed : .sealed,
                shares: $0.shareCollector.progress,
                recipient: shareTransportKey.recipient)
        }
    }

    /// Tries the seals with backoff for as long as the node is sealed. Logs a failure only when its reason changes.
    private func retryUnseal() async {
        var backoff = Swift.Duration.milliseconds(250)
        var lastReason = ""
        while sealState.status == .sealed, !Task.isCancelled {
            do throws(CommandFailure) {
                let (keyring, seal) = try await keyProvider.open(sealedKeyring, by: sealedKeyring.labels)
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
        if sealState.status == .closed { logger.warning("the node is closed, and waits for 'conclave operator open'") }
    }

    private func finishOpening(_ keyring: Keyring, from seal: String, _ state: inout State) {
        guard state.keyring == nil else { return }
        let shareNumbers = state.shareCollector.progress.flatMap {
            $0.seal == seal ? $0.entered.map { "\($0)" }.joined(separator: " ") : nil
        }
        let fields = AuditFields(.act, SealsAuditAction.nodeOpened, ["seal": seal, "shares": shareNumbers]).with(.ok)
        state.auditRecords.append(AuditRecord(fields, at: WallClock.milliseconds))
        state.keyring = keyring
        state.shareCollector = ShareCollector(for: sealedKeyring.labels)
        logger.notice("the node is opened", metadata: ["seal": "\(seal)"])
    }

    // MARK: Admin requests

    package func answer(_ line: Data, on channel: any Channel) async -> AdminHandler.Response {
        if FindingsRequest(line: line) != nil {
            return FindingsRequest.response(for: StatusReport(findings: [sealedFinding]))
        }
        guard let request = SealsCapability.sealedNodeRequests.parse(line) else {
            return AdminHandler.Response(error: notOpenError.description)
        }
        let caller = await LocalCaller.of(channel)
        func auditRequest(_ problem: String?, _ state: inout State) {
            guard var fields = request.auditFields?.with(problem == nil ? .ok : .failed),
                state.auditRecords.count < Self.auditRecordCountMax
            else { return }
            fields.add(.callerType, "Operator")
            fields.add(.errorMessage, problem)
            caller?.add(to: &fields)
            state.auditRecords.append(AuditRecord(fields, at: WallClock.milliseconds))
        }
        do {
            let opened = try await execute(request)
            try state.withLock { state in
                if opened != nil { try closeMarker.markOpen() }
                auditRequest(nil, &state)
                if let opened { finishOpening(opened.keyring, from: opened.seal, &state) }
            }
            return switch request {
            case is ListNodeSealsRequest: ListNodeSealsRequest.response(for: sealedKeyring.labels.map { SealRow($0) })
            default: GetSealStateRequest.response(for: sealState)
            }
        } catch {
            logger.warning("a request of the operator has failed", metadata: ["error": "\(error)"])
            state.withLock { auditRequest("\(error)", &$0) }
            return AdminHandler.Response(error: "\(error)")
        }
    }

    private var notOpenError: CommandFailure {
        let status = sealState.status
        return CommandFailure(
            "the node is \(status.rawValue); "
                + (status == .opening ? "try again" : "open it with: conclave operator open"))
    }

    /// - Returns: The keyring and the seal's name, if the request has unsealed the keyring.
    private func execute(_ request: any AdminRequest) async throws -> (keyring: Keyring, seal: String)? {
        switch request {
        case is ListNodeSealsRequest, is GetSealStateRequest: return nil
        case let request as OpenNodeRequest:
            if let share = request.share { return try addShare(share) }
            return try await keyProvider.open(sealedKeyring, by: sealedKeyring.labels)
        case is CloseClusterRequest:
            guard try close() else { throw notOpenError }
            throw CommandFailure(
                "this node is closed, but cannot tell other nodes without its keys; if one is open, run this there")
        default: throw notOpenError
        }
    }

    private func addShare(_ message: [UInt8]) throws -> (keyring: Keyring, seal: String)? {
        guard let text = try? shareTransportKey.decrypt(message, context: SealState.shareContext) else {
            throw CommandFailure("the node was restarted meanwhile; run the command again, and enter all shares")
        }
        let share = try Share(text: text)
        let collector = try state.withLock { state in
            try state.shareCollector.add(share)
            return state.shareCollector
        }
        guard let progress = collector.progress else { return nil }
        logger.notice("a share was entered", metadata: ["progress": "\(progress.summary)"])
        return try collector.key.map { (try sealedKeyring.open(with: $0), progress.seal) }
    }

    /// Closes the node and discards the entered shares. Returns false if the node has already got its keys.
    private func close() throws -> Bool {
        try state.withLock { state in
            guard state.keyring == nil else { return false }
            try closeMarker.markClosed(CloseMarker.currentCloseNumber)
            state.closeReason = CloseMarker.closedByOperator
            state.shareCollector = ShareCollector(for: sealedKeyring.labels)
            return true
        }
    }
}

extension MetricsPage {
    mutating func add(isSealed: Bool) {
        add("conclave_sealed", .gauge, "1 while the node waits for its keys, sealed or closed.", isSealed ? 1 : 0)
    }
}
