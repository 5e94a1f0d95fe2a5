internal import CommandLine
internal import LMDB
internal import ParameterStore
internal import Replicas
internal import Secrets
internal import State

/// The planned or completed rejoin of secrets that another region took over while this one was lost: the JSON form of a
/// `RejoinPlan`.
struct RegionRejoin: RegionPlan, Sendable {
    struct Secret: Codable, Sendable {
        var account: String
        var name: String
        /// Versions that were never replicated to the new primary.
        var lostVersions: [String]
        var removedVersions: [String]
        var keptVersionCount: Int
    }

    struct Parameter: Codable, Sendable {
        var account: String
        var name: String
        /// Versions that were never replicated to the new primary.
        var lostVersions: [Int64]
    }

    var region: String
    var secrets: [Secret]
    var parameters: [Parameter]
    /// The accounts whose users, roles and policies are replaced.
    var accounts: [String]
    var keepsHistory: Bool
    var isDone: Bool
    var plan: String
    /// What the other region has deleted or replaced here, and is still recoverable. Not part of the plan's ID, since it
    /// has already happened.
    var deleted: [ReplacedSecrets.Row]
    /// Whether this region has paused the other, and so cannot ask it for its values.
    var isPaused: Bool?
    var localRegion: String
    /// This region's last takeover from the other one.
    var lastPromotion: RegionList.Row.Takeover?
    /// Whether this region follows the other since a takeover that is later than ``lastPromotion``.
    var hasRejoined = false
    /// Whether the other region has taken over the accounts, which needs a rejoin even if none of them differs.
    var isHomeSuperseded: Bool
    /// This region's standby rules that the new primary has not announced. The rejoin keeps them, since it cannot tell
    /// a rule that was removed there from one that never arrived.
    var unmatchedRules: [RegionPromotion.Rule] = []
    var differences: [Difference]
    /// Whether the other region has taken part in finding the ``differences``.
    var isCompared: Bool
    var isCopy: Bool
    /// Whether this region's sign-in sessions and access requests end.
    var endsSessions: Bool
    /// True if the other region says that it has taken over, and its announcement has not arrived; otherwise nil.
    var isTakeoverPending: Bool?
    /// True if the other region could not be asked whether it has taken over; otherwise nil.
    var isTakeoverUnknown: Bool?
    /// True if no paired region has that name; otherwise nil.
    var isUnpaired: Bool?

    /// Reads every replaced secret and parameter, so it blocks the calling thread.
    init(_ rejoin: RejoinPlan, region: String, isDone: Bool, in store: StateStore) throws {
        self.region = region
        secrets = rejoin.secrets.map {
            Secret(
                account: $0.account.description, name: $0.secret.name.rawValue,
                lostVersions: $0.undeliveredVersions.map(\.rawValue),
                removedVersions: $0.removedVersions.map(\.rawValue), keptVersionCount: $0.keptVersionCount)
        }
        parameters = rejoin.parameters.map {
            Parameter(
                account: $0.id.account.description, name: $0.id.name.displayName, lostVersions: $0.undeliveredVersions)
        }
        accounts = rejoin.accounts.map(\.description)
        keepsHistory = rejoin.keepsHistory
        endsSessions = rejoin.endsSessions
        differences = rejoin.differences
        isCompared = rejoin.isCompared
        isCopy = try store.timeline().role == .copy
        self.isDone = isDone
        plan = RegionHandler.id(ofPlan: rejoin.digest)
        deleted = try store.replicas.deletionsAfterTakeover(by: region)
        let record = try store.replicas.region(region)
        if record == nil { isUnpaired = true }
        isPaused = record?.isPaused
        localRegion = store.scope.region
        lastPromotion = record?.lastPromotion.map { .init($0) }
        let home = try store.sharedAccounts.home()
        isHomeSuperseded = home?.region == region && home?.isTakenOver == true
        hasRejoined =
            try isEmpty && store.replicas.follows(region, sinceEpoch: max(record?.lastPromotion?.epoch ?? 0, 1))
        if isEmpty, !hasRejoined, !isCopy, try store.standby.hasUndeliveredTakeover(by: region) {
            isTakeoverPending = true
        }
        let announcedRules = try store.standby.records(.incoming).first { $0.region == region }?.rules ?? []
        let localRules = try store.standby.records(.outgoing).first { $0.region == region }?.rules ?? []
        unmatchedRules = localRules.filter { !isEmpty && !announcedRules.contains($0) }
            .map { .init(account: $0.account?.description, prefix: $0.prefix) }
    }

    var isEmpty: Bool {
        secrets.isEmpty && parameters.isEmpty && accounts.isEmpty && !differences.contains(where: \.isLoss)
    }

    var hasChanges: Bool { !isEmpty || isHomeSuperseded }

    var obstacle: String? {
        guard !hasChanges else { return nil }
        if isUnpaired == true { return "region \(region) is not paired; check the name with 'conclave region list'" }
        if isTakeoverPending == true || isTakeoverUnknown == true && !hasRejoined {
            return "no promotion of region \(region) is known here yet; restore the link, and run this command again"
        }
        return lastPromotion != nil && !hasRejoined ? "this region is the one that took over; rejoin in \(region)" : nil
    }

    var text: String {
        (isEmpty ? emptyPlanText : planText) + sessionsText + differencesText + deletedText + unmatchedRulesText
            + pausedText + doneText
    }

    private var sessionsText: String {
        guard hasChanges, endsSessions else { return "" }
        guard isDone else { return "All sign-in sessions and access requests of this region will end.\n" }
        return "All sign-in sessions and access requests of this region have ended.\n"
            + "If you offboarded somebody in \(region), repeat that here, to list what they read in this region.\n"
    }

    private var doneText: String {
        guard isDone, !isEmpty, isPaused != true else { return "" }
        return "This region has rejoined \(region), which now sends its changes.\n"
    }

    /// Lists every difference, since the operator's consent covers only what the plan names.
    private var differencesText: String {
        let text = differences.text(itemsMax: .max)
        guard hasChanges, !isCompared else { return text }
        return text + "Warning: Region \(region) does not answer, so the regions were not "
            + "compared. A rejoin may revert further changes that were made here, including revocations.\n"
    }

    private var unmatchedRulesText: String {
        guard !unmatchedRules.isEmpty else { return "" }
        let commands = unmatchedRules.map { rule in
            let options =
                (rule.account.map { " --account \($0)" } ?? "")
                + (rule.prefix.isEmpty ? "" : " --prefix=\(rule.prefix.asShellWord)")
            let note = options.isEmpty ? "  # the rule for all names; this also removes the other rules here" : ""
            return "  conclave region standby remove \(region)\(options)\(note)\n"
        }
        return "Warning: This region has standby rules that \(region) does not have. They stay in force, and a "
            + "switch-over can bring them back to \(region). To remove them, run here:\n" + commands.joined()
    }

    private var accountsOnlyText: String { "The accounts here will follow region \(region).\n" }

    private var emptyPlanText: String {
        guard !isHomeSuperseded else { return accountsOnlyText }
        guard isUnpaired != true else {
            return "Warning: This region is not paired with \(region), so nothing can rejoin it. Check the name with "
                + "'conclave region list'.\n"
        }
        guard isTakeoverPending != true else {
            return "Warning: Region \(region) has taken over, but its announcement has not arrived, so nothing can "
                + "rejoin yet. Check the link with 'conclave region list' in both regions, and run this command again.\n"
        }
        let text =
            isTakeoverUnknown == true
            ? "Warning: Region \(region) could not be asked whether it has taken over, so nothing can rejoin yet. If "
                + "it was promoted, check the link with 'conclave region list' in both regions, and run this command again.\n"
            : "Nothing here waits to rejoin region \(region).\n"
        guard !hasRejoined else { return text + "This region has already rejoined it.\n" }
        guard let lastPromotion else { return text }
        return text + "This region took over from \(region) at \(lastPromotion.at). "
            + "If \(region) has not rejoined since, run this on a node there: conclave region rejoin \(localRegion)\n"
    }

    private var deletedText: String {
        guard !deleted.isEmpty else { return "" }
        return "\n" + TextTable.text(["DELETED", "KEPT UNTIL"], deleted.map { [$0.arn, $0.deletionDate] })
            + "Region \(region) has deleted or replaced these. To recover one: conclave region replaced restore ARN\n"
    }

    private var pausedText: String {
        if isCopy { return "Warning: No rejoin can finish yet: \(RegionHandler.copyReason).\n" }
        guard isPaused == true else { return "" }
        return "Warning: Region \(region) is paused here, so no rejoin can finish until you run: "
            + "conclave region resume \(region)\n"
    }

    private var planText: String {
        let secretCountText = resourceCountText(secrets: secrets.count, parameters: parameters.count)
        let accountsText = accounts.map {
            "The users, roles and policies of the account \($0) will be as region \(region) has them.\n"
        }.joined()
        if secrets.isEmpty, parameters.isEmpty { return accounts.isEmpty ? accountsOnlyText : accountsText }
        if isDone {
            let removesVersions = secrets.contains { !$0.removedVersions.isEmpty }
            return (removesVersions ? table : "") + "\(secretCountText) here will follow region \(region).\n"
                + accountsText
        }
        guard !secrets.isEmpty else {
            return "Region \(region) has taken over \(secretCountText).\n" + parametersText + accountsText
        }
        let historyText =
            keepsHistory
            ? "Their versions stay here, without labels. The versions under REMOVED may be deleted, since a secret has at most 100."
            : "Their history is not kept: every version is removed here, unless region \(region) has a label on it."
        return table + """
            Region \(region) has taken over \(secretCountText). They are kept here as they were, and cannot be changed.
            After the rejoin, they get the values, labels, tags and policies of region \(region).
            \(historyText)
            To keep a secret independent of \(region), call StopReplicationToReplica on it before you rejoin.

            """ + parametersText + accountsText
    }

    private var parametersText: String {
        guard !parameters.isEmpty else { return "" }
        let rows = parameters.map { parameter in
            let versions = parameter.lostVersions.map(\.description).joined(separator: ", ")
            return [parameter.account, parameter.name, versions.isEmpty ? "-" : versions]
        }
        let fate =
            keepsHistory
            ? "stays in 'conclave region replaced list' for \(ReplacedParameter.divergedRecoveryWindowDays) days"
            : "loses those versions"
        return "\n" + TextTable.text(["ACCOUNT", "PARAMETER", "NEVER ARRIVED"], rows) + """
            Parameters get the versions of region \(region). A parameter with versions that never arrived \(fate).
            To keep a parameter independent of \(region), run 'conclave region standby detach' before you rejoin.

            """
    }

    private var table: String {
        func list(_ versions: [String]) -> String { versions.isEmpty ? "-" : versions.joined(separator: ", ") }
        let rows: [[String]] = secrets.map {
            [$0.account, $0.name, list($0.lostVersions), "\($0.keptVersionCount)", list($0.removedVersions)]
        }
        return TextTable.text(["ACCOUNT", "SECRET", "NEVER ARRIVED", "KEPT", "REMOVED"], rows)
    }
}

extension ReplicaQueries {
    /// Whether the accounts or any resource follow `region` since a takeover with at least this epoch.
    fileprivate func follows(_ region: String, sinceEpoch epoch: UInt32) throws -> Bool {
        if let home = try store.sharedAccounts.home(), home.region == region, home.promotionEpoch >= epoch {
            return !home.isTakenOver
        }
        var isFollowing = false
        try store.environment.read { txn in
            try forEachReplication(in: txn) { row in
                guard case .replica(let origin) = row.replication, origin.region == region else { return }
                // A rejoined replica has the request index 0, and may lack the epoch, until its first delivery.
                if origin.requestIndex == 0 || origin.promotionEpoch >= epoch { isFollowing = true }
            }
        }
        return isFollowing
    }

    /// Omits the ordinary deletions of a rule's replicas, which have a shorter recovery window.
    fileprivate func deletionsAfterTakeover(by region: String) throws -> [ReplacedSecrets.Row] {
        var rows = try replacedSecrets().filter {
            $0.region == region && $0.deletionDate >= $0.replacedAt.adding(days: ReplacedSecret.recoveryWindowDays)
        }.map { ReplacedSecrets.Row(store.secrets.arn(of: $0.record), $0) }
        try forEachReplacedParameter { replaced in
            let fullWindowEnd = replaced.replacedAt.adding(days: ReplacedParameter.divergedRecoveryWindowDays)
            if replaced.region == region, replaced.deletionDate >= fullWindowEnd {
                rows.append(ReplacedSecrets.Row(replaced, in: store.scope))
            }
            return .continue
        }
        return rows
    }
}
