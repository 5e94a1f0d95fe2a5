internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Operator
internal import Raft
internal import State
internal import Synchronization

/// Keeps a node's ``RecordingState`` in sync with the cluster's ``AuditSwitch``, and audits each start and stop.
///
/// "On" takes effect immediately; "off" only once a majority confirms that the local state is current.
final class AuditSwitchMonitor: Sendable {
    private let trail: Trail
    private let settings: AuditSettings
    private let clusterMember: ClusterMember
    private let store: StateStore
    private let logger: Logger
    /// Records created before the node started. They are held until the node knows whether the trail is on.
    private let startupRecords: Mutex<[AuditRecord]>
    private let wakeups = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    init(
        _ trail: Trail, _ settings: AuditSettings, startupRecords: [AuditRecord], clusterMember: ClusterMember,
        store: StateStore, logger: Logger
    ) {
        self.startupRecords = Mutex(startupRecords)
        self.trail = trail
        self.settings = settings
        self.clusterMember = clusterMember
        self.store = store
        self.logger = logger
    }

    /// Triggers an immediate check of the switch. Call it once a second.
    func triggerCheck() { wakeups.continuation.yield() }

    func run() async {
        let task = PeriodicTask("confirm whether the audit trail is on", store, logger)
        for await _ in wakeups.stream where !trail.recording.isForcedOn {
            // While this fails, the lease that lets the node skip recording expires, and the node records again.
            await task.runOnce { try await applySwitch() }
        }
    }

    /// Checks the switch repeatedly until the condition holds, for at most two seconds.
    func poll(until isDone: () -> Bool) async {
        for _ in 0..<100 where !isDone() {
            triggerCheck()
            try? await Task.sleep(for: .milliseconds(20))
        }
    }

    /// Starts recording. Returns once the `StartLogging` record is on disk.
    func startRecording(after auditSwitch: AuditSwitch?) async {
        for record in startupRecords.withLock({ exchange(&$0, with: []) }) {
            _ = trail.append(record, on: MultiThreadedEventLoopGroup.singleton.any())
        }
        let details: KeyValuePairs<String, String?> = [
            "version": Release.version, "onFailure": settings.failureMode.rawValue,
            "keepDays": "\(settings.retention.days)",
            "keepBytes": "\(settings.retention.byteCount)",
            "forwardsTo": settings.sinks.map(\.name).joined(separator: " "),
            "switchedOnBy": auditSwitch?.changedBy,
        ]
        let writeResult = trail.recordEvent(AuditFields(.act, AuditCapabilityAction.startLogging, details).with(.ok))
        trail.recording.switchOn()
        _ = try? await writeResult.get()
    }

    private func applySwitch() async throws {
        // Wait until this node is in the registry: until then it is joining, and still replaying the cluster's history.
        guard try store.node(clusterMember.node.id) != nil else { return }
        let checkStart = RecordingState.BootTime.now
        var auditSwitch = try store.auditSwitch()
        if auditSwitch?.isOn != true {
            try await clusterMember.stateHandle.catchUpUnlessStalled()
            auditSwitch = try store.auditSwitch()
        }
        if auditSwitch?.isOn != true {
            await stopRecording(after: auditSwitch, confirmedAfter: checkStart)
        } else if !trail.recording.isOn {
            await startRecording(after: auditSwitch)
            logger.notice("the audit trail is switched on")
        }
        trail.recording.appliedSwitchIndex = auditSwitch?.changedAtIndex ?? 0
    }

    private func stopRecording(after auditSwitch: AuditSwitch?, confirmedAfter checkStart: RecordingState.BootTime)
        async
    {
        if trail.recording.isOn {
            _ = try? await trail.recordEvent(
                AuditFields(.act, AuditCapabilityAction.stopLogging, ["switchedOffBy": auditSwitch?.changedBy])
                    .with(.ok)
            ).get()
            logger.warning("the audit trail is switched off", metadata: ["by": "\(auditSwitch?.changedBy ?? "")"])
        }
        trail.recording.switchOff(confirmedAfter: checkStart)
        startupRecords.withLock { $0 = [] }
    }
}

extension RecordingState {
    /// Initializes from the node's local state before it starts, because its first mutations and records depend on
    /// whether auditing is on.
    convenience init(of node: NodeID, _ settings: AuditSettings, store: StateStore) throws {
        self.init(isForcedOn: settings.isAlwaysOn)
        guard !isForcedOn, try store.node(node) != nil else { return }
        let auditSwitch = try store.auditSwitch()
        appliedSwitchIndex = auditSwitch?.changedAtIndex ?? 0
        if auditSwitch?.isOn == true { switchOn() }
    }
}
