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
final class SwitchFollower: Sendable {
    private let trail: Trail
    private let settings: AuditSettings
    private let member: ClusterMember
    private let store: StateStore
    private let logger: Logger
    /// Records created before the node started. They are held until the node knows whether the trail is on.
    private let startupRecords: Mutex<[AuditRecord]>
    private let wakeups = AsyncStream.makeStream(of: Void.self, bufferingPolicy: .bufferingNewest(1))

    init(
        _ trail: Trail, _ settings: AuditSettings, startupRecords: [AuditRecord], member: ClusterMember,
        store: StateStore, logger: Logger
    ) {
        self.startupRecords = Mutex(startupRecords)
        self.trail = trail
        self.settings = settings
        self.member = member
        self.store = store
        self.logger = logger
    }

    /// Triggers an immediate check of the switch. Call it once a second.
    func triggerCheck() { wakeups.continuation.yield() }

    func run() async {
        for await _ in wakeups.stream where !trail.recording.isForcedOn {
            // Debug level only: quorum loss is reported elsewhere. Meanwhile the "off" lease expires.
            do { try await step() } catch {
                logger.debug("the audit switch is not confirmed", metadata: ["error": "\(error)"])
            }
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
    func start(after auditSwitch: AuditSwitch?) async {
        for record in startupRecords.withLock({ exchange(&$0, with: []) }) {
            _ = trail.append(record, on: MultiThreadedEventLoopGroup.singleton.any())
        }
        let details: KeyValuePairs<String, String?> = [
            "version": Release.version, "onFailure": settings.failureMode.rawValue,
            "keepDays": "\(settings.retention.days)",
            "keepBytes": "\(settings.retention.byteCount)",
            "forwardsTo": settings.sinks.map(\.name).joined(separator: " "),
            "switchedOnBy": auditSwitch?.author,
        ]
        let written = trail.recordEvent(AuditFields(.act, "StartLogging", details).with(.ok))
        trail.recording.switchOn()
        _ = try? await written.get()
    }

    private func step() async throws {
        // A joining node is still replaying the cluster's history.
        guard try store.node(member.node.id) != nil else { return }
        guard max(member.node.board.featureLevel, try store.level()) >= .v0_9 else { return trail.recording.stayOff() }
        trail.recording.beginLease()
        let checkStart = RecordingState.BootTime.now
        var position = try store.auditSwitch()
        if position?.isOn != true {
            try await member.handle.catchUpUnlessStalled()
            position = try store.auditSwitch()
        }
        if position?.isOn != true {
            await stop(after: position, confirmedAfter: checkStart)
        } else if !trail.recording.isOn {
            await start(after: position)
            logger.notice("the audit trail is switched on")
        }
        trail.recording.followedIndex = position?.index ?? 0
    }

    private func stop(after position: AuditSwitch?, confirmedAfter checkStart: RecordingState.BootTime) async {
        if trail.recording.isOn {
            _ = try? await trail.recordEvent(
                AuditFields(.act, "StopLogging", ["switchedOffBy": position?.author]).with(.ok)
            ).get()
            logger.warning("the audit trail is switched off", metadata: ["by": "\(position?.author ?? "")"])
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
        let position = try store.auditSwitch()
        followedIndex = position?.index ?? 0
        if position?.isOn == true { switchOn() } else if try store.level() < .v0_9 { stayOff() }
    }
}
