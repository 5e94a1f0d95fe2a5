internal import Backups
internal import Node
internal import RecoveryRules

internal import struct Raft.Membership
internal import struct Raft.NodeID

/// The node's log position, the voters and which of them respond, what the backup has, and whether that allows a
/// recovery.
struct RecoveryPlan {
    private let node: NodeID
    private let survey: Refounding.Survey
    private let reachableNodes: [NodeID]
    /// The paired regions. Only a running node can compare with them.
    private let regions: [String]
    /// Whether another recovery has given this node up, so that this one only makes its data readable.
    var isRescue = false
    /// Nil if the recovery is blocked, or a rescue.
    var backup: BackupSurvey?

    init(_ node: NodeID, _ survey: Refounding.Survey, reachableNodes: [NodeID], regions: [String]) {
        self.node = node
        self.survey = survey
        self.reachableNodes = reachableNodes
        self.regions = regions
    }

    private var nextStep: RecoveryFacts.Step {
        RecoveryFacts(
            .lostMajority, .planning, backup: backup?.evidence ?? .nothingNewer,
            regions: regions.isEmpty ? .nothingNewer : .pending, formerMembers: doOthersSuffice ? .rival : .unavailable
        ).nextStep
    }

    /// Whether the nodes that answer can go on without a recovery, or with a better one.
    private var doOthersSuffice: Bool {
        // A node whose log is damaged has no vote, and any other voter may have the writes that it lacks.
        if survey.isDamaged { return !reachableNodes.isEmpty }
        let liveNodes = reachableNodes + [node]
        return [survey.membership.voters, survey.membership.outgoing].allSatisfy { voters in
            voters.isEmpty || voters.filter(liveNodes.contains).count * 2 > voters.count
        }
    }

    /// Whether the node is where a recovery would take it.
    var isOnlyMemberAlready: Bool { nextStep == .refuse && !survey.isDamaged && survey.membership.allVoters == [node] }

    /// Why this node must not be made the only member; nil if recovery is allowed.
    var blockedReason: String? {
        guard nextStep == .refuse else { return nil }
        if survey.isDamaged {
            return "this node's log is damaged, and \(Self.list(reachableNodes)) may have more. "
                + "Stop all nodes, and recover the one that has the latest entry"
        }
        if isOnlyMemberAlready { return "node \(node) is the only member already; start it" }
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
        let backup: BackupSurvey?
        let uncomparedRegions: [String]
    }

    func report(isRecovered: Bool) -> Report {
        Report(
            node: node.raw, lastEntry: Report.Position(term: survey.last.term.raw, index: survey.last.index.raw),
            committed: survey.commit.raw,
            isDamaged: survey.isDamaged, voters: survey.membership.allVoters.map(\.raw),
            answering: reachableNodes.map(\.raw), obstacle: blockedReason,
            isRecovered: isRecovered, backup: backup, uncomparedRegions: regions)
    }

    /// - Parameter startCommand: The command that starts this node.
    func text(isRecovered: Bool, startCommand: String) -> String {
        if isRecovered, isRescue {
            return """
                Node \(node) is the only member of the old cluster now. Start it as before, or with: \(startCommand)
                It stays superseded, and 'conclave status' there says how to rescue its changes.

                """
        }
        if isRecovered {
            return """
                Node \(node) is the only member now. Start it as before, or with: \(startCommand)
                Then let new nodes join with empty data directories. Keep the data of the other old nodes: it may have the only copy of later writes.

                """ + witnessText
        }
        let summary = """
            Node \(node): last entry is index \(survey.last.index) of term \(survey.last.term); committed for certain up to \(survey.commit).
            Voters: \(Self.list(survey.membership.allVoters)). Answering now: \(reachableNodes.isEmpty ? "none" : Self.list(reachableNodes)).
            \(survey.isDamaged ? "The log is damaged: entries that this node had confirmed are missing from its end.\n" : "")
            """
        if let blockedReason {
            return summary + "\n\(blockedReason.prefix(1).uppercased())\(blockedReason.dropFirst()).\n"
        }
        return summary + witnessText + """

            If the other voters are lost for good, run this command on every survivor. Choose the survivor with the highest term, then the highest index.
            You may lose writes that were confirmed but are stored only on the lost nodes. Writes after entry \(survey.commit) that were never \
            confirmed may appear.
            \(nextStep == .offerRestore ? "To go on without the backup's changes" : "To make this node the only member"), add --accept-data-loss, without --dry-run. Nothing was changed yet.

            """
    }

    /// What the backup and the regions have.
    private var witnessText: String {
        guard let backup else { return "" }
        return backup.text
            + regions.map {
                "Region \($0) cannot be compared while this node is stopped. If it has newer changes, the cluster "
                    + "reports that when it runs, and 'conclave operator resume' takes them.\n"
            }.joined()
    }

    private static func list(_ nodes: [NodeID]) -> String {
        (nodes.count == 1 ? "node " : "nodes ") + nodes.map(\.description).joined(separator: ", ")
    }
}
