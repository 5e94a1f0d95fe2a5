internal import CommandLine
internal import Crypto
internal import Glibc
internal import Logging
internal import Processes
internal import Synchronization
internal import Threads

/// Copies a pipe to a descriptor through a ``StreamMasker``. It has its own thread, so that a slow reader delays the
/// program but not the supervisor.
final class OutputRelay: Sendable {
    enum Outcome { case completed, writeFailed }

    /// Linux's default limit for a pipe's capacity, so that one read empties the pipe.
    private static let bufferByteCount = 1 << 20
    private static let pauseMilliseconds: CInt = 500
    /// How long background processes, such as the `tee` of `exec > >(tee log)`, may write after the program has exited.
    private static let drainTimeout = Duration.seconds(2)

    private let destination: CInt
    private let logger: Logger
    private let state = Mutex<(deadline: ContinuousClock.Instant?, outcome: Outcome?)>((nil, nil))

    init(to destination: CInt, logger: Logger) {
        self.destination = destination
        self.logger = logger
    }

    /// Returns the pipe's write end, and the thread, which wakes the supervisor when it is done.
    func start(masking matcher: PatternMatcher) throws(CommandFailure) -> (OwnedDescriptor, WorkerThread) {
        var ends: [CInt] = [-1, -1]
        pipe(&ends)
        let writeEnd = try OwnedDescriptor(ends[1], "make a pipe")
        let thread = WorkerThread("output") { [self, readEnd = ends[0]] in
            let outcome = copy(from: readEnd, masking: matcher)
            // If the destination's reader is gone, this passes SIGPIPE on to the program's next write.
            close(readEnd)
            state.withLock { $0.outcome = outcome }
            CaughtSignals.wake()
        }
        return (writeEnd, thread)
    }

    /// Reports that the program has exited. Returns nil until all of its output is written.
    func drain() -> Outcome? {
        state.withLock { state in
            state.deadline = state.deadline ?? .now + Self.drainTimeout
            return state.outcome
        }
    }

    private func copy(from source: CInt, masking matcher: PatternMatcher) -> Outcome {
        var masker = StreamMasker(matcher)
        let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: Self.bufferByteCount, alignment: 1)
        defer { buffer.deallocate() }
        while true {
            let isLastRead = state.withLock { $0.deadline.map { $0 <= .now } ?? false }
            var request = pollfd(fd: source, events: Int16(POLLIN), revents: 0)
            guard poll(&request, 1, isLastRead ? 0 : Self.pauseMilliseconds) >= 0 else { continue }
            let count = request.revents == 0 ? 0 : max(read(source, buffer.baseAddress, buffer.count), 0)
            let chunk = UnsafeMutableRawBufferPointer(rebasing: buffer[..<count])
            let output = count == 0 ? masker.pause() : masker.read(UnsafeRawBufferPointer(chunk))
            wipe(chunk)
            if let outcome = write(output) { return outcome }

            let hasWriters = request.revents & Int16(POLLHUP) == 0
            guard hasWriters ? isLastRead : count == 0 else { continue }
            let outcome = write(masker.finish())
            if hasWriters {
                logger.warning("a background process outlives the program, and can no longer write to \(streamName)")
            }
            return outcome ?? .completed
        }
    }

    private var streamName: String { destination == STDOUT_FILENO ? "standard output" : "standard error" }

    /// Returns an outcome if nothing more can be written.
    private func write(_ bytes: [UInt8]) -> Outcome? {
        var rest = bytes[...]
        while !rest.isEmpty {
            let count = rest.withUnsafeBytes { Glibc.write(destination, $0.baseAddress, $0.count) }
            switch count < 0 ? errno : 0 {
            case 0: rest.removeFirst(count)
            case EINTR, EAGAIN:
                // A parent such as Node.js may have made the descriptor non-blocking.
                var request = pollfd(fd: destination, events: Int16(POLLOUT), revents: 0)
                poll(&request, 1, -1)
            case EPIPE: return .completed
            case let code:
                logger.error("cannot write to \(streamName): \(String(cString: strerror(code)))")
                return .writeFailed
            }
        }
        return nil
    }
}
