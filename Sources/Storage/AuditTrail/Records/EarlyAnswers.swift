package import AuditRecords
internal import Files
internal import Glibc
package import NIOCore

/// Tracks the writes that were answered before their audit records reached the trail's files. The replicated state has
/// a pending copy of each record, from which it is recovered after a crash or a disk error.
package struct EarlyAnswers: Sendable {
    /// Further writes wait for the trail, so that a slow disk cannot make its queue grow without bound.
    static let queuedCountMax = 2_048

    var queued: [AuditID] = []
    /// The requests whose records are being written.
    var inFlight: [AuditID] = []
    /// The requests whose records this process could not write, and has not recovered yet.
    package internal(set) var dropped: Set<AuditID> = []
    /// Whether an earlier process may have left records that are not recovered yet.
    var isAfterCrash = false
    /// Whether the last attempt at a recovery has failed.
    var hasRecoveryFailed = false
    /// Whether this process has stored the recovery marker.
    var hasMarker = false

    var isAccepting: Bool { hasMarker && queued.count < Self.queuedCountMax }
    package var needsRecovery: Bool { isAfterCrash || !dropped.isEmpty }

    mutating func dropUnwritten() {
        dropped.formUnion(exchange(&inFlight, with: []) + exchange(&queued, with: []))
    }

    mutating func endRecovery(of requests: Set<AuditID>, isComplete: Bool) {
        hasRecoveryFailed = !isComplete
        guard isComplete else { return }
        dropped.subtract(requests)
        isAfterCrash = false
    }
}

/// The recovery marker is an empty file that exists from before the first early answer until a stop that leaves no
/// record to recover.
extension TrailDirectory {
    private var recoveryMarkerPath: String { "\(path)/in-use" }

    var hasRecoveryMarker: Bool { access(recoveryMarkerPath, F_OK) == 0 || errno != ENOENT }

    func tryCreateRecoveryMarker() -> Bool {
        (try? DurableFile.makeDirectory(path)) != nil
            && (try? DurableFile.write(RawSpan(), to: recoveryMarkerPath)) != nil
    }

    /// Needs no sync, since a marker that reappears only causes a needless recovery.
    func removeRecoveryMarker() { unlink(recoveryMarkerPath) }
}

extension Trail {
    /// Waits up to five seconds until the files have the record of every write that was answered before this call.
    ///
    /// - Returns: False if they may still lack one.
    package func waitForAnsweredWrites(on eventLoop: any EventLoop) async throws -> Bool {
        var answers = earlyAnswers
        let newest = answers.queued.last ?? answers.inFlight.last
        let deadline = NIODeadline.now() + .seconds(5)
        while answers.needsRecovery || (answers.inFlight + answers.queued).contains(where: { $0 == newest }) {
            guard !answers.hasRecoveryFailed, NIODeadline.now() < deadline else { return false }
            try await eventLoop.scheduleTask(in: .milliseconds(5)) {}.futureResult.get()
            answers = earlyAnswers
        }
        return true
    }
}
