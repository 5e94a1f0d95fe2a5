internal import CommandLine
internal import Glibc

extension DirectoryStore {
    /// `O_TMPFILE`, which Swift does not import.
    private static let anonymousFileFlags = 0o20000000 | O_DIRECTORY

    func checkReachable() async throws {
        try await SharedDirectory.runWithTimeout {
            // The trailing dot makes the check fail if the path is not a directory.
            guard access("\(address)/.", R_OK | W_OK | X_OK) != 0 else { return }
            throw failure("use the snapshot-directory", address, code: errno)
        }
    }

    func contains(_ name: String) async throws -> Bool {
        try await checkReachable()
        return try await SharedDirectory.runWithTimeout {
            let path = address(of: name)
            let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK)
            guard descriptor >= 0 else {
                guard errno != ENOENT else { return false }
                throw failure("read", path, code: errno)
            }
            defer { close(descriptor) }
            var byte: UInt8 = 0
            guard read(descriptor, &byte, 1) >= 0 else { throw failure("read", path, code: errno) }
            return true
        }
    }

    func checkWritable(_ name: String) async throws {
        try await SharedDirectory.runWithTimeout {
            // Only the leader creates the folder, since a follower with another uid would lock it out.
            let changes = address(of: Self.changesFolder)
            let folder = access(changes, F_OK) != 0 && errno == ENOENT ? address : changes
            let path = "\(folder)/\(name)"
            var descriptor = open(folder, O_WRONLY | O_CLOEXEC | Self.anonymousFileFlags, 0o600)
            let isNamed = descriptor < 0
            if isNamed {
                // Network file systems have no anonymous files. A crash may have left this one behind.
                unlink(path)
                descriptor = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0o600)
            }
            guard descriptor >= 0 else { throw failure("write to", folder, code: errno) }
            defer { if isNamed { unlink(path) } }
            var code = write(descriptor, "\n", 1) == 1 ? 0 : errno
            // NFS reports a refused write only when the file is closed.
            if close(descriptor) != 0, code == 0 { code = errno }
            guard code == 0 else { throw failure("write to", folder, code: code) }
        }
    }

    /// Describes a failed probe. Blocks, like any access to the directory.
    ///
    /// - Parameter action: Completes the message "cannot ...".
    private func failure(_ action: String, _ path: String, code: CInt) -> any Error {
        let problem = "cannot \(action) '\(path)': \(String(cString: strerror(code)))"
        var status = stat()
        if code == EACCES, stat(path, &status) == 0, status.st_uid != geteuid(), status.st_uid != 0 {
            return OwnerMismatch(problem: problem, owner: status.st_uid, directory: address)
        }
        let advice =
            switch code {
            case ENOENT: "create the directory, or mount its file system"
            case EACCES, EROFS: "let the user who runs this node write there (uid \(geteuid()))"
            case ENOSPC, EDQUOT: "free some space there"
            case ENOTDIR, ELOOP, ENAMETOOLONG: "name another in the configuration of every node"
            default: "check the server of its file system, and mount it again"
            }
        return CommandFailure("\(problem); \(advice)")
    }
}

/// A backup that belongs to another user than the node's. A share compares uids, which machines assign independently.
struct OwnerMismatch: Error, CustomStringConvertible {
    let problem: String
    let owner: uid_t
    let directory: String

    var description: String { "\(problem); it belongs to uid \(owner), and this node runs as uid \(geteuid())" }

    /// Asks for a new uid, since the owner's is usually taken on this machine.
    var advice: String {
        let user = (EnvironmentVariables.text("USER") ?? "USER").shellQuoted
        return "Run all nodes as one uid. Choose a UID that is free on every machine. Stop one node at a time, run "
            + "'usermod --uid UID \(user)', chown -R its data directory, and "
            + "start it. Then run 'chown -R UID \(directory.shellQuoted)', on the share's server if it refuses root. "
            + "A container or an SMB mount sets the uid in its own options instead."
    }
}
