internal import CommandLine
internal import Glibc
internal import HTTPClient
internal import Logging

/// How the application is notified of new file contents: by a signal to a process, by a command, or both.
struct ReloadAction: Sendable {
    var pidFile: String?
    var signal: CInt = SIGHUP
    /// A command line for /bin/sh.
    var command: String?

    var isConfigured: Bool { pidFile != nil || command != nil }

    /// Sends the signal and starts the command.
    ///
    /// - Returns: The command, if there is one.
    func start(logger: Logger) throws(ClientFailure) -> ShellCommand.Running? {
        if let pidFile { try signalProcess(pidFile, logger) }
        guard let command else { return nil }
        return try ShellCommand(text: command).start()
    }

    private func signalProcess(_ file: String, _ logger: Logger) throws(ClientFailure) {
        // A process that is not running reads the files when it starts, so it needs no signal.
        var status = stat()
        guard stat(file, &status) == 0 else {
            guard errno == ENOENT else {
                throw ClientFailure("cannot reach the pid file '\(file)': \(String(cString: strerror(errno)))")
            }
            return logger.info("no process to signal: there is no pid file", metadata: ["file": "\(file)"])
        }
        // A pipe would block the agent.
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw ClientFailure("the pid file '\(file)' is not a regular file")
        }
        let text: String
        do throws(CommandFailure) { text = try TextFile.read(file).trimmed } catch {
            throw ClientFailure(error.description)
        }
        // IDs of 0 and below would signal process groups.
        guard let pid = pid_t(text), pid > 1 else { throw ClientFailure("'\(file)' holds no process id") }
        guard kill(pid, signal) == 0 else {
            guard errno == ESRCH else {
                throw ClientFailure(
                    "cannot signal the process \(pid) of '\(file)': \(String(cString: strerror(errno)))")
            }
            return logger.info("no process to signal: it is not running", metadata: ["pid": "\(pid)"])
        }
        logger.notice("signalled the process", metadata: ["pid": "\(pid)"])
    }
}
