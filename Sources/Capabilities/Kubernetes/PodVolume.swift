internal import CommandLine
internal import Files
internal import FoundationEssentials
internal import Glibc
package import Operator

/// A pod's volume. It holds the data directory and two siblings: `.new` for a node being created, and `.removed` for a
/// removed node.
package struct PodVolume: Sendable {
    private static let restoreReportName = "restore-report"

    let directory: DataDirectory

    package init(_ directory: DataDirectory) { self.directory = directory }

    /// Whether the volume has no data. Any entry in the data directory counts as data, and so does an unreadable
    /// directory.
    var isEmpty: Bool {
        guard access(directory.path, F_OK) == 0 else { return errno == ENOENT }
        return (try? FileManager.default.contentsOfDirectory(atPath: directory.path))?.isEmpty == true
    }

    /// The output of the restore that created the node; nil if the node was not restored here.
    var restoreReport: String? { try? TextFile.read("\(directory.path)/\(Self.restoreReportName)") }

    /// Creates a node in a staging directory, which becomes the data directory only when it is complete. An interrupted
    /// attempt leaves the volume empty.
    ///
    /// - Parameter command: `operator init` or `operator snapshot restore`, with its options.
    /// - Returns: The output of a restore; nil for `operator init`, whose output has a key.
    func makeNode(running command: [String]) async throws -> String? {
        let isRestore = command.starts(with: ["operator", "snapshot", "restore"])
        let staging = directory.path + ".new"
        try Self.remove(staging)
        let output = try await ConclaveSubprocess.run(command + ["--data-dir=\(staging)"], capturesOutput: isRestore)
        // The output suggests commands, which must name the final directory.
        let report = isRestore ? output.replacing(staging, with: directory.path) : nil
        if let report { try DurableFile.write(report.utf8.span.bytes, to: "\(staging)/\(Self.restoreReportName)") }
        // rename(2) never replaces a non-empty directory.
        try DurableFile.rename(staging, to: directory.path)
        return report
    }

    /// Moves a removed node's data aside, so that the pod can join again. The most recently removed node is kept for
    /// its audit trail.
    ///
    /// - Returns: The new path of the data.
    package func moveRemovedNodeAside() throws -> String {
        let destination = directory.path + ".removed"
        try Self.remove(destination)
        try DurableFile.rename(directory.path, to: destination)
        return destination
    }

    private static func remove(_ path: String) throws {
        if access(path, F_OK) == 0 { try FileManager.default.removeItem(atPath: path) }
    }
}
