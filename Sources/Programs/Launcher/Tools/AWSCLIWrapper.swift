internal import AWSClient
internal import CommandLine
internal import Glibc
internal import Processes

/// A script named `aws`, first on the program's `PATH`, which passes the endpoint to the AWS CLI as an option. A CLI
/// from before July 2023 ignores the variables, and would call AWS.
///
/// `PATH` takes only directories, so the script cannot be a file in memory. It holds no secret. Since the program replaces
/// this process, a shell in the background removes the directory.
enum AWSCLIWrapper {
    private static let shell = "/bin/sh"
    /// Waits for the end of its input, which comes once the program and its children have ended.
    private static let cleanUpScript = """
        trap '' HUP INT QUIT TERM; cd /; exec 3<&0
        (read -r _ <&3; rm -f "$1/\(AWSCLICommand.programName)"; rmdir "$1") &
        """

    /// - Returns: The program's `PATH`; nil if there is no AWS CLI to wrap, or no shell for scripts.
    static func install(configFile: InheritedFile) throws(CommandFailure) -> String? {
        guard let path = EnvironmentVariables.text("PATH"), access(shell, X_OK) == 0,
            path.split(separator: ":").contains(where: { isProgram("\($0)/\(AWSCLICommand.programName)") })
        else { return nil }
        let variable = EnvironmentVariables.text
        let parents = [variable("XDG_RUNTIME_DIR"), variable("TMPDIR"), "/tmp", "/dev/shm", variable("HOME")]
        for parent in parents.compactMap({ $0.flatMap(resolvedPath) }) where !parent.contains(":") {
            guard let folder = privateDirectory(in: parent).flatMap(makeFolder) else { continue }
            let file = "\(folder)/\(AWSCLICommand.programName)"
            var isInstalled = false
            defer {
                if !isInstalled {
                    unlink(file)
                    rmdir(folder)
                }
            }
            // On a file system that is mounted `noexec`, a shell would skip the script.
            guard write(script(path: path, configFile: configFile), to: file), isProgram(file) else { continue }
            try startCleanUp(of: folder, path: path)
            isInstalled = true
            return "\(folder):\(path)"
        }
        throw CommandFailure(
            "cannot give the endpoint to an 'aws' that the program starts, since no temporary directory can hold a script; "
                + "name one in TMPDIR")
    }

    /// The script restores `PATH`, since a version manager's `aws` searches it again. It prefers the inherited descriptor
    /// of the settings, which a background job still has when the program has ended.
    ///
    /// The option overrides every variable, so the script takes the service's own variable first, as the CLI does. An
    /// `AWS_ENDPOINT_URL` that the program has changed is left to the CLI, since an alias may stand for a cluster's service.
    private static func script(path: String, configFile: InheritedFile) -> String {
        let inherited = "/proc/self/fd/\(configFile.descriptor)"
        let cases = AWSService.allCases.map {
            "\($0.rawValue)) conclave_url=${\($0.endpointVariable):-$AWS_ENDPOINT_URL} ;;"
        }
        return """
            #!\(shell)
            PATH=\(path.shellQuoted)
            if [ "$AWS_CONFIG_FILE" = \(configFile.path) ] && [ -f \(inherited) ]; then AWS_CONFIG_FILE=\(inherited); fi
            conclave_word= conclave_is_value= conclave_url=
            for conclave_word do
                case $conclave_is_value:$conclave_word in
                yes:*) conclave_is_value= ;;
                :--*=* | :--no-* | :--debug | :--v2-debug | :--cli-auto-prompt) ;;
                :--*) conclave_is_value=yes ;;
                *) break ;;
                esac
            done
            case $conclave_word in
            \(cases.joined(separator: "\n"))
            *) [ "$AWS_ENDPOINT_URL" != "$\(AWSService.secretsManager.endpointVariable)" ] || conclave_url=$AWS_ENDPOINT_URL ;;
            esac
            if [ -n "$conclave_url" ]; then set -- \(AWSCLICommand.endpointOption) "$conclave_url" "$@"; fi
            exec \(AWSCLICommand.programName) "$@"

            """
    }

    private static func isProgram(_ path: String) -> Bool {
        var status = stat()
        return stat(path, &status) == 0 && status.st_mode & S_IFMT == S_IFREG && access(path, X_OK) == 0
    }

    /// Returns `parent`, or if others can write there, a directory in it that is this user's alone, and is never removed.
    ///
    /// A process that has closed the clean-up's pipe, such as `tmux`, keeps the removed folder first on its `PATH`. No
    /// other user may be able to create that folder again, and put programs there.
    private static func privateDirectory(in parent: String) -> String? {
        var status = stat()
        guard stat(parent, &status) == 0 else { return nil }
        guard status.st_mode & (S_IWGRP | S_IWOTH) != 0 else { return parent }
        let path = "\(parent)/conclave-with-\(geteuid())"
        mkdir(path, 0o700)
        guard lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFDIR, status.st_uid == geteuid(),
            status.st_mode & (S_IRWXG | S_IRWXO) == 0
        else { return nil }
        return path
    }

    private static func makeFolder(in parent: String) -> String? {
        var template = Array("\(parent)/conclave-with-XXXXXX".utf8CString)
        return template.withUnsafeMutableBufferPointer {
            $0.baseAddress.flatMap { mkdtemp($0) }.map { String(cString: $0) }
        }
    }

    private static func write(_ text: String, to path: String) -> Bool {
        let descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o700)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        return Array(text.utf8).withUnsafeBytes { FileHandles.writeUnescaped($0, to: descriptor) }
    }

    /// Starts the shell on a pipe whose other end the program inherits. The shell is no child of the program, is outside
    /// its process group, and holds neither its output nor its variables.
    private static func startCleanUp(of folder: String, path: String) throws(CommandFailure) {
        var ends: [CInt] = [-1, -1]
        _ = pipe(&ends)
        let readEnd = try OwnedDescriptor(ends[0], "make a pipe")
        let writeEnd = try OwnedDescriptor(ends[1], "make a pipe")
        var actions = posix_spawn_file_actions_t()
        var attributes = posix_spawnattr_t()
        posix_spawn_file_actions_init(&actions)
        posix_spawnattr_init(&attributes)
        let words: [String] = [shell, "-c", cleanUpScript, "conclave-with", folder]
        let arguments: [UnsafeMutablePointer<CChar>?] = words.map { strdup($0) }
        let environment: [UnsafeMutablePointer<CChar>?] = [strdup("PATH=\(path):/usr/bin:/bin")]
        defer {
            posix_spawn_file_actions_destroy(&actions)
            posix_spawnattr_destroy(&attributes)
            for text in arguments + environment { free(text) }
            withExtendedLifetime(readEnd) {}
        }
        posix_spawn_file_actions_adddup2(&actions, readEnd.rawValue, STDIN_FILENO)
        posix_spawn_file_actions_addclose(&actions, writeEnd.rawValue)
        for output in [STDOUT_FILENO, STDERR_FILENO] {
            posix_spawn_file_actions_addopen(&actions, output, "/dev/null", O_WRONLY, 0)
        }
        posix_spawnattr_setflags(&attributes, Int16(POSIX_SPAWN_SETPGROUP))
        var process: pid_t = 0
        let code = posix_spawn(&process, shell, &actions, &attributes, arguments + [nil], environment + [nil])
        guard code == 0 else { throw CommandFailure("cannot run \(shell): \(String(cString: strerror(code)))") }
        while waitpid(process, nil, 0) < 0, errno == EINTR {}
        _ = try InheritedFile.inheritedCopy(of: writeEnd)
    }
}
