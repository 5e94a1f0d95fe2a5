internal import CommandLine
internal import Glibc
internal import Synchronization

/// The deadline of a process. Thread-safe.
package final class ProcessTimer: Sendable {
    /// Nil after ``expire()``.
    private let deadline: Mutex<ContinuousClock.Instant?>

    package init(_ timeout: Swift.Duration) { deadline = Mutex(.now + timeout) }

    package func restart(_ timeout: Swift.Duration) { deadline.withLock { if $0 != nil { $0 = .now + timeout } } }
    package func expire() { deadline.withLock { $0 = nil } }
    package var hasExpired: Bool { deadline.withLock { $0.map { $0 <= .now } ?? true } }
}

/// A program that runs to completion, and is killed if it exceeds a limit.
package struct WatchedProcess: Sendable {
    package static let outputBytesMax = 16 << 20
    private static let tailBytesMax = 16 << 10
    private static let tickMilliseconds: CInt = 20
    /// How long a sandbox gets to exit before its process group is killed.
    private static let killTimeout = Swift.Duration.seconds(2)

    package enum ExitStatus: Equatable {
        /// The status as a shell reports it: 128 plus the signal number if a signal ended the process.
        case exited(CInt)
        case timedOut
        case tooMuchMemory
        case tooMuchOutput
    }

    package struct RunResult {
        package let exitStatus: ExitStatus
        /// The tail of the combined standard output and standard error.
        package let output: [UInt8]

        package var lines: [String] {
            output.split(separator: UInt8(ascii: "\n")).map { String(decoding: $0, as: UTF8.self) }
        }
    }

    let command: [String]
    /// Entries of the form `NAME=value`.
    package var environment: [String]
    var input: OwnedDescriptor?
    /// Passed to the process as descriptors 3 and up.
    package var extraDescriptors: [OwnedDescriptor]
    /// The sandboxed processes, if the program is bubblewrap.
    var sandboxProcesses: SandboxProcesses?

    package init(
        command: [String], environment: [String] = [], input: OwnedDescriptor? = nil,
        extraDescriptors: [OwnedDescriptor] = [],
        sandboxProcesses: SandboxProcesses? = nil
    ) {
        self.command = command
        self.environment = environment
        self.input = input
        self.extraDescriptors = extraDescriptors
        self.sandboxProcesses = sandboxProcesses
    }

    /// Runs the process. Cancelling the task kills it.
    package func run(_ timer: ProcessTimer) async throws -> RunResult {
        let run = try await withTaskCancellationHandler {
            // Use one thread throughout, since `--die-with-parent` tracks the parent thread (PR_SET_PDEATHSIG in
            // prctl(2)).
            try await runBlocking {
                let (process, output) = try start()
                return withExtendedLifetime(output) { watch(process, output.rawValue, timer) }
            }
        } onCancel: {
            timer.expire()
        }
        try Task.checkCancellation()
        return run
    }

    private func start() throws -> (pid_t, OwnedDescriptor) {
        let entries = environment.map { strdup($0) }
        defer { for entry in entries { free(entry) } }
        return try ChildProcess.startWithPipe { pipe in
            // Lets another user reopen the pipe as /dev/stderr.
            fchmod(pipe, 0o622)
            return try ChildProcess.start(
                command[0], Array(command.dropFirst()), environment: entries + [nil], input: input?.rawValue,
                output: pipe, error: pipe, extraDescriptors: extraDescriptors.map(\.rawValue))
        }
    }

    private func watch(_ process: pid_t, _ pipe: CInt, _ timer: ProcessTimer) -> RunResult {
        var output = Output(pipe: pipe)
        var sandbox = sandboxProcesses
        var limitExceeded: (ending: ExitStatus, time: ContinuousClock.Instant)?
        var status: CInt = 0
        while waitpid(process, &status, WNOHANG) == 0 {
            output.read(waiting: Self.tickMilliseconds)
            if limitExceeded == nil {
                if timer.hasExpired { limitExceeded = (.timedOut, .now) }
                if output.totalByteCount > Self.outputBytesMax { limitExceeded = (.tooMuchOutput, .now) }
                if sandbox?.exceedsMemoryLimit() == true { limitExceeded = (.tooMuchMemory, .now) }
            }
            guard let limitExceeded else { continue }
            // Bubblewrap exits by itself once the last sandboxed process is gone.
            sandbox?.kill()
            if sandbox == nil || ContinuousClock.now - limitExceeded.time > Self.killTimeout { kill(-process, SIGKILL) }
        }
        sandbox?.killIfFound()
        output.read(waiting: 0)
        return RunResult(
            exitStatus: limitExceeded?.ending ?? .exited(ProcessExit(waitStatus: status).shellStatus),
            output: output.tail)
    }

    private struct Output {
        /// Negative after end of file, which turns poll(2) into a plain sleep.
        var pipe: CInt
        var tail: [UInt8] = []
        var totalByteCount = 0
        /// Sized to a pipe's capacity.
        var chunk = [UInt8](repeating: 0, count: 64 << 10)

        mutating func read(waiting milliseconds: CInt) {
            var pollEntry = pollfd(fd: pipe, events: Int16(POLLIN), revents: 0)
            guard poll(&pollEntry, 1, pipe < 0 ? min(milliseconds, 2) : milliseconds) > 0 else { return }
            let readCount = Glibc.read(pipe, &chunk, chunk.count)
            if readCount == 0 { pipe = -1 }
            guard readCount > 0 else { return }
            totalByteCount += readCount
            tail += chunk[..<readCount]
            tail.removeFirst(max(0, tail.count - tailBytesMax))
        }
    }
}
