internal import CommandLine
internal import Files
internal import FoundationEssentials
internal import Glibc
internal import State

/// Stores snapshots in a directory that the nodes share.
struct DirectoryStore: SnapshotStore {
    let address: String
    let missingSnapshotHint = "is its directory the same on every node, and mounted?"
    let probeInterval = Swift.Duration.seconds(4)

    func checkReachable() async throws {
        try await SharedDirectory.runWithTimeout {
            // The trailing dot makes the check fail if the path is not a directory.
            guard access("\(address)/.", R_OK | W_OK | X_OK) == 0 else {
                let advice =
                    switch errno {
                    case ENOENT: "create the directory, or mount its file system"
                    case EACCES, EROFS: "let the user who runs this node write there"
                    default: "name another in the configuration of every node"
                    }
                throw CommandFailure(
                    description:
                        "cannot use the snapshot-directory '\(address)': \(String(cString: strerror(errno))); \(advice)"
                )
            }
        }
    }

    func contains(_ name: String) async throws -> Bool {
        try await checkReachable()
        return try await SharedDirectory.runWithTimeout { access(address(of: name), F_OK) == 0 }
    }

    func list(_ prefix: String) async throws -> [(name: String, byteCount: Int)] {
        try await SharedDirectory.runWithTimeout {
            guard let names = try? FileManager.default.contentsOfDirectory(atPath: address) else {
                throw CommandFailure(
                    description:
                        "cannot read the snapshot-directory '\(address)'; create the directory, or mount its file system"
                )
            }
            return names.filter { $0.hasPrefix(prefix) }.compactMap { name in
                var status = stat()
                // The leader may have deleted it just now.
                return stat(address(of: name), &status) == 0 ? (name, status.st_size) : nil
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

    /// Does nothing: a partial file left by a crash is listed like any other, and is pruned with the snapshots of the
    /// same age.
    func discardUnfinished(_ prefix: String, where isAbandoned: (String) -> Bool) {}
}
