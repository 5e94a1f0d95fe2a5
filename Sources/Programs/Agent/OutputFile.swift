internal import AgentConfig
package import Crypto
internal import Files
internal import Glibc
internal import HTTPClient

/// A file that the agent writes atomically: it is always complete, and has its owner and mode before it appears under
/// its name.
struct OutputFile: Hashable, Sendable {
    /// A file's mode and ownership.
    struct Permissions: Equatable, Sendable {
        let mode: mode_t
        let user: uid_t
        let group: gid_t

        init(_ status: stat) {
            mode = status.st_mode & 0o7777
            user = status.st_uid
            group = status.st_gid
        }
    }

    let path: String
    let mode: mode_t
    /// Nil means the user who runs the agent.
    let owner: FileOwner?

    /// Resolves the path. Symbolic links are followed, not replaced.
    ///
    /// - Throws: ``ClientFailure`` unless the path resolves to a regular file that can be replaced, or to an unused
    ///   name.
    func locate() throws(ClientFailure) -> FileLocation {
        let location = try FileLocation(path)
        if let link = location.untrustedLink {
            throw ClientFailure(
                "the symbolic link '\(link.path)' belongs to another user (\(link.owner)), who could redirect '\(path)' to any file; "
                    + "give the real path, or make the agent's user the owner of the link (chown -h)")
        }
        guard let status = location.status else { return location }
        if let type = Self.nonRegularFileType(status) {
            throw ClientFailure("'\(path)' is \(type); give the path of a regular file")
        }
        guard !location.isMountPoint else { throw mountPointFailure }
        return location
    }

    /// Whether these are the permissions that ``write(_:at:)`` would set.
    func matches(_ permissions: Permissions) -> Bool {
        permissions.mode == mode && permissions.user == owner?.user ?? geteuid()
            && owner?.group ?? permissions.group == permissions.group
    }

    /// Replaces the file atomically, using `DurableFile`.
    @discardableResult
    func write(_ content: SecretBytes, at location: FileLocation) throws(ClientFailure) -> Permissions {
        do {
            return try location.withPath(of: location.name) { resolvedPath in
                let file = try DurableFile(path: resolvedPath)
                try file.write(content.bytes)
                // Use the descriptor: the directory may belong to another user, who could replace the temporary file
                // with a link. Set the mode first: a process that may change a file's owner is not necessarily allowed
                // to chmod it afterwards.
                guard fchmod(file.descriptor, mode) == 0 else { throw failure("set the mode of") }
                if let owner, fchown(file.descriptor, owner.user, owner.group ?? gid_t.max) != 0 {
                    throw failure("change the owner of")
                }
                var status = stat()
                guard fstat(file.descriptor, &status) == 0 else { throw failure("inspect") }
                try file.publish()
                return Permissions(status)
            }
        } catch let error as FileFailure {
            if error.operation == .rename, error.errno == EBUSY { throw mountPointFailure }
            throw ClientFailure(FileFailure(operation: error.operation, path: path, errno: error.errno).description)
        } catch { throw error as? ClientFailure ?? ClientFailure("\(error)") }
    }

    /// The error for a file that is a mount point. Writing it in place instead would expose partial values to readers.
    private var mountPointFailure: ClientFailure {
        ClientFailure("'\(path)' is a mount point, which cannot be replaced; mount its directory instead of the file")
    }

    private func failure(_ attempt: String) -> ClientFailure {
        ClientFailure("cannot \(attempt) '\(path)': \(String(cString: strerror(errno)))")
    }

    private static func nonRegularFileType(_ status: stat) -> String? {
        switch status.st_mode & S_IFMT {
        case S_IFREG: nil
        case S_IFDIR: "a directory"
        case S_IFIFO: "a named pipe"
        case S_IFSOCK: "a socket"
        default: "a device"
        }
    }
}

/// An output file of a command, which only the user can read.
package struct PrivateOutputFile {
    private let file: OutputFile

    /// Throws if the path cannot be replaced.
    package init(path: String) throws {
        file = OutputFile(path: path, mode: 0o600, owner: nil)
        _ = try file.locate()
    }

    package func write(_ content: SecretBytes) throws { try file.write(content, at: try file.locate()) }
}

extension FileLocation {
    /// Whether there is a regular file with exactly this content.
    func hasContent(_ content: SecretBytes) -> Bool {
        let descriptor = withPath(of: name) { open($0, O_RDONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK) }
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var status = stat()
        guard fstat(descriptor, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size == content.count
        else { return false }
        guard let fileContent = try? SecretBytes.readAll(from: descriptor, byteCountMax: content.count),
            fileContent.count == content.count
        else { return false }
        return isEqualInConstantTime(fileContent.bytes, content.bytes)
    }
}
