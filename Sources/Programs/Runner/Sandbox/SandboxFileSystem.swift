internal import CommandLine
internal import Crypto
internal import Glibc
internal import Processes

/// Builds the bubblewrap arguments for a sandbox's file system. Only paths added here exist in the sandbox.
struct SandboxFileSystem: Sendable {
    /// Programs, libraries, and the files needed to locate them and to resolve hosts. Omits the rest of /usr, since
    /// /usr/local has its own etc and var.
    private static let systemPaths = [
        "/bin", "/sbin", "/lib", "/lib64", "/usr/bin", "/usr/sbin", "/usr/lib", "/usr/lib64", "/usr/libexec",
        "/usr/share", "/usr/local/bin",
        "/usr/local/lib", "/usr/local/lib64", "/etc/alternatives", "/etc/ld.so.cache", "/etc/resolv.conf",
        "/etc/services", "/etc/protocols",
    ]

    private(set) var arguments: [String] = []
    /// Files that bubblewrap inherits, starting at descriptor 3.
    private(set) var files: [OwnedDescriptor] = []
    private var folders: Set<String> = ["/tmp"]

    init() { mountIfPresent(Self.systemPaths) }

    /// Mounts each existing path read-only at the same path in the sandbox.
    mutating func mountIfPresent(_ paths: [String]) {
        for path in paths where access(path, F_OK) == 0 && !folders.contains(path) { mount(path, at: path) }
    }

    mutating func mount(_ path: String, at destination: String, isWritable: Bool = false) {
        add([isWritable ? "--bind" : "--ro-bind", path], at: destination)
        folders.insert(destination)
    }

    /// Adds a copy of the file, which the sandbox can read regardless of who owns the original.
    mutating func addFile(_ file: OwnedDescriptor, at destination: String) {
        add(["--perms", "0444", "--file", passDescriptor(file)], at: destination)
    }

    mutating func addFile(_ text: String, at destination: String) throws(CommandFailure) {
        addFile(try .inMemory([SecretBytes(utf8: text)]), at: destination)
    }

    mutating func addFile(copyOf path: String, at destination: String) throws(CommandFailure) {
        addFile(try OwnedDescriptor(open(path, O_RDONLY | O_CLOEXEC), "open '\(path)'"), at: destination)
    }

    mutating func addSymlink(_ path: String, to target: String) { add(["--symlink", target], at: path) }

    /// - Returns: The descriptor number under which bubblewrap inherits the file.
    mutating func passDescriptor(_ file: OwnedDescriptor) -> String {
        files.append(file)
        return "\(Int(STDERR_FILENO) + files.count)"
    }

    /// Creates parent directories explicitly, since those that bubblewrap creates implicitly may be accessible only to
    /// their owner.
    private mutating func add(_ options: [String], at destination: String) {
        var folder = ""
        for name in destination.split(separator: "/").dropLast() {
            folder += "/" + name
            if folders.insert(folder).inserted { arguments += ["--dir", folder] }
        }
        arguments += options + [destination]
    }

    /// - Parameter additionalMounts: Paths mounted in addition to the system paths.
    /// - Throws: ``CommandFailure`` if one of `paths` would be visible to functions.
    static func checkHidden(_ paths: [String], besides additionalMounts: [String]) throws(CommandFailure) {
        let mounted = (systemPaths + additionalMounts).compactMap(realPath)
        for path in paths.compactMap(realPath) {
            guard let folder = mounted.first(where: { (path + "/").hasPrefix($0 + "/") }) else { continue }
            throw CommandFailure("'\(path)' is inside '\(folder)', which functions can see; move it elsewhere")
        }
    }

    static func realPath(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}
