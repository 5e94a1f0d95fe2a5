internal import NIOCore

/// Keeps large requests from monopolizing an event loop. Confined to that loop.
///
/// The loop serves its connections in turn, and a request of 1 MiB costs as much as a hundred usual ones before any
/// limit per caller applies. A few hundred connections that send such requests would delay every other call by seconds.
/// So each large request is followed by a pause as long as the responder took for it, during which other large requests
/// wait.
final class LargeRequestPacer {
    /// Resumes a waiting connection. Returns false if it has closed or given up.
    typealias Resume = () -> Bool

    /// Requests up to this size are never delayed. It fits the largest secret value in base64.
    static let unpacedByteCountMax = 128 << 10
    /// Bounds the pause if the process was suspended while it handled a request.
    private static let pauseMax = TimeAmount.milliseconds(100)
    /// The time that a resumed connection gets to read, before the next one is resumed.
    private static let resumeInterval = TimeAmount.milliseconds(1)

    private var pauseEnd = NIODeadline.distantPast
    /// Requests that were admitted and have since arrived whole. They go first, since they hold the most memory.
    /// No request is admitted while one of them waits, so they cannot starve the new ones.
    private var admitted = CircularBuffer<Resume>()
    /// Requests that wait for admission, usually with their bodies still in their sockets.
    private var new = CircularBuffer<Resume>()
    private var isScheduled = false

    /// Whether a request must wait before it is admitted or, if it has been, before it is handled.
    func mustWait(isAdmitted: Bool, at now: NIODeadline) -> Bool {
        now < pauseEnd || !admitted.isEmpty || !isAdmitted && !new.isEmpty
    }

    func wait(isAdmitted: Bool, on loop: any EventLoop, _ resume: @escaping Resume) {
        if isAdmitted { admitted.append(resume) } else { new.append(resume) }
        scheduleResume(on: loop)
    }

    /// Starts the pause that follows a large request.
    func recordHandling(from start: NIODeadline, to end: NIODeadline) {
        pauseEnd = end + min(end - start, Self.pauseMax)
    }

    private func scheduleResume(on loop: any EventLoop) {
        guard !isScheduled, !admitted.isEmpty || !new.isEmpty else { return }
        isScheduled = true
        loop.assumeIsolated().scheduleTask(deadline: max(pauseEnd, loop.now + Self.resumeInterval)) {
            if loop.now >= self.pauseEnd { self.resumeNext() }
            self.isScheduled = false
            self.scheduleResume(on: loop)
        }
    }

    private func resumeNext() {
        while let resume = admitted.popFirst() ?? new.popFirst() {
            if resume() { return }
        }
    }
}
