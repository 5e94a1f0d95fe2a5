package import ArgumentParser
internal import CommandLine

/// `conclave operator compact`: rewrites this node's state file without its free space.
package struct Compact: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "compact", abstract: "Shrink this node's state file, and remove deleted ciphertext from it.",
        discussion: """
            The node serves meanwhile, and needs room for a second copy of its data. Run the command on each node. The log and the snapshots \
            keep their ciphertext: 'conclave operator rotate-keys' destroys the keys to the log's.

            Example:
              conclave operator compact --data-dir /var/lib/conclave
            """)

    struct Report: Codable {
        let bytesBefore: Int
        let bytesAfter: Int
    }

    @OptionGroup var node: LocalNodeOptions

    package init() {}

    package func run() throws {
        let progress = ProgressLine("Compacting the state file")
        let answer = Result { try node.send(CompactRequest()) }
        progress.end()
        let report = try answer.get()
        let message =
            "The state file had \(Self.formatSize(report.bytesBefore)), and now has \(Self.formatSize(report.bytesAfter)).\n"
        FileHandles.print(node.format == .json ? JSONText.line(report) : message)
    }

    private static func formatSize(_ byteCount: Int) -> String {
        byteCount < 10 << 20 ? "\(byteCount >> 10) KiB" : "\(byteCount >> 20) MiB"
    }
}
