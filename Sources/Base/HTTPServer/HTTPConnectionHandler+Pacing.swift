internal import NIOCore

/// Makes a large request wait for the ``LargeRequestPacer``: before its body is read, and again before it is handled.
extension HTTPConnectionHandler {
    /// The state of the request that is being received.
    enum Pacing {
        case notAdmitted
        /// Nothing is read. The body's timeout keeps running.
        case waiting
        /// The pacer has just chosen this request, so it does not wait for the others.
        case resumed
        case admitted
    }

    /// - Parameter byteCount: The request's length, as far as it is known.
    /// - Returns: True if the request waits; ``resume()`` is then called at its turn.
    @discardableResult
    func waitsForPacer(byteCount: Int, isComplete: Bool) -> Bool {
        guard byteCount > LargeRequestPacer.unpacedByteCountMax, let loop = context?.eventLoop else { return false }
        let isAdmitted = pacing == .admitted
        let isAtGate = pacing == .notAdmitted || isAdmitted && isComplete
        guard isAtGate, pacer.mustWait(isAdmitted: isAdmitted, at: loop.now) else {
            pacing = .admitted
            return false
        }
        pacing = .waiting
        hasWaitedForPacer = true
        pacer.wait(isAdmitted: isAdmitted, on: loop) { [weak self] in
            guard let self, phase == .open else { return false }
            pacing = .resumed
            resume()
            return true
        }
        return true
    }

    /// Runs the responder for a complete request, and charges the pacer if the request is large.
    func paced(byteCount: Int, _ respond: () -> Void) {
        pacing = .notAdmitted
        hasWaitedForPacer = false
        guard byteCount > LargeRequestPacer.unpacedByteCountMax, let loop = context?.eventLoop else { return respond() }
        let start = loop.now
        respond()
        pacer.recordHandling(from: start, to: loop.now)
    }
}
