internal import ArgumentParser
internal import AuditRecords
internal import AuditTrail
internal import CommandLine
internal import Operator
internal import State

extension AuditCommands {
    struct Repair: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "repair", abstract: "Restore this node's damaged audit files from good ones on other nodes.",
            discussion: """
                The command repairs the node's trail and its copies of other nodes' trails, while the node runs. A damaged file is kept as \
                *.damaged. Exit status 0: no damage is left on this node. 1: some is.

                Where no node has a good copy, --accept-data-loss records the loss in the audit trail, and stops \
                reporting it as damage. --dry-run only lists the damage.

                Example:
                  conclave audit repair --data-dir /var/lib/conclave
                """)

        @OptionGroup var node: LocalNodeOptions
        @OptionGroup var confirmation: Confirmation<DataLossConsent>

        func run() async throws {
            let socket = AdminClient(directory: try DataDirectory(flag: node.dataDir))
            let scope = try socket.send(BeginAuditRepairRequest())
            let client = try await AuditClient(socket: socket, command: "repair")
            let copies = client.overview.copies.filter { $0.holder == scope.node }.map(\.chain)
            var run = RepairRun(socket: socket, client: client, node: scope.node, confirmation: confirmation)
            let progress = ProgressLine("Checking and repairing the audit files")
            defer { progress.end() }
            for chain in (scope.hasTrail ? [ChainID(node: scope.node)] : []) + copies { try await run.repair(chain) }
            progress.end()
            let outcomes = run.outcomes
            let hasUnrepairedDamage = run.outcomes.contains { $0.state == .damaged }
            if node.format == .json {
                FileHandles.print(JSONText.line(["files": outcomes]))
            } else {
                FileHandles.print(
                    outcomes.isEmpty
                        ? "No audit file of node \(scope.node) is damaged.\n" : outcomes.map(\.text).joined())
            }
            reportOtherDamage(besides: scope.node, using: socket)
            guard hasUnrepairedDamage else { return }
            FileHandles.printToStandardError(
                confirmation.isDryRun
                    ? "Nothing was changed. To restore what other nodes have, run this again without --dry-run."
                    : "Start the nodes that are down, and try again. "
                        + "If the records are lost for good, add --accept-data-loss."
            )
            throw ExitCode.failure
        }

        private func reportOtherDamage(besides localNodeID: UInt64, using socket: AdminClient) {
            guard let report = try? socket.send(FindingsRequest()) else {
                return FileHandles.printToStandardError(
                    "Other nodes may have damage too; 'conclave audit verify' checks all nodes.")
            }
            let damageCodes = [AuditFindingCode.auditDamaged, .auditCopyDamaged].map(\.rawValue)
            let damagedNodes = Set(report.findings.filter { damageCodes.contains($0.code) }.map(\.subject))
            for name in damagedNodes.subtracting(["node \(localNodeID)"]).sorted() {
                FileHandles.printToStandardError(
                    "Audit files of \(name) are damaged. On that node, run: conclave audit repair --data-dir ITS_DIRECTORY"
                )
            }
        }
    }
}

private struct RepairOutcome: Encodable {
    enum State: String, Encodable { case restored, accepted, damaged }

    /// The node that wrote these records.
    let node: UInt64
    let state: State
    /// Relative to the data directory.
    let folder: String
    let firstRecord: UInt64
    var lastRecord: UInt64?
    /// The name under which the damaged file was kept.
    var keptAs: String?
    var reason: String?

    var text: String {
        switch state {
        case .restored:
            "Restored the records \(firstRecord) to \(lastRecord ?? firstRecord) of node \(node) in \(folder)."
                + (keptAs.map { " The damaged file is kept as \($0)." } ?? "") + "\n"
        case .accepted:
            "The damage at record \(firstRecord) of node \(node) in \(folder) is recorded as accepted: \(reason ?? "").\n"
        case .damaged: "NOT REPAIRED: record \(firstRecord) of node \(node) in \(folder): \(reason ?? "").\n"
        }
    }
}

private struct RepairRun {
    let socket: AdminClient
    let client: AuditClient
    let node: UInt64
    let confirmation: Confirmation<DataLossConsent>
    private(set) var outcomes: [RepairOutcome] = []

    /// Verifies again after each round of repairs, since verification stops at the first damage in a file.
    mutating func repair(_ chain: ChainID) async throws {
        let isLocalChain = chain == ChainID(node: node)
        let folder = isLocalChain ? "audit" : "audit-copies/\(chain.directoryName)"
        var reasonsByRecord: [UInt64: String] = [:]
        var verification = try await client.verification(of: chain, on: node)
        while !confirmation.isDryRun,
            case let newFindings = verification.findings.filter({ reasonsByRecord[$0.record] == nil }),
            !newFindings.isEmpty
        {
            for finding in newFindings {
                do {
                    try rebuild(finding, of: chain, in: folder)
                    reasonsByRecord[finding.record] = finding.problem
                } catch let failure as CommandFailure {
                    reasonsByRecord[finding.record] = "\(failure)"
                }
            }
            verification = try await client.verification(of: chain, on: node)
        }
        for finding in verification.findings {
            try resolveUnrepaired(
                finding.record, of: chain, in: folder, reasonsByRecord[finding.record] ?? finding.problem)
        }
        guard isLocalChain else { return }
        for loss in verification.unresolvedLosses(client.overview.anchor(of: node).losses) {
            // The node has reused the lost records' numbers for new records, so the lost ones can exist only in a
            // copy's branch.
            let copy = client.overview.copies.first { copy in
                copy.chain.node == node && copy.chain.branch != nil && copy.first <= loss.lowerBound
                    && copy.head.count >= loss.upperBound
            }
            let lossDescription = "the node lost the records through \(loss.upperBound) before it started"
            let reason =
                lossDescription
                + (copy.map { ", and searches find them in the copy on node \($0.holder)" }
                    ?? ", and no node that answers has them all")
            try resolveUnrepaired(
                loss.lowerBound, of: chain, in: folder, reason, isAnchorLoss: true, hasCopy: copy != nil)
        }
    }

    private mutating func rebuild(_ finding: Verification.Finding, of chain: ChainID, in folder: String) throws {
        var nextRecord: UInt64?
        repeat {
            let file = try socket.send(RebuildAuditFileRequest(chain: chain, finding: finding, start: nextRecord))
            outcomes.append(
                RepairOutcome(
                    node: chain.node, state: .restored, folder: folder, firstRecord: file.first, lastRecord: file.last,
                    keptAs: file.keptAs)
            )
            nextRecord = file.next
        } while nextRecord != nil
    }

    private mutating func resolveUnrepaired(
        _ record: UInt64, of chain: ChainID, in folder: String, _ reason: String, isAnchorLoss: Bool = false,
        hasCopy: Bool = false
    ) throws {
        let isAccepted = confirmation.isConfirmed || hasCopy && !confirmation.isDryRun
        if isAccepted {
            try socket.send(
                AcceptAuditLossRequest(chain: chain, record: record, isOfAnchor: isAnchorLoss, reason: reason))
        }
        outcomes.append(
            RepairOutcome(
                node: chain.node, state: isAccepted ? .accepted : .damaged, folder: folder, firstRecord: record,
                reason: reason))
    }
}
