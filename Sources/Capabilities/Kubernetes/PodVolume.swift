internal import Files
internal import FoundationEssentials
internal import Glibc
package import Operator

/// A pod's volume: its data directory, and beside that one for a node that is being made and one for a node that was removed.
package struct PodVolume: Sendable {
    let directory: DataDirectory

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// Whatever lies in the data directory counts as data, and so does a directory that cannot be read.
    var isEmpty: Bool {
        guard access(directory.path, F_OK) == 0 else { return errno == ENOENT }
        return (try? FileManager.default.contentsOfDirectory(atPath: directory.path))?.isEmpty == true
    }

    /// Makes a node in a directory of its own, which becomes the data directory only when it is whole. An interrupted attempt leaves the volume empty.
    ///
    /// - Parameter command: `operator init` or `operator snapshot restore`, with its options.
    func makeNode(by command: [String]) async throws {
        let draft = directory.path + ".new"
        try Self.remove(draft)
        try await OwnCommand.run(command + ["--data-dir=\(draft)"])
        // rename(2) replaces no directory that has content.
        try DurableFile.rename(draft, to: directory.path)
    }

    /// Moves the data of a removed node out of the way, so that the pod can join again. The last such node is kept for its audit trail.
    ///
    /// - Returns: Where the data is now.
    package func setNodeAside() throws -> String {
        let place = directory.path + ".removed"
        try Self.remove(place)
        try DurableFile.rename(directory.path, to: place)
        return place
    }

    private static func remove(_ path: String) throws { if access(path, F_OK) == 0 { try FileManager.default.removeItem(atPath: path) } }
}
