internal import CommandLine
internal import Glibc
internal import HTTPClient

/// A resolved path: a directory that is held open, and a name in it that is not a symbolic link.
///
/// The path is resolved one component at a time, so that the owner of each link can be checked and a link that changes
/// later has no effect. Confined to one thread.
struct FileLocation {
    /// Identifies a file regardless of its name.
    struct Inode: Hashable {
        let device: dev_t
        let number: ino_t

        init(_ status: stat) {
            device = status.st_dev
            number = status.st_ino
        }
    }

    /// Linux's own limit (path_resolution(7)).
    private static let linkCountMax = 40

    /// The path as the operator wrote it.
    let path: String
    let name: String
    /// A symbolic link in the path whose owner could use it to redirect the agent's write to a location that the owner
    /// cannot write to.
    let untrustedLink: (path: String, owner: uid_t)?
    private let directory: PathDescriptor
    private let file: PathDescriptor?

    /// Resolves `path`. A dangling link resolves to the location of its missing target.
    ///
    /// - Throws: ``ClientFailure``, which is retryable if a directory in the path is missing or inaccessible.
    init(_ path: String) throws(ClientFailure) {
        var remainingComponents = Self.components(in: path)
        var directory = try PathDescriptor.start(of: path)
        var foreignLinks: [(link: PathDescriptor, isLast: Bool)] = []
        var linkCount = 0
        var name = ""
        var file: PathDescriptor?
        while !remainingComponents.isEmpty {
            name = remainingComponents.removeFirst()
            guard var entry = try directory.entry(name) else {
                if remainingComponents.isEmpty { break }
                throw ClientFailure(
                    "there is no directory '\(directory.path(of: name))' for '\(path)'; create it", isRetryable: true)
            }
            if entry.status.st_mode & S_IFMT == S_IFLNK {
                linkCount += 1
                guard linkCount <= Self.linkCountMax else {
                    throw ClientFailure("the symbolic links of '\(path)' form a loop; remove one")
                }
                if !Self.isTrusted(entry.status.st_uid) { foreignLinks.append((entry, remainingComponents.isEmpty)) }
                guard entry.isInProc else {
                    let target = try entry.target()
                    remainingComponents = Self.components(in: target) + remainingComponents
                    if target.utf8.first == UInt8(ascii: "/") { directory = try PathDescriptor.start(of: target) }
                    continue
                }
                // Only the kernel can follow links in /proc: the target of /proc/1/root reads "/", and that of
                // /dev/stdout may read "pipe:[7]".
                guard !remainingComponents.isEmpty, let followed = try directory.entry(name, followsLink: true) else {
                    throw ClientFailure("'\(path)' leads to an open file of a process; give the path of a regular file")
                }
                entry = followed
            }
            if remainingComponents.isEmpty { file = entry } else { directory = entry }
        }
        let owners = foreignLinks.isEmpty ? [] : directory.ownersUpToRoot
        self.path = path
        self.name = name
        self.file = file
        self.directory = directory
        // A user's link to a directory inside a tree that the same user owns, like a deployment's `current`, gives that
        // user no new access.
        self.untrustedLink = foreignLinks.first { $0.isLast || !owners.contains($0.link.status.st_uid) }.map {
            ($0.link.path, $0.link.status.st_uid)
        }
    }

    /// The file's status when the path was resolved; nil if the file did not exist.
    var status: stat? { file?.status }
    var directoryInode: Inode { Inode(directory.status) }

    /// Whether the file itself is a mount point, as with `docker run -v FILE:FILE` or Kubernetes' `subPath`. False if
    /// /proc is unavailable.
    var isMountPoint: Bool {
        guard let fileMount = file?.mountID, let parentMount = directory.mountID else { return false }
        return fileMount != parentMount
    }

    /// Calls `body` with a path to `name` in the held directory. If /proc is mounted, the path goes through the
    /// descriptor and cannot be redirected.
    func withPath<Value>(of name: String, _ body: (String) throws -> Value) rethrows -> Value {
        defer { withExtendedLifetime(directory) {} }
        let descriptorPath = "/proc/self/fd/\(directory.descriptor)"
        return try body(access(descriptorPath, F_OK) == 0 ? "\(descriptorPath)/\(name)" : directory.path(of: name))
    }

    /// Splits a path into one or more components. A trailing slash requires a directory, so it becomes a final ".".
    private static func components(in path: String) -> [String] {
        let names = path.utf8.split(separator: UInt8(ascii: "/")).map { String(decoding: $0, as: UTF8.self) }
        return names.isEmpty || path.utf8.last == UInt8(ascii: "/") ? names + ["."] : names
    }

    /// Trusts root and the current user. In a user namespace the host's root may have another ID, namely that of the
    /// owner of `/`.
    private static func isTrusted(_ user: uid_t) -> Bool {
        var root = stat()
        return user == 0 || user == geteuid() || (stat("/", &root) == 0 && user == root.st_uid)
    }
}

/// An `O_PATH` descriptor for a file of any type. The file is not really opened, so a pipe does not block and a device
/// is unaffected.
private final class PathDescriptor {
    /// `O_PATH`, which Swift does not import.
    private static let pathOnly: CInt = 0o10000000

    let descriptor: CInt
    /// The path with the links in all parent components resolved.
    let path: String
    let status: stat

    /// Returns nil if the file does not exist.
    private init?(_ name: String, in directory: CInt, path: String, flags: CInt) throws(ClientFailure) {
        var status = stat()
        let descriptor = openat(directory, name, Self.pathOnly | O_CLOEXEC | flags)
        guard descriptor >= 0, fstat(descriptor, &status) == 0 else {
            let code = errno
            if descriptor >= 0 { close(descriptor) }
            if code == ENOENT { return nil }
            throw ClientFailure(
                "cannot reach '\(path)': \(String(cString: strerror(code)))",
                isRetryable: code != ENOTDIR && code != ENAMETOOLONG)
        }
        self.descriptor = descriptor
        self.path = path
        self.status = status
    }

    deinit { close(descriptor) }

    /// Opens the directory in which resolution of `path` starts: the root or the working directory.
    static func start(of path: String) throws(ClientFailure) -> PathDescriptor {
        let name = path.utf8.first == UInt8(ascii: "/") ? "/" : "."
        guard let entry = try PathDescriptor(name, in: AT_FDCWD, path: name, flags: 0) else {
            throw ClientFailure("the working directory is gone")
        }
        return entry
    }

    func entry(_ name: String, followsLink: Bool = false) throws(ClientFailure) -> PathDescriptor? {
        try PathDescriptor(name, in: descriptor, path: path(of: name), flags: followsLink ? 0 : O_NOFOLLOW)
    }

    /// The owners of this directory and of its accessible ancestors.
    var ownersUpToRoot: [uid_t] {
        sequence(first: self) { child in
            (try? child.entry("..")).flatMap {
                FileLocation.Inode($0.status) == FileLocation.Inode(child.status) ? nil : $0
            }
        }.map(\.status.st_uid)
    }

    func path(of name: String) -> String { path == "/" ? "/\(name)" : "\(path)/\(name)" }

    /// Reads the target of this symbolic link.
    func target() throws(ClientFailure) -> String {
        var text = [CChar](repeating: 0, count: Int(PATH_MAX))
        let count = readlinkat(descriptor, "", &text, Int(PATH_MAX))
        guard count > 0, let target = String(validating: text[..<count].map { UInt8(bitPattern: $0) }, as: UTF8.self)
        else {
            throw ClientFailure("the symbolic link '\(path)' holds no path in UTF-8")
        }
        return target
    }

    var isInProc: Bool {
        var proc = stat()
        return lstat("/proc/self", &proc) == 0 && proc.st_dev == status.st_dev
    }

    /// Identifies the mount that the file is on. The device number cannot, since a bind mount shares it with its
    /// source.
    var mountID: Substring? {
        // /proc may not be mounted.
        (try? TextFile.read("/proc/self/fdinfo/\(descriptor)"))?.split(separator: "\n").first {
            $0.hasPrefix("mnt_id:")
        }
    }
}
