internal import ArgumentParser
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Logging
internal import Node
internal import Operator
internal import Seals
internal import State
internal import Telemetry

internal import struct Raft.Membership
internal import struct Raft.NodeID

/// `conclave cluster recover`: recovers a cluster that has permanently lost its quorum. It never prompts, since the
/// operator must compare the plans of all survivors first.
struct ClusterRecover: AsyncParsableCommand, NodeFilesCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract:
            "After the loss of a majority: show a surviving node's log position, and make that node the only member.",
        discussion: """
            For a node that is stopped. Run it with --dry-run on every survivor first: the one with the highest term, \
            and in that term the highest index, knows most. On that one, and on no other, run it with \
            --accept-data-loss instead. Writes that only other nodes had are lost. Then start it, and let new nodes \
            join with empty data directories. Delete the data of all other old nodes. If more than half of them were \
            started again, they would form the old cluster again, beside the new one, and take writes.

            Example:
              conclave cluster recover --dry-run --data-dir /var/lib/conclave
            """)
    @Option(help: "Directory of the survivor, which is stopped. (or CONCLAVE_DATA_DIR; default: the package's)")
    var dataDir: String?
    @OptionGroup var seal: SealOptions
    @OptionGroup var confirmation: Confirmation<DataLossConsent>
    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    var readsOperatorFiles: Bool { seal.namesFiles }
    var nodeDirectory: DataDirectory? { get throws { try DataDirectory(flag: dataDir) } }

    func run() async throws {
        let directory = try DataDirectory(flag: dataDir)
        let sealPath = try directory.sealKeyFile(flag: seal.sealKeyFile)
        try directory.lock()
        let keyring = try await seal.keyring(of: directory)
        let identity = try NodeIdentity.read(from: directory.identityFile, keyring: keyring)
        let store: StateStore
        do {
            if let damageRecord = DamageRecord(in: directory), damageRecord.repair == nil {
                throw StateDamage(cause: damageRecord.cause)
            }
            store = try directory.openStore(keyring: keyring, region: try directory.region(), schema: Conclave.schema)
        } catch let damage as StateDamage {
            throw CommandFailure(
                "\(damage); recover another node, or use 'conclave operator snapshot restore --salvage'")
        }
        let data = try NodeData(directory: directory, store: store, node: identity.node, reserveFreeByteCount: 0)
        guard let ownRecord = try data.store.node(identity.node) else {
            throw CommandFailure(
                "node \(identity.node) never caught up with its cluster; recover another one, or restore a snapshot")
        }
        guard ownRecord.state == .active else {
            throw CommandFailure("node \(identity.node) was removed from the cluster; recover another one")
        }
        let refounding = Refounding(data)
        let survey = try refounding.survey()
        let otherVoters = try data.store.nodes().filter { $0.id != identity.node && survey.membership.isVoter($0.id) }
        // Running peers would refuse a certificate that is not valid now, and so seem lost.
        var shownIdentity = identity
        if let record = try data.store.clusterRecord(), case let now = WallClock.seconds,
            try !Certificate(pem: identity.certificatePEM).isValid(at: now)
        {
            shownIdentity.certificatePEM = try ClusterAuthority(record, keyring: data.store.keyring)
                .extendedCertificate(of: identity, now: now).pem
        }
        let reachableNodes = try await PeerProbe.answering(
            among: otherVoters, identity: shownIdentity, version: Release.version, logger: .quiet)
        let plan = RecoveryPlan(identity.node, survey, reachableNodes: reachableNodes)
        let acceptsLoss = confirmation.isConfirmed
        if let reason = plan.blockedReason, acceptsLoss { throw CommandFailure(reason) }
        if acceptsLoss { try await refounding.takeOver(at: WallClock.now) }
        let startCommand = directory.startCommand(
            sealKeyFile: sealPath, api: ownRecord.apiAddress, peers: ownRecord.peerAddress)
        FileHandles.print(
            format == .json
                ? JSONText.line(plan.report(isRecovered: acceptsLoss))
                : plan.text(isRecovered: acceptsLoss, startCommand: startCommand))
        if plan.blockedReason == nil {
            confirmation.warnIfImplicitPreview()
        } else if !confirmation.isDryRun {
            FileHandles.printToStandardError("Warning: nothing was changed, and this node cannot be recovered now.")
        }
    }
}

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
