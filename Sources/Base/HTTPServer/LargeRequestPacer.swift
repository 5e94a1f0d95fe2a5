internal import NIOCore

/// Limits large requests to half of an event loop's time. Confined to that loop.
///
/// The loop serves its connections in turn, and a request of 1 MiB costs as much as a hundred usual ones before any
/// limit per caller applies. A few hundred connections that send such requests would delay every other call by seconds.
/// So each large request is followed by a pause as long as its handling took, during which other large requests are not
/// read.
final class LargeRequestPacer {
    /// Requests up to this size are never delayed. It fits the largest secret value in base64.
    static let unpacedByteCountMax = 128 << 10
    /// Bounds the pause if the process was suspended while it handled a request.
    private static let pauseMax = TimeAmount.milliseconds(100)
    /// The time that a resumed connection gets to read, before the next one is resumed.
    private static let resumeInterval = TimeAmount.milliseconds(1)

    private var pauseEnd = NIODeadline.distantPast
    private var waiting = CircularBuffer<() -> Void>()
    private var isScheduled = false

    func isPaused(at now: NIODeadline) -> Bool { now < pauseEnd }

    /// Starts the pause that follows a large request.
    func recordHandling(from start: NIODeadline, to end: NIODeadline) {
        pauseEnd = end + min(end - start, Self.pauseMax)
    }

    /// Calls `resume` outside a pause, after all that have waited longer.
    func wait(on loop: any EventLoop, _ resume: @escaping () -> Void) {
        waiting.append(resume)
        scheduleResume(on: loop)
    }

    private func scheduleResume(on loop: any EventLoop) {
        guard !isScheduled, !waiting.isEmpty else { return }
        isScheduled = true
        loop.assumeIsolated().scheduleTask(deadline: max(pauseEnd, loop.now + Self.resumeInterval)) {
            if !self.isPaused(at: loop.now) { self.waiting.popFirst()?() }
            self.isScheduled = false
            self.scheduleResume(on: loop)
        }
    }
}
