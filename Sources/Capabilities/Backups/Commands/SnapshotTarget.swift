internal import CommandLine
internal import Glibc
internal import Keyring
internal import S3

/// The destination of a saved snapshot.
enum SnapshotTarget: Equatable {
    /// A file at this path. It appears, replacing any older file, only once it is complete.
    case file(String)
    /// A descriptor to stream to: a pipe, a device or standard output.
    case stream(CInt)

    /// - Parameter name: The operator's argument; `-` means standard output.
    /// - Throws: ``CommandFailure`` if a snapshot cannot be written there.
    init(_ name: String) throws(CommandFailure) {
        guard !S3Address.hasScheme(by: name) else {
            throw CommandFailure(
                "only scheduled snapshots go to S3; set snapshot-url on the nodes, or save to a file and upload that")
        }
        var status = stat()
        var stdoutStatus = stat()
        let exists = stat(name, &status) == 0
        // `/dev/stdout` may be a file that the shell opened. In that case write to the open file instead of replacing
        // it.
        let isStandardOutput =
            exists && fstat(STDOUT_FILENO, &stdoutStatus) == 0 && status.st_dev == stdoutStatus.st_dev
            && status.st_ino == stdoutStatus.st_ino
        if name == "-" || isStandardOutput {
            guard isatty(STDOUT_FILENO) == 0 else {
                throw CommandFailure(
                    "a snapshot is binary and is not written to a terminal; name a file, or redirect it with > or |")
            }
            // A snapshot is encrypted, so a file system without modes must not prevent a backup.
            try? FileHandles.makeOutputPrivate()
            self = .stream(STDOUT_FILENO)
            return
        }
        guard exists else {
            guard lstat(name, &status) != 0 else {
                throw CommandFailure("'\(name)' is a link to nothing; is the disk that it leads to mounted?")
            }
            self = .file(name)
            return
        }
        switch status.st_mode & S_IFMT {
        case S_IFREG where Self.holdsKeys(name):
            throw CommandFailure(
                "'\(name)' looks like a seal key or another file that a node cannot do without; name another file")
        case S_IFREG: self = .file(Self.resolve(name) ?? name)
        case S_IFDIR: throw CommandFailure("'\(name)' is a directory; name a file in it")
        default:
            let descriptor = open(name, O_WRONLY | O_CLOEXEC)
            guard descriptor >= 0 else {
                throw CommandFailure("cannot open '\(name)': \(String(cString: strerror(errno)))")
            }
            self = .stream(descriptor)
        }
    }

    /// Detects a seal key, keyring or identity file, since overwriting one by mistake could lose every secret.
    private static func holdsKeys(_ path: String) -> Bool {
        if (try? SealKey(keyFile: path)) != nil { return true }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var header = [UInt8](repeating: 0, count: 32)
        guard read(descriptor, &header, header.count) > 0 else { return false }
        // An identity file starts with the four-byte length of its format name.
        return header.starts(with: "conclave-keyring".utf8)
            || header.dropFirst(4).starts(with: "conclave-identity".utf8)
    }

    /// Resolves all symbolic links. Returns nil and sets `errno` if the path does not exist.
    static func resolve(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}
