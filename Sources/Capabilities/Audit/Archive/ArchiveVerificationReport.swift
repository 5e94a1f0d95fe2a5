internal import ArgumentParser
internal import CommandLine
internal import Operator

/// The result of checking an archive without its cluster. The keyed hashes cannot be checked: that needs the cluster's
/// key and the stored form of each record, and the archive has neither.
struct ArchiveVerificationReport: Encodable {
    private struct Trail: Encodable {
        let firstRecord: UInt64
        let lastRecord: UInt64
        let firstTime: String
        let lastTime: String

        var text: String {
            "  Records \(firstRecord) to \(lastRecord), from \(firstTime) to \(lastTime)."
                + (firstRecord > 1 ? " Earlier records are not in the archive." : "")
        }
    }

    private struct NodeReport: Encodable {
        enum State: String, Encodable { case consistent, damaged, unchecked }

        let region: String
        let node: UInt64
        let state: State
        /// One for each cluster that has had a node with this number, oldest first.
        let trails: [Trail]
        let findings: [ArchiveFinding]

        init(_ archiveNode: ArchiveNode, _ coverage: ArchiveCoverage) {
            let assembled = coverage.assemble()
            region = archiveNode.region
            node = archiveNode.id
            findings = assembled.findings
            state =
                findings.isEmpty ? .consistent : findings.allSatisfy { $0.kind == .unreadable } ? .unchecked : .damaged
            trails = assembled.trails.map {
                Trail(
                    firstRecord: $0.first, lastRecord: $0.last,
                    firstTime: CloudTrailEvent.timestampText(ofSecond: $0.firstTime / 1_000),
                    lastTime: CloudTrailEvent.timestampText(ofSecond: $0.lastTime / 1_000))
            }
        }

        var lines: [String] {
            let summary =
                switch state {
                case .consistent: "no gaps or damaged objects"
                case .damaged: "DAMAGED"
                case .unchecked: "NOT FULLY CHECKED"
                }
            let clusters =
                trails.count > 1 ? "; \(trails.count) trails, as after a restore or from several clusters" : ""
            return ["Node \(node) in \(region): \(summary)\(clusters)."] + trails.map(\.text)
                + findings.map { "  \($0.text)" }
        }
    }

    private let nodes: [NodeReport]
    /// The objects and folders that no node would write.
    private let foreignObjects: [String]
    private let limitations =
        "This check cannot see whether later records or whole nodes are missing, or whether an object was rewritten "
        + "consistently. Compare the nodes and times with what you expect."

    init(_ archive: AuditArchive) async throws {
        let progress = ProgressLine("Verifying the archive")
        defer { progress.end() }
        var coverage = [ArchiveNode: ArchiveCoverage]()
        var unrecognizedNames = try await archive.listOtherUnrecognizedNames()
        for (index, day) in archive.foldersByDay.keys.sorted().enumerated() {
            progress.update("Verifying the archive, day", done: index + 1, of: archive.foldersByDay.count)
            unrecognizedNames += try await archive.scan(day: day, updating: &coverage) { _ in }
        }
        // Some stores keep listing a folder after its last object has expired.
        guard !coverage.isEmpty || !unrecognizedNames.isEmpty else {
            throw CommandFailure("the archive's folders are empty; check the bucket's lifecycle rules")
        }
        nodes = coverage.sorted { $0.key < $1.key }.map(NodeReport.init)
        foreignObjects = unrecognizedNames.sorted()
    }

    /// - Throws: An `ExitCode` if anything is damaged or could not be checked.
    func show(as format: OutputFormat) throws {
        let lines =
            nodes.flatMap(\.lines) + foreignObjects.map { "NOT CHECKED, since no node writes such a name: \($0)" }
            + [limitations]
        FileHandles.print(format == .json ? JSONText.line(self) : lines.map { $0.asOneLine + "\n" }.joined())
        if nodes.contains(where: { $0.state == .damaged }) { throw ExitCode.failure }
        if nodes.contains(where: { $0.state == .unchecked }) || !foreignObjects.isEmpty {
            throw AuditClient.incompleteExitCode
        }
    }
}
