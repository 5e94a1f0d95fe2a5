internal import ArgumentParser
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import HTTPClient
internal import Operator
internal import State

extension AuditCommands {
    struct Verify: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "verify",
            abstract:
                "Check every record of every node and of every copy against its chain, and each chain against what the cluster knows of it.",
            discussion: """
                Exit status 0: all is as it was written. 1: something is not. 2: not everything could be checked.

                With an address, the command checks the archive there for gaps and damaged objects. It cannot check \
                the keyed hashes, or tell whether the newest records are missing.

                Example:
                  conclave audit verify --data-dir /var/lib/conclave
                  conclave audit verify s3://backups/conclave-audit --s3-credentials-file credentials
                """)

        @OptionGroup var options: AdminQueryOptions
        @OptionGroup var archiveOptions: ArchiveOptions

        func run() async throws {
            if let verdict = try await verifyArchive() { return try verdict.show(as: options.format) }
            let progress = ProgressLine("Verifying the audit trail")
            defer { progress.end() }
            let verdict = try await VerifyAuditTrail.verdict(options)
            progress.end()
            try verdict.show(as: options.format)
        }

        /// Returns nil if the command has no address. A failing store exits with status 2, since 1 means damage.
        private func verifyArchive() async throws -> ArchiveVerificationReport? {
            do {
                guard let archive = try await archiveOptions.open(options) else { return nil }
                return try await ArchiveVerificationReport(archive)
            } catch let failure as ClientFailure {
                FileHandles.printToStandardError("The archive is NOT CHECKED: \(failure).")
                throw AuditClient.incompleteExitCode
            }
        }
    }
}

/// The verification results for all nodes' trails and their copies.
struct TrailVerdict: Codable, Sendable {
    private var nodes: [TrailReport] = []
    /// False if no quorum has confirmed the anchors.
    private let isCurrent: Bool

    init(_ client: AuditClient) async throws {
        isCurrent = client.overview.isCurrent
        for member in client.overview.members { nodes.append(await TrailReport(member, client)) }
    }

    /// The verdict without record counts, for viewers who may not learn how busy the cluster is.
    var withoutCounts: TrailVerdict {
        var verdict = self
        verdict.nodes = nodes.map(\.withoutCounts)
        return verdict
    }

    /// - Throws: An `ExitCode` if anything is damaged or could not be checked.
    func show(as format: OutputFormat) throws {
        FileHandles.print(format == .json ? JSONText.line(["nodes": nodes]) : nodes.map(\.text).joined())
        if !isCurrent {
            FileHandles.printToStandardError("The cluster has no majority, so it may know of newer records than these.")
        }
        let states = nodes.flatMap { report in
            [(report.node, report.state)] + report.copies.map { ($0.holder, $0.state) }
        }
        let damagedNodes = Set(states.filter { $0.1 == .damaged }.map(\.0)).sorted()
        for node in damagedNodes {
            FileHandles.printToStandardError("Run 'conclave audit repair' on the machine of node \(node).")
        }
        if !damagedNodes.isEmpty { throw ExitCode.failure }
        if states.contains(where: { $0.1 == .unchecked }) || !isCurrent { throw AuditClient.incompleteExitCode }
    }
}

extension AuditClient {
    /// Verifies all of a chain's files on one node.
    func verification(of chain: ChainID, on holder: UInt64) async throws -> Verification {
        var progress = Verification(against: chain.branch == nil ? overview.anchor(of: chain.node).head : .empty)
        while !progress.isDone {
            progress = try await send(
                holder, chain == ChainID(node: holder) ? .verify(progress) : .verifyCopy(chain, progress))
        }
        return progress
    }
}

private enum TrailState: String, Codable { case intact, damaged, unchecked, removed }

/// The verification result for one node's trail.
private struct TrailReport: Codable {
    let node: UInt64
    private(set) var state = TrailState.removed
    private(set) var anchoredRecords: UInt64?
    /// The number of anchored records that neither the node nor any copy could provide.
    private(set) var missingRecords: UInt64?
    private(set) var firstRecord: UInt64?
    private(set) var lastRecord: UInt64?
    private(set) var findings: [Verification.Finding] = []
    /// The first record of each loss that an operator has accepted.
    private(set) var accepted: [UInt64]?
    private(set) var reason: String?
    private(set) var copies: [CopyReport] = []

    init(_ member: AuditOverview.Member, _ client: AuditClient) async {
        node = member.id
        anchoredRecords = member.anchor.head.count
        for storedChain in client.overview.copies where storedChain.chain.node == node {
            copies.append(await CopyReport(storedChain, client))
        }
        let lastCopiedRecord = copies.filter { !$0.lostByNode }.compactMap(\.lastRecord).max() ?? 0
        missingRecords = member.anchor.head.count - min(member.anchor.head.count, lastCopiedRecord)
        guard !member.isRemoved else { return }
        do {
            let verification = try await client.verification(of: ChainID(node: node), on: node)
            firstRecord = verification.first
            lastRecord = verification.checkedThrough
            missingRecords = nil
            if case let acceptedRecords = (verification.accepted ?? []) + (verification.acceptedLosses ?? []),
                !acceptedRecords.isEmpty
            {
                accepted = acceptedRecords.sorted()
            }
            let lossFindings = verification.unresolvedLosses(member.anchor.losses).map {
                Verification.Finding(
                    $0.lowerBound,
                    "when the node started, it no longer had the records from here through \($0.upperBound) as they were"
                )
            }
            findings = (lossFindings + verification.findings).sorted { $0.record < $1.record }
            state = findings.isEmpty ? .intact : .damaged
        } catch {
            state = .unchecked
            reason = "\(error)"
        }
    }

    var withoutCounts: TrailReport {
        var report = self
        report.anchoredRecords = nil
        report.missingRecords = nil
        report.firstRecord = nil
        report.lastRecord = nil
        report.findings = []
        report.accepted = nil
        report.reason = nil
        report.copies = copies.map(\.withoutCounts)
        return report
    }

    var text: String {
        let missingCount = missingRecords ?? 0
        let summary =
            switch state {
            case .intact:
                "intact" + Self.rangeText(firstRecord, lastRecord)
                    + (anchoredRecords.map { ", anchored through \($0)" } ?? "")
            case .damaged: Self.damageText(findings)
            case .unchecked:
                "NOT CHECKED" + (reason.map { ", \($0)" } ?? "")
                    + (missingCount > 0 ? "; at least \(missingCount) records are out of reach" : "")
            case .removed:
                "removed from the cluster" + (missingCount > 0 ? "; at least \(missingCount) records went with it" : "")
            }
        return "Node \(node): \(summary).\n" + findings.map { "  \($0.text(in: "audit"))\n" }.joined()
            + (accepted ?? []).map { "  Record \($0): an operator has accepted the loss that begins here.\n" }.joined()
            + copies.map(\.text).joined()
    }

    static func rangeText(_ first: UInt64?, _ last: UInt64?) -> String {
        last.map { ", records \(first ?? 0) to \($0)" } ?? ""
    }
    static func damageText(_ findings: [Verification.Finding]) -> String {
        "DAMAGED" + (findings.first.map { ", the first bad record is \($0.record)" } ?? "")
    }
}

private struct CopyReport: Codable {
    /// The node that stores the copy.
    let holder: UInt64
    /// Relative to the holder's data directory.
    let folder: String
    /// Whether the copy holds records that the originating node has lost.
    let lostByNode: Bool
    private(set) var state = TrailState.unchecked
    private(set) var firstRecord: UInt64?
    private(set) var lastRecord: UInt64?
    private(set) var findings: [Verification.Finding] = []
    /// The first record of each loss that an operator has accepted.
    private(set) var accepted: [UInt64]?
    private(set) var reason: String?

    init(_ storedChain: StoredChain, _ client: AuditClient) async {
        holder = storedChain.holder
        folder = "audit-copies/\(storedChain.chain.directoryName)"
        lostByNode = storedChain.chain.branch != nil
        do {
            let verification = try await client.verification(of: storedChain.chain, on: holder)
            firstRecord = verification.first
            lastRecord = verification.checkedThrough
            findings = verification.findings
            accepted = verification.accepted
            state = findings.isEmpty ? .intact : .damaged
        } catch {
            reason = "\(error)"
        }
    }

    var withoutCounts: CopyReport {
        var report = self
        report.firstRecord = nil
        report.lastRecord = nil
        report.findings = []
        report.accepted = nil
        report.reason = nil
        return report
    }

    var text: String {
        let summary =
            switch state {
            case .intact:
                "intact" + TrailReport.rangeText(firstRecord, lastRecord)
                    + (accepted == nil ? "" : ", but for an accepted loss")
            case .damaged: TrailReport.damageText(findings)
            case .unchecked, .removed: "NOT CHECKED" + (reason.map { ", \($0)" } ?? "")
            }
        return "  \(lostByNode ? "Records that it has lost, copy" : "Copy") on node \(holder): \(summary).\n"
            + findings.map { "    \($0.text(in: folder))\n" }.joined()
    }
}

extension Verification.Finding {
    fileprivate func text(in folder: String) -> String {
        "Record \(record): \(problem)." + (file.map { " The file is \(folder)/\($0)." } ?? "")
            + (uncheckedThrough.map { " The records after it are not checked, through \($0)." } ?? "")
    }
}
