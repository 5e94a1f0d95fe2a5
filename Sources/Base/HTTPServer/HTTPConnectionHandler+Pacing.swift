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

    /// - Parameter availableByteCount: The bytes that have arrived and were not consumed yet.
    /// - Returns: True if the request waits; ``resume()`` is then called at its turn.
    func waitsForPacer(availableByteCount: Int) -> Bool {
        guard parser.byteCountExpected ?? parser.position > LargeRequestPacer.unpacedByteCountMax,
            let loop = context?.eventLoop
        else { return false }
        // A chunked body has no known length, so any part may be its last.
        let isComplete = availableByteCount >= upload?.body.missingByteCount ?? parser.byteCountExpected ?? 0
        let isAtGate = pacing == .notAdmitted || pacing == .admitted && isComplete
        guard isAtGate, pacer.mustWait(isComplete: isComplete, at: loop.now) else {
            pacing = .admitted
            return false
        }
        pacing = .waiting
        pacer.wait(isComplete: isComplete, on: loop) { [weak self] in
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
        guard byteCount > LargeRequestPacer.unpacedByteCountMax, let loop = context?.eventLoop else { return respond() }
        let start = loop.now
        respond()
        pacer.recordHandling(from: start, to: loop.now)
    }
}
