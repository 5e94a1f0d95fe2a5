internal import CommandLine
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import State

/// Stores snapshots in a directory that the nodes share.
struct DirectoryStore: SnapshotStore {
    let address: String
    /// The node's data directory, and the space that shipped changes must leave free if they share its file system.
    var reserve: (directory: String, byteCount: Int)?
    let missingSnapshotHint = "is its directory the same on every node, and mounted?"
    let probeInterval = Swift.Duration.seconds(4)
    let writeProbeInterval = Swift.Duration.seconds(15)

    func list(_ prefix: String) async throws -> [(name: String, byteCount: Int)] {
        try await SharedDirectory.runWithTimeout {
            guard let names = try? FileManager.default.contentsOfDirectory(atPath: address) else {
                throw CommandFailure(
                    "cannot read the snapshot-directory '\(address)'; create the directory, or mount its file system")
            }
            return try names.filter { $0.hasPrefix(prefix) }.compactMap { name in
                var status = stat()
                guard stat(address(of: name), &status) != 0 else { return (name, status.st_size) }
                // The leader may have deleted it just now. After any other error it must not count as absent.
                guard errno != ENOENT else { return nil }
                throw CommandFailure("cannot read '\(address(of: name))': \(String(cString: strerror(errno)))")
            }
        }
    }

    func save(_ name: String, write: @escaping @Sendable (String) throws -> SnapshotSummary) async throws
        -> SnapshotSummary
    {
        try await SharedDirectory.runSerially { try write(address(of: name)) }
    }

    func fetch(_ name: String) -> LocalSnapshot { LocalSnapshot(address: address(of: name), path: address(of: name)) }

    func delete(_ name: String) async throws {
        try await SharedDirectory.runSerially { try DurableFile.remove(address(of: name)) }
    }

    func listChangeFiles(_ prefix: String, after start: String) async throws -> [ChangeFile] {
        let folder = address(of: Self.changesFolder)
        return try await SharedDirectory.runListing {
            guard access(folder, F_OK) == 0 || errno != ENOENT || access(address, F_OK) != 0 else { return [] }
            guard let names = try? FileManager.default.contentsOfDirectory(atPath: folder) else {
                throw CommandFailure("cannot read '\(folder)'; mount its file system, and let this user read it")
            }
            return names.filter { $0.hasPrefix(prefix) && $0 > start }.map { name in
                var status = stat()
                return ChangeFile(name: name, byteCount: stat("\(folder)/\(name)", &status) == 0 ? status.st_size : nil)
            }
        }
    }

    func readChangeFile(_ name: String) async throws -> [UInt8] {
        try await SharedDirectory.runForChanges {
            // Refuses symbolic links, with which anyone who can write the directory could expose other files of the node.
            let path = address(ofChangeFile: name)
            let descriptor = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOFOLLOW)
            guard descriptor >= 0 else {
                guard errno == ELOOP else {
                    let code = errno
                    let failure = FileFailure(operation: .open, path: path, errno: code)
                    guard code == ENOENT else { throw StoreAccessFailure(description: failure.description) }
                    throw SnapshotError.file(failure)
                }
                throw CommandFailure("'\(path)' is a symbolic link; replace it with the file itself")
            }
            defer { close(descriptor) }
            let input = try SnapshotInput(path: "/proc/self/fd/\(descriptor)")
            var content: [UInt8] = []
            while case let chunk = try input.read(256 << 10), !chunk.isEmpty {
                content += chunk
                guard content.count <= LogSegment.byteCountMax else { throw oversizeFailure(name) }
            }
            return content
        }
    }

    func putChangeFile(_ name: String, _ content: [UInt8]) async throws {
        try await SharedDirectory.runForChanges {
            try requireSpace()
            try DurableFile.makeDirectory(address(of: Self.changesFolder))
            try DurableFile.writeOnce(content.span.bytes, to: address(ofChangeFile: name))
        }
    }

    /// Stops at twice the reserve, so that the node still takes writes when its backup has no room.
    private func requireSpace() throws(CommandFailure) {
        var storeStatus = stat()
        var dataStatus = stat()
        guard let reserve, stat(address, &storeStatus) == 0, stat(reserve.directory, &dataStatus) == 0,
            storeStatus.st_dev == dataStatus.st_dev,
            DiskSpace(path: address, reserveByteCount: 2 * reserve.byteCount).isLow
        else { return }
        throw CommandFailure(
            "the snapshot-directory '\(address)' is on the disk of the node's data, which is nearly full; "
                + "free some space, or move the directory")
    }

    func deleteChangeFile(_ name: String) async throws {
        try await SharedDirectory.runForChanges {
            // Not synced: a file that returns after a crash is deleted with the next ones.
            guard unlink(address(ofChangeFile: name)) != 0, errno != ENOENT else { return }
            throw FileFailure(operation: .remove, path: address(ofChangeFile: name), errno: errno)
        }
    }

    /// Does nothing: a partial file left by a crash is listed like any other, and is pruned with the snapshots of the
    /// same age.
    func discardUnfinished(_ prefix: String, where isAbandoned: (String) -> Bool) {}
}
