package import ArgumentParser
internal import Backups
internal import ClusterIdentity
internal import CommandLine
internal import Crypto
internal import Keyring
internal import Logging
internal import Node
package import Operator
internal import RecoveryRules
internal import S3
internal import Seals
internal import State
internal import Telemetry

internal import struct Raft.Membership
internal import struct Raft.NodeID

/// `conclave cluster recover`: recovers a cluster that has permanently lost its quorum. It never prompts, since the
/// operator must compare the plans of all survivors first.
package struct ClusterRecover<Main: Program>: AsyncParsableCommand, NodeFilesCommand {
    package static var configuration: CommandConfiguration {
        CommandConfiguration(
            commandName: "recover",
            abstract:
                "After the loss of a majority: show a surviving node's log position, and make that node the only member.",
            discussion: """
                For a node that is stopped. Run it with --dry-run on every survivor first: the one with the highest term, \
                and in that term the highest index, knows most. The plan also says if the backup is newer, and then prints \
                the restore that loses less. Otherwise, on that survivor and on no other, run it with --accept-data-loss \
                instead. Then start the node, and let new nodes join with empty data directories. Keep the data of the \
                other old nodes: it may have the only copy of later writes. If they return, 'conclave status' says how \
                to rescue those.

                Example:
                  conclave cluster recover --dry-run --data-dir /var/lib/conclave
                """)
    }

    @Option(help: "Directory of the survivor, which is stopped. (or CONCLAVE_DATA_DIR; default: the package's)")
    var dataDir: String?
    @OptionGroup var seal: SealOptions
    @OptionGroup(title: BackupFlags.comparisonTitle) var backup: BackupFlags
    @OptionGroup(title: S3Options.title) var s3: S3Options
    @OptionGroup var confirmation: Confirmation<DataLossConsent>
    @Option(help: "Output: text or json.")
    var format = OutputFormat.text

    package init() {}

    package var readsOperatorFiles: Bool { seal.namesFiles }
    package var nodeDirectory: DataDirectory? { get throws { try DataDirectory(flag: dataDir) } }

    package func run() async throws {
        let directory = try DataDirectory(flag: dataDir)
        let sealPath = try directory.sealKeyFile(flag: seal.sealKeyFile)
        try directory.lock()
        try directory.checkUpgradeHold()
        let keyring = try await seal.keyring(of: directory)
        let identity = try NodeIdentity.read(from: directory.identityFile, keyring: keyring)
        let store: StateStore
        do {
            if let damageRecord = DamageRecord(in: directory), damageRecord.repair == nil {
                throw StateDamage(cause: damageRecord.cause)
            }
            store = try directory.openStore(keyring: keyring, region: try directory.region(), schema: Main.schema)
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
        let departed = try RecoveryFile.read(for: data.settings).dismissingSurvivor(in: store)
        let otherVoters = try data.store.nodes().filter {
            $0.id != identity.node && $0.id != departed && survey.membership.isVoter($0.id)
        }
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
        let fork = RecoveryRecord.Fork(
            timeline: try store.timeline().id, committedIndex: survey.commit.raw, lastIndex: survey.last.index.raw,
            lastTerm: survey.last.term.raw)
        var plan = RecoveryPlan(
            identity.node, survey, reachableNodes: reachableNodes, regions: try store.pairedClusters().map(\.name))
        plan.isRescue = departed != nil
        if plan.blockedReason == nil, !plan.isRescue {
            let progress = ProgressLine("Comparing with the backup")
            defer { progress.end() }
            plan.backup = try await BackupSurvey(
                of: store, at: fork, isSalvage: false, flags: backup.settingValues.merging(s3.settingValues) { $1 },
                node: directory, scratch: directory, sealKeyFile: sealPath, now: WallClock.now)
        }
        let isRecovered = confirmation.isConfirmed && plan.blockedReason == nil
        var failure: CommandFailure?
        if isRecovered {
            try await refounding.takeOver(at: WallClock.now, then: plan.backup?.commands ?? [])
        } else if !confirmation.isDryRun, !plan.isOnlyMemberAlready {
            failure =
                plan.blockedReason.map { CommandFailure("nothing was changed: \($0)") } ?? confirmation.missingConsent()
        }
        let startCommand = directory.startCommand(
            sealKeyFile: sealPath, api: ownRecord.apiAddress, peers: ownRecord.peerAddress)
        let text = plan.text(isRecovered: isRecovered, startCommand: startCommand)
        try CommandReport(plan.report(isRecovered: isRecovered), verbatim: ColouredText(text), failure: failure)
            .print(as: format)
    }
}
