package import CLinux
package import CommandLine
package import Crypto
internal import Glibc

/// Starts child processes and waits for them.
package enum ChildProcess {
    /// Starts a program in its own process group, so that Ctrl-C does not reach it and it can be killed along with its
    /// descendants. It inherits the working directory, and only the descriptors passed here.
    ///
    /// - Parameter environment: Entries terminated by nil; see ``EnvironmentVariables/entries(where:)``.
    /// - Parameter input: Standard input, or nil for `/dev/null`.
    /// - Parameter extraDescriptors: Become the child's descriptors 3 and up.
    /// - Parameter hasOwnProcessGroup: False keeps the program in this process's group, where it can read the terminal.
    /// - Throws: ``CommandFailure`` if the program does not exist or the process cannot be created.
    package static func start(
        _ program: String, _ arguments: [String], environment: [UnsafeMutablePointer<CChar>?], input: CInt? = nil,
        output: CInt, error: CInt,
        extraDescriptors: [CInt] = [], hasOwnProcessGroup: Bool = true
    ) throws(CommandFailure) -> pid_t {
        var fileActions = posix_spawn_file_actions_t()
        posix_spawn_file_actions_init(&fileActions)
        defer { posix_spawn_file_actions_destroy(&fileActions) }
        if let input {
            posix_spawn_file_actions_adddup2(&fileActions, input, STDIN_FILENO)
        } else {
            posix_spawn_file_actions_addopen(&fileActions, STDIN_FILENO, "/dev/null", O_RDONLY, 0)
        }
        posix_spawn_file_actions_adddup2(&fileActions, output, STDOUT_FILENO)
        posix_spawn_file_actions_adddup2(&fileActions, error, STDERR_FILENO)
        // Go through higher-numbered duplicates, so that no descriptor is overwritten before it has been mapped.
        let firstUnusedDescriptor = STDERR_FILENO + 1 + CInt(extraDescriptors.count)
        let copies = extraDescriptors.map { fcntl($0, F_DUPFD_CLOEXEC, firstUnusedDescriptor) }
        defer { for copy in copies { close(copy) } }
        guard !copies.contains(-1) else {
            throw CommandFailure("cannot run '\(program)': too many files are open")
        }
        for (copy, number) in zip(copies, (STDERR_FILENO + 1)...) {
            posix_spawn_file_actions_adddup2(&fileActions, copy, number)
        }
        // Close all other descriptors, since the child would otherwise inherit NIO's sockets.
        linux_close_from(&fileActions, firstUnusedDescriptor)
        let (process, errorNumber) = spawn(
            program, argv: [program] + arguments, environment: environment, fileActions: &fileActions,
            defaultSignals: [SIGHUP, SIGINT, SIGTERM, SIGPIPE], flags: hasOwnProcessGroup ? POSIX_SPAWN_SETPGROUP : 0)
        guard errorNumber == 0 else {
            throw CommandFailure("cannot run '\(program)': \(String(cString: strerror(errorNumber)))")
        }
        return process
    }

    /// Starts a shell command that can use the terminal: it stays in this process's group, and inherits the environment
    /// and the open files.
    package static func startInForeground(_ command: String) throws(CommandFailure) -> pid_t {
        let (process, errorNumber) = spawn(
            "/bin/sh", argv: ["sh", "-c", command], environment: EnvironmentVariables.entries { _ in true } + [nil],
            fileActions: nil, defaultSignals: [SIGINT, SIGQUIT, SIGPIPE], flags: 0)
        guard errorNumber == 0 else {
            throw CommandFailure("cannot run /bin/sh: \(String(cString: strerror(errorNumber)))")
        }
        return process
    }

    /// Starts a process whose output this process reads.
    ///
    /// - Parameter start: Starts the process, given the write end of a new pipe.
    package static func startWithPipe(_ start: (CInt) throws -> pid_t) throws -> (pid_t, reader: OwnedDescriptor) {
        var ends: [CInt] = [-1, -1]
        pipe(&ends)
        let reader = try OwnedDescriptor(ends[0], "make a pipe")
        defer { close(ends[1]) }
        return (try start(ends[1]), reader)
    }

    /// Blocks until a child has ended, and reaps it. Returns nil and sets `errno` if it was already reaped.
    @discardableResult
    package static func wait(for process: pid_t) -> ProcessExit? {
        var status: CInt = 0
        while waitpid(process, &status, 0) < 0 {
            guard errno == EINTR else { return nil }
        }
        return ProcessExit(waitStatus: status)
    }

    /// Reaps a child without blocking. Returns nil if it is still running or was already reaped.
    package static func reapIfEnded(_ process: pid_t) -> ProcessExit? {
        var status: CInt = 0
        return waitpid(process, &status, WNOHANG) == process ? ProcessExit(waitStatus: status) : nil
    }

    /// The path of this program's executable.
    package static func executablePath() throws(CommandFailure) -> String {
        var path = [CChar](repeating: 0, count: Int(PATH_MAX))
        guard readlink("/proc/self/exe", &path, path.count - 1) > 0 else {
            throw CommandFailure("cannot find this program's file: \(String(cString: strerror(errno)))")
        }
        return path.withUnsafeBufferPointer { String(cString: $0.baseAddress!) }
    }

    /// Starts another instance of this program. Only the `CONCLAVE_` variables in `variables` are passed on, since the
    /// others may be meant for a node on this machine.
    ///
    /// - Parameter extraEntry: An additional, NUL-terminated environment entry.
    package static func startConclave(
        _ arguments: [String], variables: Set<String>, extraEntry: SecretBytes? = nil, input: CInt? = nil, output: CInt,
        error: CInt
    ) throws -> pid_t {
        let program = try executablePath()
        let environment = EnvironmentVariables.entries {
            $0.hasPrefix(EnvironmentVariables.prefix) ? variables.contains($0) : $0 != SystemdNotifier.socketVariable
        }
        guard let extraEntry else {
            return try start(
                program, arguments, environment: environment + [nil], input: input, output: output, error: error)
        }
        return try extraEntry.withUnsafeBytes { text in
            // The cast is safe: the system copies the entry and does not modify it.
            let entryPointer = UnsafeMutablePointer(mutating: text.baseAddress?.assumingMemoryBound(to: CChar.self))
            return try start(
                program, arguments, environment: environment + [entryPointer, nil], input: input, output: output,
                error: error)
        }
    }

    /// Unblocks all signals and resets `defaultSignals`, since a child inherits blocked and ignored signals.
    private static func spawn(
        _ program: String, argv: [String], environment: [UnsafeMutablePointer<CChar>?],
        fileActions: UnsafePointer<posix_spawn_file_actions_t>?, defaultSignals: [CInt], flags: CInt
    ) -> (process: pid_t, errorNumber: CInt) {
        var attributes = posix_spawnattr_t()
        posix_spawnattr_init(&attributes)
        defer { posix_spawnattr_destroy(&attributes) }
        var signals = sigset_t()
        sigemptyset(&signals)
        posix_spawnattr_setsigmask(&attributes, &signals)
        for signal in defaultSignals { sigaddset(&signals, signal) }
        posix_spawnattr_setsigdefault(&attributes, &signals)
        posix_spawnattr_setpgroup(&attributes, 0)
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF | flags))

        let argv = argv.map { strdup($0) } + [nil]
        defer { for argument in argv { free(argument) } }
        var process: pid_t = 0
        let errorNumber = posix_spawn(&process, program, fileActions, &attributes, argv, environment)
        return (process, errorNumber)
    }
}
