internal import Logging
internal import NIOCore
package import State
internal import Telemetry

/// Keeps the ``SteadyClock`` and its file up to date.
extension PeerDesk {
    func startSteadyClock() {
        guard let file = configuration.clockJumpFile.map(ClockJumpFile.init) else { return }
        clockJumpFile = file
        if file.stored == nil {
            logger.warning(
                "the record of clock jumps is damaged; if 'conclave status' now reports a jump, follow its advice",
                metadata: ["file": "\(file.path)"])
        }
        // A damaged file may have recorded a jump, so it counts as one until a peer or the operator knows better.
        store.steadyClock.start(from: file.stored ?? SteadyClock.Report(time: 0))
    }

    func updateSteadyClock() {
        let now = WallClock.now
        store.steadyClock.observe(now, isConfirmed: node.clock.verdict(on: now) == .confirmed)
        let task = PeriodicTask("record a jump of its clock", store, logger)
        do {
            try clockJumpFile?.save(store.steadyClock.durableReport)
            task.recordSuccess()
        } catch {
            task.recordFailure(error)
        }
    }

    fileprivate func confirmClockJump(to now: Timestamp) -> Bool {
        guard node.clock.verdict(on: now) == .confirmed else { return false }
        store.steadyClock.confirm(now)
        updateSteadyClock()
        logger.notice("an operator has confirmed the jump of the clocks; deleting by age resumes")
        return true
    }
}

extension ClusterMember {
    /// Records the operator's word that the clocks are right. The peers learn of it within a second.
    ///
    /// - Returns: False, with nothing changed, unless a majority agrees with `now`.
    package func confirmClockJump(to now: Timestamp) async throws -> Bool {
        try await node.eventLoop.submit { [peerService] in peerService.value.confirmClockJump(to: now) }.get()
    }
}
