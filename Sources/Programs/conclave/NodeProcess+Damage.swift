internal import AuditRecords
internal import ClusterIdentity
internal import CommandLine
internal import Glibc
internal import HTTPServer
internal import Keyring
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Node
internal import Notifications
internal import Operator
internal import Processes
internal import State
internal import Telemetry
internal import Threads
internal import struct Raft.NodeID

/// Repairs happen only at startup. A running node that finds damage records it and restarts, which also drops all its
/// caches.
extension NodeProcess {
    /// Allows time to transfer leadership and to answer in-flight requests with a 503.
    private static let restartDelayMicroseconds: UInt32 = 1_000_000

    /// Opens and verifies the state, repairing it first if it is damaged.
    ///
    /// - Parameter records: Receives the audit record of each repair.
    /// - Returns: Nil if the node is asked to stop before its state is intact.
    func openVerifiedStore(
        _ keyring: Keyring, _ region: String, _ identity: NodeIdentity,
        records: inout [AuditRecord]
    ) async throws -> StateStore? {
        while true {
            if let damageRecord = DamageRecord(in: directory), damageRecord.repair == nil {
                guard let record = try await repair(damageRecord, keyring, region, identity) else {
                    return nil
                }
                records.append(record)
            }
            systemd.report("verifying the state")
            let start = ContinuousClock.now
            do {
                let store = try directory.openStore(keyring: keyring, region: region, schema: Conclave.schema)
                logger.info(
                    "the state is verified", metadata: ["duration.ms": "\(Int((.now - start) / .milliseconds(1)))"])
                return store
            } catch let damage as StateDamage {
                try recordDamage(damage)
            }
        }
    }

    private func repair(
        _ damageRecord: DamageRecord, _ keyring: Keyring, _ region: String, _ identity: NodeIdentity
    ) async throws -> AuditRecord? {
        var configuration = memberConfiguration(
            try directory.nodeSettings(keyring: keyring, node: identity.node), identity)
        configuration.closeNode = { [directory, processEvents] closeNumber in
            guard (try? Conclave.unsealer.markClosed(closeNumber, in: directory)) != nil else { return false }
            processEvents.stop(.closed)
            return true
        }
        let announcer = DamageAnnouncer(
            in: directory, keyring: keyring, region: region, allowsShortSchedules: settings.allowsShortSchedules,
            logger: logger)
        let repair = try NodeRepair(
            damageRecord, in: directory, configuration, findings: findings, announcer: announcer, logger: logger)
        return try await withAdminListeners(repair.responder, status: "damaged; run 'conclave status'") { line, _ in
            await repair.answer(line)
        } during: {
            try await Self.startListener("peer-listen", settings.peerHost, settings.peerPort) {
                try await repair.run(keyring: keyring, region: region, processEvents)
            }
        }
    }

    /// Called when the node starts serving. Enables a restart after a crash, unless the node has crashed before: the
    /// state was just verified, so that crash had another cause and would repeat.
    func enableRestartAfterCrash() {
        guard unlink(directory.crashMarkerFile) == 0 else {
            return ProcessRestart.enableAfterStateCrash(marker: directory.crashMarkerFile)
        }
        logger.critical(
            "the node has crashed although its state file is sound; report this fault, since the next crash will end the process"
        )
    }

    func recordDamage(_ damage: StateDamage, source: NodeID? = nil) throws {
        unlink(directory.crashMarkerFile)
        logger.critical(
            "the state is damaged; the node serves no clients until it is repaired",
            metadata: ["cause": "\(damage.cause)"])
        try DamageRecord(damage, chosenSource: source?.raw, after: DamageRecord(in: directory), at: WallClock.now)
            .write(in: directory)
    }

    /// Records the damage and restarts a running node. Skips the graceful shutdown, since anything that waits on the
    /// damaged state would hang.
    func restart(after damage: StateDamage, source: NodeID?) {
        do { try recordDamage(damage, source: source) } catch {
            logger.error(
                "the damage cannot be recorded; the next start verifies the state again",
                metadata: ["error": "\(error)"])
        }
        _ = WorkerThread("restart") {
            usleep(Self.restartDelayMicroseconds)
            if processEvents.isStopping, processEvents.stopCause != .closed { _exit(0) }
            do { try ProcessRestart.restartNow() } catch {
                logger.critical("the node stops at once", metadata: ["error": "\(error)"])
            }
            _exit(1)
        }
    }
}
