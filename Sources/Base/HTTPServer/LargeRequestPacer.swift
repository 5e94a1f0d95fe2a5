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
    /// Requests that have arrived whole. They go first, since they hold the most memory.
    private var complete = CircularBuffer<Resume>()
    /// Requests whose bodies still wait in their sockets.
    private var unread = CircularBuffer<Resume>()
    private var isScheduled = false

    /// Whether a request must wait before its body is read or, if it is complete, before it is handled.
    func mustWait(isComplete: Bool, at now: NIODeadline) -> Bool {
        now < pauseEnd || !complete.isEmpty || !isComplete && !unread.isEmpty
    }

    func wait(isComplete: Bool, on loop: any EventLoop, _ resume: @escaping Resume) {
        if isComplete { complete.append(resume) } else { unread.append(resume) }
        scheduleResume(on: loop)
    }

    /// Starts the pause that follows a large request.
    func recordHandling(from start: NIODeadline, to end: NIODeadline) {
        pauseEnd = end + min(end - start, Self.pauseMax)
    }

    private func scheduleResume(on loop: any EventLoop) {
        guard !isScheduled, !complete.isEmpty || !unread.isEmpty else { return }
        isScheduled = true
        loop.assumeIsolated().scheduleTask(deadline: max(pauseEnd, loop.now + Self.resumeInterval)) {
            if loop.now >= self.pauseEnd { self.resumeNext() }
            self.isScheduled = false
            self.scheduleResume(on: loop)
        }
    }

    private func resumeNext() {
        while let resume = complete.popFirst() ?? unread.popFirst() {
            if resume() { return }
        }
    }
}
