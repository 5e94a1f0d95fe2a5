package import ArgumentParser
internal import CommandLine
internal import Node

/// `conclave cluster verify`: verifies and compares the states of all nodes, or repairs them from one node.
package struct ClusterVerify: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "verify", abstract: "Verify the stored data of every node now, and compare the nodes.",
        discussion: """
            Covers the state, the log and the other files that a start reads. Nodes also do this at each start and once a day, and a damaged node repairs itself. The cluster serves meanwhile.

            Exit status 0: every node has passed, and their data is equal. 1: a node is damaged, differs, or was not verified or compared.

            Example:
              conclave cluster verify --data-dir /var/lib/conclave
            """)

    @OptionGroup var node: LocalNodeOptions

    @Option(
        help: ArgumentHelp(
            "Instead of verifying, replace each state that is damaged or differs with that of this node.",
            valueName: "node"))
    var repairFrom: UInt64?

    @OptionGroup var confirmation: Confirmation<DataLossConsent>

    package init() {}

    package func validate() throws {
        if confirmation.isDryRun, repairFrom == nil { throw ValidationError("--dry-run goes only with --repair-from") }
    }

    package func run() throws {
        if let repairFrom { return try repair(from: repairFrom) }
        let progress = ProgressLine("Verifying the nodes")
        let answer = Result { try node.send(VerifyStatesRequest()) }
        progress.end()
        let report = try answer.get()
        try CommandReport(report, verbatim: ColouredText(report.text)).print(as: node.format)
        guard report.isHealthy else { throw ExitCode(1) }
    }

    private func repair(from source: UInt64) throws {
        func requestRepair(isConfirmed: Bool) throws -> RepairPlan {
            try node.send(RepairStatesRequest(source: source, isConfirmed: isConfirmed))
        }
        func show(_ plan: RepairPlan) throws {
            try CommandReport(plan, verbatim: ColouredText(plan.text)).print(as: node.format)
        }
        let plan = try requestRepair(isConfirmed: false)
        if plan.replaced.isEmpty || !confirmation.isConfirmed { try show(plan) }
        guard !plan.replaced.isEmpty, try confirmation.confirm(typing: "repair", node.format) else { return }
        try show(requestRepair(isConfirmed: true))
    }
}

extension ClusterVerify {
    package struct Report: Codable, Sendable {
        struct Node: Codable, Sendable {
            enum Result: String, Codable, Sendable {
                case passed
                case damaged
                case notVerified = "not verified"
            }

            let id: UInt64
            let result: Result
            /// The cause of the damage, or why the node was not verified.
            var reason: String?
            var comparison = NodeVerification.Comparison.notCompared
            var differsFrom: [UInt64]?
            /// The damaged files that this verification has rewritten.
            var repairedFiles: [String]?
        }

        let nodes: [Node]

        var isHealthy: Bool {
            nodes.allSatisfy { $0.result == .passed && ($0.comparison == .equal || nodes.count == 1) }
        }

        var text: String {
            let lines = nodes.map { node in
                switch (node.result, node.comparison) {
                case (.passed, .equal): "Node \(node.id): verified, and equal to the other verified nodes."
                case (.passed, .differs):
                    "Node \(node.id): verified, but differs from \(ClusterFindings.describeNodes(node.differsFrom ?? []))."
                case (.passed, .notCompared): "Node \(node.id): verified, and not compared with another node."
                case (.damaged, _), (.notVerified, _):
                    "Node \(node.id): \(node.result.rawValue): \(node.reason?.asOneLine ?? "")."
                }
            }
            let repairs = nodes.flatMap { node in
                (node.repairedFiles ?? []).map { "Node \(node.id) has rewritten the damaged '\($0)'. Check its disk." }
            }
            return (lines + repairs + (isHealthy ? [] : ["Run 'conclave status' to see what happens next."])).joined(
                separator: "\n") + "\n"
        }
    }

    package struct RepairPlan: Codable, Sendable {
        let source: UInt64
        /// The nodes whose states are replaced.
        let replaced: [UInt64]
        /// Whether the nodes that keep serving during the repair are too few for a quorum.
        let stopsService: Bool
        /// Whether the repair has begun; false for a preview.
        let isDone: Bool

        var text: String {
            guard !replaced.isEmpty else {
                return "No node is damaged or differs from node \(source). Nothing was changed.\n"
            }
            let names = ClusterFindings.describeNodes(replaced)
            guard !isDone else {
                return "The repair of \(names) from node \(source) has begun. 'conclave status' shows how it goes.\n"
            }
            return
                "The state of node \(source) will replace that of \(names). What only they hold is lost, except for a copy of each old file.\n"
                + (stopsService ? "The cluster serves no clients until they have fetched it.\n" : "")
        }
    }
}

extension ClusterVerify.Report.Node {
    /// - Parameter passedNodes: The nodes that passed verification, all of which this node must equal.
    /// - Parameter index: Comparisons made at earlier log entries are ignored.
    init(
        _ id: UInt64, _ answer: VerificationAnswer, _ integrity: NodeStatus.Integrity?, among passedNodes: [UInt64],
        comparedFrom index: UInt64
    ) {
        switch answer.result {
        case .damaged(let cause): self.init(id: id, result: .damaged, reason: cause)
        case .failed(let reason): self.init(id: id, result: .notVerified, reason: reason)
        case .passed: self.init(id: id, result: .passed)
        }
        repairedFiles = answer.repairedFiles.isEmpty ? nil : answer.repairedFiles
        if result == .passed, let integrity {
            if !integrity.differsFrom.isEmpty {
                comparison = .differs
                differsFrom = integrity.differsFrom
            } else if passedNodes.count > 1, passedNodes.allSatisfy({ $0 == id || integrity.equalTo.contains($0) }),
                integrity.equalIndex ?? 0 >= index
            {
                comparison = .equal
            }
        }
    }
}

extension AdminHandler.Response {
    /// The response to `conclave cluster verify` from a damaged node that is waiting for its repair.
    package static func verification(
        ofDamagedNode id: UInt64, cause: String, otherNodes: [(id: UInt64, reason: String)]
    )
        -> Self
    {
        let nodes = otherNodes.map { ClusterVerify.Report.Node(id: $0.id, result: .notVerified, reason: $0.reason) }
        return Self(
            json: ClusterVerify.Report(
                nodes: (nodes + [.init(id: id, result: .damaged, reason: cause)]).sorted { $0.id < $1.id }))
    }

    /// The response to `conclave cluster verify --repair-from` from a damaged node that is waiting for its repair.
    package static func repair(ofDamagedNode id: UInt64, from source: UInt64, isConfirmed: Bool) -> Self {
        Self(json: ClusterVerify.RepairPlan(source: source, replaced: [id], stopsService: false, isDone: isConfirmed))
    }
}
