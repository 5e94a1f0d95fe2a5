internal import AWSClient
internal import ArgumentParser
internal import CLinux
internal import CommandLine
internal import Crypto
internal import FoundationEssentials
internal import Glibc
internal import Processes
internal import SecretReader
internal import Synchronization
internal import ValueScanning

/// The process that keeps the hold of a program which has replaced or outlived `run`. It is a fresh instance of this
/// executable, so no value is in its memory, and it ends with the program's last process. It takes no signal but SIGKILL,
/// since a service manager signals all processes while the program still has jobs to finish.
package enum DetachedHolder {
    /// What `run` passes in a file in memory, after the secret of its credentials and a NUL.
    private struct Handover: Codable {
        let process: pid_t
        let mark: ProgramMark?
        let program: String
        /// The options of `run`, from which the connection's settings are read again.
        let options: [String]
        let directory: String?
        let singleUseFiles: [String: Data]
        let versions: Set<HeldVersion>
        /// The credentials are passed on, since getting them again may prompt.
        let accessKeyID: String?
        let sessionToken: String?
        let expiry: Int64?
    }

    /// Shown by `ps`, with the process ID of `run`. The program's name would make `pkill -f` match.
    private static let argument = "hold-logins"
    private static let handoverByteCountMax = 8 << 20

    /// AWS's files are read only as regular files, never from ``TextFile/singleUseContents``.
    private static let awsFileVariables = ["AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"]

    /// Call it just before this process becomes the program, or exits. It does not wait for the cluster.
    static func start(
        for program: UserProgram, marked mark: ProgramMark?, with variables: SecretVariables, client: APIClient
    ) throws {
        guard !variables.logins.versions.isEmpty else { return }
        let credentials = client.cachedCredentials
        let handover = Handover(
            process: getpid(), mark: mark, program: program.commandLine[0],
            options: CommandLine.arguments.dropFirst(2).dropLast(program.commandLine.count).map(namingFileDirectly),
            directory: resolvedPath("."),
            singleUseFiles: TextFile.singleUseContents.withLock { $0.mapValues { $0.withUnsafeBytes { Data($0) } } },
            versions: variables.logins.versions, accessKeyID: credentials?.accessKeyID,
            sessionToken: credentials?.sessionToken, expiry: credentials?.expiry)
        let file = try OwnedDescriptor.inMemory([
            credentials?.secret ?? SecretBytes(utf8: ""),
            SecretBytes(utf8: "\0" + String(decoding: try JSONEncoder().encode(handover), as: UTF8.self)),
        ])
        // Any other variable may belong to the connection, or to a `credential_process`.
        let inherited = EnvironmentVariables.entries { name in
            guard name != EnvironmentVariables.runSecrets, !awsFileVariables.contains(name) else { return false }
            return name.hasPrefix("AWS_") || name.hasPrefix(EnvironmentVariables.prefix)
                || VariableName.isProtected(name)
                || variables.winners[name] == nil && !variables.outerNames.contains(name)
                    && EnvironmentVariables.secret(name).map(variables.logins.contains) != true
        }
        let path = (try? ChildProcess.executablePath()) ?? CommandLine.arguments[0]
        let arguments = [path, argument, String(handover.process)].map { (text: String) in strdup(text) }
        let files = awsFileVariables.compactMap { name in EnvironmentVariables.text(name).map { "\(name)=\($0)" } }
        let own = (["NIO_SINGLETON_GROUP_LOOP_COUNT=1"] + files.map(namingFileDirectly)).map { (text: String) in
            strdup(text)
        }
        defer { for text in arguments + own { free(text) } }
        let code = withExtendedLifetime(file) {
            linux_detach(arguments + [nil], own + inherited + [nil], file.rawValue)
        }
        guard code == 0 else { throw CommandFailure(String(cString: strerror(code))) }
    }

    /// Resolves a path like `/dev/fd/3` in `PATH` or `NAME=PATH`, since the holder inherits no descriptor.
    private static func namingFileDirectly(_ text: String) -> String {
        let path = String(text.split(separator: "=", maxSplits: 1).last ?? "")
        var status = stat()
        guard TextFile.isDescriptor(path), stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG else {
            return text
        }
        // A deleted file, such as a long here-document, can be reached only through the program's descriptor.
        let number = path == "/dev/stdin" ? "0" : path.split(separator: "/").last ?? ""
        return String(text.dropLast(path.count)) + (resolvedPath(path) ?? "/proc/\(getpid())/fd/\(number)")
    }

    /// Returns only if this process was not started as a holder.
    package static func runIfStarted() async {
        guard CommandLine.arguments.dropFirst().first == argument, lseek(STDIN_FILENO, 0, SEEK_SET) == 0,
            let parts = try? SecretBytes.readAll(from: STDIN_FILENO, byteCountMax: handoverByteCountMax).split(
                whereSeparator: { $0 == 0 }),
            parts.count == 2,
            let handover = try? JSONDecoder().decode(Handover.self, from: parts[1].withUnsafeBytes { Data($0) })
        else { return }
        // They are blocked so far, but Dispatch starts a thread that unblocks them.
        for number in 1..<NSIG where number != SIGCHLD { signal(number, SIG_IGN) }
        _ = ftruncate(STDIN_FILENO, 0)
        TextFile.singleUseContents.withLock {
            $0 = handover.singleUseFiles.mapValues { $0.withUnsafeBytes { SecretBytes(copying: $0) } }
        }
        guard !linux_has_ended(handover.process, 0) || handover.mark?.findProcess() != nil,
            let source = try? RunCommand.parse(handover.options).identity.settingsSource(isQuiet: true),
            let settings = try? ClientSettings(source)
        else { _exit(0) }
        _ = chdir("/")
        let client = Holder.client(settings)
        client.cachedCredentials = handover.accessKeyID.map {
            AccessCredentials(
                accessKeyID: $0, secret: parts[0], sessionToken: handover.sessionToken, expiry: handover.expiry)
        }
        let holder = Holder(client: client, program: handover.program, directory: handover.directory)
        holder.hold(handover.versions)
        try? await runBlocking {
            var process: pid_t? = handover.process
            while let watched = process {
                if linux_has_ended(watched, .max) { process = handover.mark?.findProcess() }
            }
            holder.release()
        }
        _exit(0)
    }
}
