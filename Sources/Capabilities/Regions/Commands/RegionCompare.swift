internal import ArgumentParser
internal import AuditRecords
internal import CommandLine
internal import Crypto
internal import Encodings
internal import Operator
internal import RegionLinks
internal import Replicas
internal import State

/// `conclave region compare`: verifies a region now, and overwrites what differs once the operator agrees.
struct RegionCompare: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "compare",
        abstract: "Check that another region has what this one has delivered, and repair it.",
        discussion: """
            Run it in the primary. What loses nothing is repaired at once; the rest is shown, and needs your consent. \
            --dry-run lists both, and repairs nothing. Exit status 1 if differences remain.

            Example:
              conclave region compare eu-west-1 --data-dir /var/lib/conclave
            """)

    @OptionGroup var node: LocalNodeOptions
    @OptionGroup var consent: PlanConfirmation

    @Argument(help: "The other region.")
    var region: String

    func run() async throws {
        guard consent.plan == nil || consent.confirmation.hasConsentFlag else {
            throw CommandFailure("--plan goes with --accept-data-loss")
        }
        var report = try compare(accepting: nil)
        if node.format == .text {
            FileHandles.print(report.text)
        } else if !report.isRepairable || !consent.confirmation.isConfirmed {
            FileHandles.print(JSONText.line(report))
        }
        if report.isRepairable, try consent.confirmation.confirm(typing: report.region, node.format) {
            let result = try compare(accepting: consent.plan?.trimmed ?? report.plan)
            guard !result.isRepairable else {
                throw CommandFailure(
                    "the differences have changed meanwhile; run the command again, "
                        + "and if that recurs, stop the clients that change what it lists")
            }
            report.isRepaired = true
            FileHandles.print(
                node.format == .json ? JSONText.line(report) : "Region \(report.region) gets this region's state.\n")
        }
        guard report.automaticRepairs.isEmpty, report.differences.allSatisfy({ report.isRepaired && !$0.isOrphan })
        else { throw ExitCode(1) }
    }

    private func compare(accepting plan: String?) throws -> ComparisonReport {
        try consent.confirmation.isDryRun
            ? node.send(PreviewComparisonRequest(region: region.trimmed))
            : node.send(CompareRegionRequest(region: region.trimmed, acceptedPlan: plan))
    }
}

/// The differences that a verification has not repaired by itself.
struct ComparisonReport: Codable, Sendable {
    var region: String
    var differences: [Difference]
    var plan: String
    var isRepaired = false
    /// In a dry run, the differences that a real run would repair without consent. They are not part of ``plan``.
    var automaticRepairs: [Difference] = []

    var isRepairable: Bool { !differences.allSatisfy(\.isOrphan) }

    var text: String {
        guard !differences.isEmpty || !automaticRepairs.isEmpty else {
            return "Region \(region) equals this one, apart from queued changes.\n"
        }
        var automatic = DifferenceList(limit: DifferenceList.textItemsMax)
        for difference in automaticRepairs { automatic.append(difference) }
        let lists = automatic.text(title: "Replicas whose repair needs no consent") + differences.text(itemsMax: .max)
        return
            "Region \(region) differs from this one.\(isRepairable ? " A repair overwrites it; values stay recoverable there." : "")\n"
            + lists
            + (differences.contains(where: \.isOrphan)
                ? "\nReplicas without a primary stay as they are; 'conclave status' shows their fix.\n" : "\n")
            + (isRepairable ? "This is plan \(plan).\n" : "")
    }
}

/// Compares a region with this one, and repairs what loses nothing.
struct CompareRegionRequest: AdminRequest {
    let region: String
    /// The ID of the plan whose other repairs the operator has confirmed.
    let acceptedPlan: String?

    static let path = ["comparison", "_0", "compare"]
    static let impact = AdminImpact.needsConsent
    var timeoutSeconds: Int { 600 }
    var auditFields: AuditFields? {
        AuditFields(
            acceptedPlan == nil ? .read : .write, ReplicasAuditAction.compareRegion,
            ["region": region, "plan": acceptedPlan])
    }

    func answer(on node: NodeContext) async throws -> ComparisonReport {
        try await node.regionHandler().compare(with: region, acceptedPlan: acceptedPlan)
    }
}

/// Compares a region with this one, and repairs nothing.
struct PreviewComparisonRequest: AdminRequest {
    let region: String

    static let path = ["comparison", "_0", "preview"]
    static let impact = AdminImpact.harmless
    var timeoutSeconds: Int { 600 }
    var auditFields: AuditFields? { AuditFields(.read, ReplicasAuditAction.compareRegion, ["region": region]) }

    func answer(on node: NodeContext) async throws -> ComparisonReport {
        try await node.regionHandler().compare(with: region, isDryRun: true)
    }
}

extension RegionHandler {
    func compare(with region: String, acceptedPlan: String? = nil, isDryRun: Bool = false) async throws
        -> ComparisonReport
    {
        func failure(_ reason: String) -> CommandFailure {
            CommandFailure("cannot compare: \(reason)")
        }
        try validateName(region)
        try await localCluster.handle.catchUp()
        guard let record = try localCluster.store.replicas.region(region) else {
            throw failure("no region '\(region)' is paired; 'conclave region list' shows those that are")
        }
        guard !record.isPaused else { throw failure("region \(region) is paused; 'conclave status' shows what to do") }
        let revertFailure = failure(
            "this cluster has started from older disks or a lagging node; 'conclave status' shows what to do")
        let plan = acceptedPlan.flatMap { Digest(hex: $0.utf8.span.bytes) }
        let purpose: ComparisonPurpose = isDryRun ? .dryRun : .verification
        guard let all = try await localCluster.compare(with: region, for: purpose, acceptedPlan: plan) else {
            if try localCluster.store.revert() != nil || localCluster.store.comparisons.hasRollbackNotice(from: region)
            {
                throw revertFailure
            }
            throw failure("region \(region) does not answer; 'conclave region list' shows why")
        }
        guard all.first?.effects.contains(.clusterRolledBack) != true else { throw revertFailure }
        let differences = all.filter { !$0.effects.isEmpty }
        return ComparisonReport(
            region: region, differences: differences, plan: differences.digest.hex,
            automaticRepairs: all.filter(\.effects.isEmpty))
    }
}
