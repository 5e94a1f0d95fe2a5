internal import AWSClient
internal import CommandLine
internal import Glibc
internal import Keyring

/// Where a snapshot goes.
enum SnapshotTarget: Equatable {
    /// A file of this path, which appears when it is whole, in place of an older one.
    case file(String)
    /// Whatever takes the bytes as they come: a pipe, a device, standard output.
    case stream(CInt)

    /// - Parameter name: As the operator gave it; `-` is standard output.
    /// - Throws: ``CommandFailure`` for what can hold no snapshot.
    init(_ name: String) throws(CommandFailure) {
        guard !S3Address.isMeant(by: name) else {
            throw CommandFailure(description: "only scheduled snapshots go to S3; set snapshot-url on the nodes, or save to a file and upload that")
        }
        var (status, output) = (stat(), stat())
        let isThere = stat(name, &status) == 0
        // `/dev/stdout` may be a file that the shell opened: it holds the snapshot then, and no other takes its place.
        let isOutput = isThere && fstat(STDOUT_FILENO, &output) == 0 && status.st_dev == output.st_dev && status.st_ino == output.st_ino
        if name == "-" || isOutput {
            guard isatty(STDOUT_FILENO) == 0 else {
                throw CommandFailure(description: "a snapshot is binary and is not written to a terminal; name a file, or redirect it with > or |")
            }
            self = .stream(STDOUT_FILENO)
            return
        }
        guard isThere else {
            guard lstat(name, &status) != 0 else {
                throw CommandFailure(description: "'\(name)' is a link to nothing; is the disk that it leads to mounted?")
            }
            self = .file(name)
            return
        }
        switch status.st_mode & S_IFMT {
        case S_IFREG where Self.holdsKeys(name):
            throw CommandFailure(description: "'\(name)' looks like a seal key or another file that a node cannot do without; name another file")
        case S_IFREG: self = .file(Self.resolve(name) ?? name)
        case S_IFDIR: throw CommandFailure(description: "'\(name)' is a directory; name a file in it")
        default:
            let descriptor = open(name, O_WRONLY | O_CLOEXEC)
            guard descriptor >= 0 else { throw CommandFailure(description: "cannot open '\(name)': \(String(cString: strerror(errno)))") }
            self = .stream(descriptor)
        }
    }

    /// One slip of the hand must not cost every secret.
    private static func holdsKeys(_ path: String) -> Bool {
        if (try? SealKey(keyFile: path)) != nil { return true }
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return false }
        defer { close(descriptor) }
        var start = [UInt8](repeating: 0, count: 32)
        guard read(descriptor, &start, start.count) > 0 else { return false }
        // An identity begins with the length of its name, in four bytes.
        return start.starts(with: "conclave-keyring".utf8) || start.dropFirst(4).starts(with: "conclave-identity".utf8)
    }

    /// The path behind all symbolic links; nil, with `errno`, if there is nothing.
    static func resolve(_ path: String) -> String? {
        guard let resolved = realpath(path, nil) else { return nil }
        defer { free(resolved) }
        return String(cString: resolved)
    }
}
