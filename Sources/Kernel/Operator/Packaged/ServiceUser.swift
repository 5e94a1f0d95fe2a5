internal import CommandLine
internal import FoundationEssentials
internal import Glibc
internal import Processes

/// The user who runs the package's node, for a process of root's that has to act as that user.
struct ServiceUser {
    /// The values are the bit numbers of capabilities(7).
    enum Privilege: UInt64 {
        case writeAnyFile = 1
        case readAnyFile = 2

        fileprivate var setprivName: String { self == .writeAnyFile ? "dac_override" : "dac_read_search" }

        /// False in containers that drop the capability.
        fileprivate var isAvailable: Bool {
            let lines = ((try? TextFile.read("/proc/self/status")) ?? "").split(separator: "\n")
            let mask = lines.first { $0.hasPrefix("CapEff") }?.suffix(16)
            return (mask.flatMap { UInt64($0, radix: 16) } ?? 0) >> rawValue & 1 == 1
        }
    }

    private static let groupCountMax = 256

    private let user: uid_t
    private let group: gid_t
    private let groups: [gid_t]

    /// Takes the directory's owner, which the service cannot change. Creates a missing directory, as the unit would.
    /// Returns nil if only root can write to the directory.
    init?(owning directory: DataDirectory) throws(CommandFailure) {
        var status = stat()
        let exists = stat(directory.path, &status) == 0
        if exists, status.st_uid == 0, status.st_mode & (S_IWGRP | S_IWOTH) == 0 { return nil }
        let hasOwner = exists && status.st_uid != 0
        guard let entry = (hasOwner ? getpwuid(status.st_uid) : getpwnam(PackagedNode.serviceName))?.pointee else {
            guard hasOwner else { return nil }
            throw CommandFailure(
                "'\(directory.path)' belongs to uid \(status.st_uid), which no user has; run: "
                    + "sudo chown -R \(PackagedNode.serviceName) \(directory.path.asShellWord)")
        }
        user = entry.pw_uid
        group = entry.pw_gid
        var memberships = [gid_t](repeating: group, count: Self.groupCountMax)
        var count = CInt(memberships.count)
        getgrouplist(entry.pw_name, group, &memberships, &count)
        // The unit of a node with a TPM seal adds the group of that device.
        groups = Array(Set(memberships + [getgrnam("tss")?.pointee.gr_gid ?? group]))
        guard exists || (mkdir(directory.path, 0o700) == 0 && lchown(directory.path, user, group) == 0) else {
            throw CommandFailure("cannot create '\(directory.path)': \(String(cString: strerror(errno)))")
        }
    }

    /// Whether the user can neither create the file nor plant a link on the way to it.
    func controlsNoDirectory(above file: String) throws(CommandFailure) -> Bool {
        let given = file.hasPrefix("/") ? file : "\(FileManager.default.currentDirectoryPath)/\(file)"
        let directories = Self.directories(above: given) + Self.directories(above: Self.resolved(given))
        guard setgroups(groups.count, groups) == 0, setegid(group) == 0, seteuid(user) == 0 else { return false }
        // The kernel answers for the user, so ACLs count. An owner could make a directory writable.
        let controlsAny = directories.contains { path in
            var status = stat()
            return faccessat(AT_FDCWD, path, W_OK, AT_EACCESS) == 0 || stat(path, &status) == 0 && status.st_uid == user
        }
        guard seteuid(0) == 0 else { throw CommandFailure("cannot become root again; run the command once more") }
        return !controlsAny
    }

    private static func directories(above path: String) -> [String] {
        path.indices.filter { path[$0] == "/" }.map { String(path[...$0]) }
    }

    /// Resolves the links in a path whose last component may not exist.
    private static func resolved(_ path: String) -> String {
        func resolve(_ path: String) -> String? {
            guard let resolved = realpath(path, nil) else { return nil }
            defer { free(resolved) }
            return String(cString: resolved)
        }
        return resolve(path) ?? directories(above: path).last.flatMap(resolve).map { $0 + "/" } ?? path
    }

    /// Replaces this process with the same command line. Capabilities belong to threads, so only a new program can
    /// change them for the whole process.
    func execute(keeping privileges: [Privilege]) throws -> Never {
        let names = privileges.filter(\.isAvailable).map { "+\($0.setprivName)" }.joined(separator: ",")
        // Without the secure bit, access(2) would ignore the capabilities.
        let capabilities =
            names.isEmpty ? [] : ["--inh-caps=\(names)", "--ambient-caps=\(names)", "--securebits=+no_setuid_fixup"]
        let groupList = groups.map(String.init).joined(separator: ",")
        let identity = ["--reuid=\(user)", "--regid=\(group)", "--groups=\(groupList)"]
        // A command without privileges sees the files as the service does.
        let environment = privileges.isEmpty ? ["/usr/bin/env", "--unset=SUDO_UID"] : []
        let command = environment + [try ChildProcess.executablePath()] + Swift.CommandLine.arguments.dropFirst()
        // The threads of the concurrency runtime block signals, and a program inherits that.
        var noSignals = sigset_t()
        sigemptyset(&noSignals)
        pthread_sigmask(SIG_SETMASK, &noSignals, nil)
        for program in ["/usr/bin/setpriv", "/bin/setpriv"] {
            execv(program, ([program] + identity + capabilities + ["--"] + command).map { strdup($0) } + [nil])
        }
        throw CommandFailure("cannot run setpriv to act as the service's user; install util-linux")
    }
}
