package import ArgumentParser
internal import CommandLine
internal import Glibc
internal import Processes

/// A command that opens a node's keys or writes to its directory, instead of only calling its socket.
package protocol NodeFilesCommand: ParsableCommand {
    /// The directory whose files this run uses; nil if it uses none.
    var nodeDirectory: DataDirectory? { get throws }
    /// A file that the command creates where the operator says.
    var outputFile: String? { get }
}

extension NodeFilesCommand {
    package var outputFile: String? { nil }

    /// If root runs the command on the package's directory, starts it again as the service's user, and does not return.
    ///
    /// What the command writes then belongs to the service, and a link that the service has planted leads no write
    /// elsewhere. The command can still read what root can, such as a snapshot or a key in /root.
    package func switchToServiceUser() throws {
        // The command itself reports a directory that cannot be resolved.
        guard geteuid() == 0, let directory = try? nodeDirectory, directory.isPackaged,
            let user = try ServiceUser(owning: directory)
        else { return }
        let isOutputOutOfReach = outputFile.map(user.isDeniedCreating) ?? false
        try user.execute(keeping: isOutputOutOfReach ? [.readAnyFile, .writeAnyFile] : [.readAnyFile])
    }
}

/// The user who runs the package's node.
private struct ServiceUser {
    /// The values are the bit numbers of capabilities(7).
    enum Privilege: UInt64 {
        case writeAnyFile = 1
        case readAnyFile = 2

        var setprivName: String { self == .writeAnyFile ? "dac_override" : "dac_read_search" }

        /// False in containers that drop the capability.
        var isAvailable: Bool {
            let lines = ((try? TextFile.read("/proc/self/status")) ?? "").split(separator: "\n")
            let mask = lines.first { $0.hasPrefix("CapEff") }?.suffix(16)
            return (mask.flatMap { UInt64($0, radix: 16) } ?? 0) >> rawValue & 1 == 1
        }
    }

    private let user: uid_t
    private let group: gid_t
    private let groups: Set<gid_t>

    /// Creates the directory if it is missing, as the unit would. Returns nil if it belongs to root.
    init?(owning directory: DataDirectory) throws(CommandFailure) {
        var status = stat()
        let exists = lstat(directory.keyringFile, &status) == 0 || stat(directory.path, &status) == 0
        guard let entry = (exists ? getpwuid(status.st_uid) : getpwnam(PackagedNode.serviceName))?.pointee,
            entry.pw_uid != 0
        else { return nil }
        user = entry.pw_uid
        group = entry.pw_gid
        var memberships = [gid_t](repeating: group, count: 256)
        var count = CInt(memberships.count)
        getgrouplist(entry.pw_name, group, &memberships, &count)
        // The unit of a node with a TPM seal adds the group of that device.
        groups = Set(memberships + [getgrnam("tss")?.pointee.gr_gid ?? group])
        guard exists || (mkdir(directory.path, 0o700) == 0 && lchown(directory.path, user, group) == 0) else {
            throw CommandFailure("cannot create '\(directory.path)': \(String(cString: strerror(errno)))")
        }
    }

    /// Whether the file's directory is somebody else's, so that the user can neither create nor plant anything there.
    func isDeniedCreating(_ file: String) -> Bool {
        var status = stat()
        guard file != "-", stat(file.lastIndex(of: "/").map { String(file[...$0]) } ?? ".", &status) == 0 else {
            return false
        }
        let writeBits = S_IWOTH | (groups.contains(status.st_gid) ? S_IWGRP : 0)
        return status.st_uid != user && status.st_mode & writeBits == 0
    }

    /// Replaces this process with the same command line. Capabilities belong to threads, so only a new program can
    /// change them for the whole process.
    func execute(keeping privileges: [Privilege]) throws -> Never {
        let names = privileges.filter(\.isAvailable).map { "+\($0.setprivName)" }.joined(separator: ",")
        // Without the secure bit, access(2) would ignore the capabilities.
        let capabilities =
            names.isEmpty ? [] : ["--inh-caps=\(names)", "--ambient-caps=\(names)", "--securebits=+no_setuid_fixup"]
        let identity = [
            "--reuid=\(user)", "--regid=\(group)", "--groups=" + groups.map(String.init).joined(separator: ","),
        ]
        let command = [try ChildProcess.executablePath()] + Swift.CommandLine.arguments.dropFirst()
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
