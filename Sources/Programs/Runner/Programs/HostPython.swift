internal import CommandLine
internal import Processes

/// The host's Python interpreter, and the paths that a sandbox must mount to run it.
struct HostPython: Sendable {
    private static let probeScript = """
        import importlib.util, sys
        print(importlib.util.find_spec("awslambdaric") is not None, sys.executable, sys.prefix, sys.base_prefix, sep="\\n")
        """

    let executable: String
    let mountPaths: [String]
    /// The directory of the interpreter's own shared libraries, which must take precedence over the system's.
    let libraryDirectory: String

    /// Runs the interpreter to get its paths, since `name` may be a version manager's shim.
    static func find(_ name: String) async -> Result<HostPython, FunctionFailure> {
        let environment = ["PATH", "HOME"].compactMap { name in EnvironmentVariables.text(name).map { "\(name)=\($0)" }
        }
        let process = WatchedProcess(
            command: ["/usr/bin/env", "--", name, "-I", "-c", probeScript], environment: environment)
        guard let result = try? await process.run(ProcessTimer(.seconds(30))), result.exitStatus == .exited(0),
            result.lines.count >= 4
        else {
            return .failure(
                .unavailable("The runner cannot run '\(name)' as Python; name an interpreter with --python."))
        }
        let lines = Array(result.lines.suffix(4))
        guard lines[0] == "True" else {
            return .failure(
                .unavailable(
                    "The runner's Python '\(name)' has no awslambdaric; install it and boto3, or name another with --python."
                ))
        }
        // Expose only Python's parts of each prefix: a virtual environment may be a project directory, and a prefix may
        // be a user's ~/.local.
        let paths = lines[2...].flatMap { prefix in ["bin", "lib", "lib64", "pyvenv.cfg"].map { "\(prefix)/\($0)" } }
        // Python detects a virtual environment by the executable's path, so keep that path. Otherwise resolve it, since
        // it may be a link in a directory that is not mounted.
        let executable = lines[2] == lines[3] ? SandboxFileSystem.realPath(lines[1]) ?? lines[1] : lines[1]
        return .success(HostPython(executable: executable, mountPaths: paths, libraryDirectory: lines[3] + "/lib"))
    }
}
