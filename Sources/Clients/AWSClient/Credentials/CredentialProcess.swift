internal import CommandLine
internal import Crypto
internal import Glibc
internal import HTTPClient
internal import Processes

/// The `credential_process` of a profile. Its arguments and output never appear in messages, and its standard error is
/// discarded. If this program runs in the foreground of a terminal, the process can prompt on it.
package struct CredentialProcess: Equatable, Sendable {
    private static let timeoutSeconds = 60
    /// Leaves a person time to answer a prompt.
    private static let terminalTimeoutSeconds = 600
    /// Lists the profiles whose processes are running, one a line, to stop endless recursion when a profile refers back
    /// to itself through this program.
    private static let recursionGuardVariable = EnvironmentVariables.name(of: "in-credential-process")
    /// The shell only locates the program and appends its exit status to the output. `waitpid` cannot be relied on for
    /// the status, since the supervisor of `run` reaps every child.
    private static let script = #"(exec "$@"); printf %03d $?"#
    private static let statusByteCount = 3

    let displayName: String
    /// The environment variable that locates the file containing the command.
    let fileVariable: String
    private let commandWords: [String]
    private let profile: String

    init(_ command: String, profile: String, fileVariable: String) throws(CommandFailure) {
        displayName = "the credential_process of the profile \(profile.asOneLine)"
        guard let words = Self.split(command), !words.isEmpty else {
            throw CommandFailure("\(displayName) is not a valid command: check its quotes and backslashes")
        }
        self.commandWords = words
        self.profile = profile.asOneLine
        self.fileVariable = fileVariable
    }

    /// Splits like Python's `shlex.split`: honours quotes and backslashes, and expands nothing.
    static func split(_ command: String) -> [String]? {
        var words = [String]()
        var rest = command[...]
        var word: String?
        var quote: Character?
        while let character = rest.popFirst() {
            if character == quote {
                quote = nil
            } else if character == "\\", quote != "'" {
                guard let next = rest.popFirst() else { return nil }
                word = (word ?? "") + (quote == nil || next == "\"" || next == "\\" ? "" : "\\") + String(next)
            } else if quote == nil, character == "'" || character == "\"" {
                quote = character
                word = word ?? ""
            } else if quote == nil, " \t\n".contains(character) {
                if let word { words.append(word) }
                word = nil
            } else {
                word = (word ?? "") + String(character)
            }
        }
        return quote == nil ? words + [word].compactMap(\.self) : nil
    }

    /// Runs the process and returns its output. Cancelling the task kills it.
    func output() async throws(ClientFailure) -> SecretBytes {
        guard !Self.runningProfiles.contains(profile) else {
            throw ClientFailure("\(displayName) calls itself; give its command another --profile")
        }
        let usesTerminal = Self.isInForeground
        let seconds = usesTerminal ? Self.terminalTimeoutSeconds : Self.timeoutSeconds
        let timer = ProcessTimer(.seconds(seconds))
        do {
            return try await withTaskCancellationHandler {
                try await runBlocking { try run(timer, seconds: seconds, usesTerminal: usesTerminal) }
            } onCancel: {
                timer.expire()
            }
        } catch { throw ClientFailure("\(displayName) \(error); run it by hand to see why") }
    }

    private static var runningProfiles: [String] {
        EnvironmentVariables.text(recursionGuardVariable)?.split(separator: "\n").map(String.init) ?? []
    }

    /// Only the foreground process group may read from a terminal.
    private static var isInForeground: Bool {
        let terminal = open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK)
        guard terminal >= 0 else { return false }
        defer { close(terminal) }
        return tcgetpgrp(terminal) == getpgrp()
    }

    /// Kills a process and its descendants, for a process that has no group of its own.
    private static func killTree(_ process: pid_t) {
        let children = (try? TextFile.read("/proc/\(process)/task/\(process)/children")) ?? ""
        kill(process, SIGKILL)
        for child in children.split(separator: " ").compactMap({ pid_t($0) }) { killTree(child) }
    }

    private func start(usesTerminal: Bool) throws -> (pid_t, OwnedDescriptor) {
        let devNull = try OwnedDescriptor(open("/dev/null", O_WRONLY | O_CLOEXEC))
        let entry = strdup(
            Self.recursionGuardVariable + "=" + (Self.runningProfiles + [profile]).joined(separator: "\n"))
        defer {
            free(entry)
            withExtendedLifetime(devNull) {}
        }
        let hiddenVariables = [Self.recursionGuardVariable, SystemdNotifier.socketVariable]
        let environment = EnvironmentVariables.entries { !hiddenVariables.contains($0) } + [entry, nil]
        let arguments = ["-c", Self.script, "sh"] + commandWords
        // Piped input is the command's own, such as the value for `secret set`.
        let input = usesTerminal && isatty(STDIN_FILENO) == 1 ? STDIN_FILENO : nil
        return try ChildProcess.startWithPipe { pipe in
            try ChildProcess.start(
                "/bin/sh", arguments, environment: environment, input: input, output: pipe, error: devNull.rawValue,
                hasOwnProcessGroup: !usesTerminal)
        }
    }

    private func run(_ timer: ProcessTimer, seconds: Int, usesTerminal: Bool) throws -> SecretBytes {
        let (process, reader) = try start(usesTerminal: usesTerminal)
        var count = 0
        var hasEnded = false
        let output = SecretBytes(count: ExternalCredentials.byteCountMax + Self.statusByteCount + 1) { bytes in
            while !hasEnded, count < bytes.count, !timer.hasExpired {
                var pollEntry = pollfd(fd: reader.rawValue, events: Int16(POLLIN), revents: 0)
                guard poll(&pollEntry, 1, 50) > 0 else { continue }
                let readCount = read(reader.rawValue, bytes.baseAddress?.advanced(by: count), bytes.count - count)
                count = count + max(0, readCount)
                hasEnded = readCount == 0
            }
        }
        if !hasEnded {
            if usesTerminal { Self.killTree(process) } else { kill(-process, SIGKILL) }
        }
        ChildProcess.wait(for: process)
        guard count < output.count else {
            throw ClientFailure("printed more than \(ExternalCredentials.byteCountMax >> 10) KiB")
        }
        guard hasEnded else { throw ClientFailure("did not end within \(seconds) seconds") }
        return try output.withUnsafeBytes { bytes in
            let end = max(0, count - Self.statusByteCount)
            switch UInt8(String(decoding: bytes[end..<count], as: UTF8.self)) {
            case 0?: return SecretBytes(copying: UnsafeRawBufferPointer(rebasing: bytes[..<end]))
            case 126?, 127?: throw ClientFailure("names a program that is missing or not executable")
            case let status?: throw ClientFailure("ended with status \(status)")
            case nil: throw ClientFailure("was killed")
            }
        }
    }
}
