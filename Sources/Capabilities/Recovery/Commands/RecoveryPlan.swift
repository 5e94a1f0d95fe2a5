internal import Node

internal import struct Raft.Membership
internal import struct Raft.NodeID

/// The node's log position, the voters and which of them respond, and whether that allows a recovery.
struct RecoveryPlan {
    private let node: NodeID
    private let survey: Refounding.Survey
    private let reachableNodes: [NodeID]

    init(_ node: NodeID, _ survey: Refounding.Survey, reachableNodes: [NodeID]) {
        self.node = node
        self.survey = survey
        self.reachableNodes = reachableNodes
    }

    /// Why this node must not be made the only member; nil if recovery is allowed.
    var blockedReason: String? {
        let membership = survey.membership
        // A node whose log is damaged has no vote, and any other voter may have the writes that it lacks.
        if survey.isDamaged {
            guard !reachableNodes.isEmpty else { return nil }
            return "this node's log is damaged, and \(Self.list(reachableNodes)) may have more. "
                + "Stop all nodes, and recover the one that has the latest entry"
        }
        if membership.allVoters == [node] { return "node \(node) is the only member already; start it" }
        let liveNodes = reachableNodes + [node]
        func hasMajority(_ voters: [NodeID]) -> Bool {
            voters.isEmpty || voters.filter(liveNodes.contains).count * 2 > voters.count
        }
        guard hasMajority(membership.voters), hasMajority(membership.outgoing) else { return nil }
        let (answer, they) = reachableNodes.count == 1 ? ("answers", "it is") : ("answer", "they are")
        return
            "\(Self.list(reachableNodes)) \(answer). Together with this node \(they) a majority. Do not recover: start this node, and nothing is lost"
            + ". Nodes that report log-damaged cannot vote, so stop those before you ask again"
    }

    struct Report: Encodable {
        struct Position: Encodable {
            let term: UInt64
            let index: UInt64
        }

        let node: UInt64
        let lastEntry: Position
        /// The highest log index known to be committed.
        let committed: UInt64
        let isDamaged: Bool
        let voters: [UInt64]
        /// The other voters that responded to a probe.
        let answering: [UInt64]
        /// Why recovery is not allowed; nil if it is.
        let obstacle: String?
        let isRecovered: Bool
    }

    func report(isRecovered: Bool) -> Report {
        Report(
            node: node.raw, lastEntry: Report.Position(term: survey.last.term.raw, index: survey.last.index.raw),
            committed: survey.commit.raw,
            isDamaged: survey.isDamaged, voters: survey.membership.allVoters.map(\.raw),
            answering: reachableNodes.map(\.raw), obstacle: blockedReason,
            isRecovered: isRecovered)
    }

    /// - Parameter startCommand: The command that starts this node.
    func text(isRecovered: Bool, startCommand: String) -> String {
        if isRecovered {
            return """
                Node \(node) is the only member now. Start it as before, or with: \(startCommand)
                Delete the data of all other old nodes. Then let new nodes join with empty data directories.

                """
        }
        let summary = """
            Node \(node): last entry is index \(survey.last.index) of term \(survey.last.term); committed for certain up to \(survey.commit).
            Voters: \(Self.list(survey.membership.allVoters)). Answering now: \(reachableNodes.isEmpty ? "none" : Self.list(reachableNodes)).
            \(survey.isDamaged ? "The log is damaged: entries that this node had confirmed are missing from its end.\n" : "")
            """
        if let blockedReason {
            return summary + "\n\(blockedReason.prefix(1).uppercased())\(blockedReason.dropFirst()).\n"
        }
        return summary + """

            If the other voters are lost for good: run this on every survivor, and choose the one with the highest term, then the highest index.
            You may lose writes that were confirmed but are stored only on the lost nodes. Writes after entry \(survey.commit) that were never \
            confirmed may appear.
            To make this node the only member, add --accept-data-loss, without --dry-run. Nothing was changed yet.

            """
    }

    private static func list(_ nodes: [NodeID]) -> String {
        (nodes.count == 1 ? "node " : "nodes ") + nodes.map(\.description).joined(separator: ", ")
    }
}
