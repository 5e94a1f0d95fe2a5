internal import AuditRecords
internal import CommandLine
internal import Encodings
internal import Operator
internal import Replicas
internal import Standby
internal import State

/// The requests that `conclave region` sends to a running node.
enum RegionRequest: AdminRequestEnum {
    /// The response body is a ``RegionList``.
    case list
    /// The response body contains the token.
    case createToken(validSeconds: Int64)
    case add(RegionPairing)
    /// The response body is a `ResumePlan` if a restore had paused the region.
    case setPaused(Bool, region: String)
    /// The response body is a ``RegionRemoval``.
    case remove(region: String)
    /// The response body is a ``RegionPromotion``. Without `acceptsLoss` this is a dry run. If `plan` is set, the
    /// promotion runs only if the current plan still has that ID.
    case promote(from: String, acceptsLoss: Bool, plan: String?)
    /// The response body is a ``RegionRejoin``. Without `acceptsLoss` this is a dry run.
    case rejoin(region: String, acceptsLoss: Bool, discardsHistory: Bool?, plan: String?)
    /// The response body is a ``ReplacedSecrets``. Nodes of release 0.9.0 ignore the prefix, and those before 0.12.0
    /// ignore `warningsFor`, the ARN of an item to restore.
    case replacedSecrets(prefix: String?, warningsFor: String? = nil)
    case restoreReplaced(arn: String)
    /// The response body is a ``RegionAccounts``.
    case accounts
    case shareAccounts(with: String)
    case followAccounts(of: String)
    case replaceAccount(String, keepsHomeKeys: Bool?)
    case leaveAccounts

    static var jsonWrapperKey: String? { "region" }
    var timeoutSeconds: Int { if case .setPaused(false, _) = self { 600 } else { 60 } }

    var auditFields: AuditFields? {
        switch self {
        case .list, .accounts: nil
        case .createToken(let seconds):
            AuditFields(.write, ReplicasAuditAction.createRegionToken, ["validSeconds": "\(seconds)"])
        case .add(let pairing): AuditFields(.write, ReplicasAuditAction.addRegion, ["region": pairing.region])
        case .setPaused(let isPaused, let region):
            AuditFields(.write, isPaused ? ReplicasAuditAction.pauseRegion : .resumeRegion, ["region": region])
        case .remove(let region): AuditFields(.write, ReplicasAuditAction.removeRegion, ["region": region])
        case .promote(let region, let acceptsLoss, _):
            AuditFields(acceptsLoss ? .write : .read, ReplicasAuditAction.promoteRegion, ["from": region])
        case .rejoin(let region, let acceptsLoss, let discardsHistory, _):
            AuditFields(
                acceptsLoss ? .write : .read, ReplicasAuditAction.rejoinRegion,
                ["region": region, "discardHistory": discardsHistory == true ? "true" : nil])
        case .replacedSecrets: AuditFields(.read, ReplicasAuditAction.listReplacedSecrets)
        case .restoreReplaced(let arn): AuditFields(.write, ReplicasAuditAction.restoreReplacedSecret, ["secret": arn])
        case .shareAccounts(let region): AuditFields(.write, ReplicasAuditAction.shareAccounts, ["with": region])
        case .followAccounts(let region): AuditFields(.write, ReplicasAuditAction.followAccounts, ["of": region])
        case .replaceAccount(let account, let keepsHomeKeys):
            AuditFields(
                .write, ReplicasAuditAction.replaceAccount,
                keepsHomeKeys == true ? ["account": account, "keep_home_keys": "true"] : ["account": account])
        case .leaveAccounts: AuditFields(.write, ReplicasAuditAction.leaveAccounts)
        }
    }
}

/// The response body for ``RegionRequest/remove(region:)``. Nodes of release 0.8.0 send none.
struct RegionRemoval: Codable, Sendable {
    /// The number of secrets and accounts with pending changes that the removed region will never receive.
    var droppedChanges: Int
    /// Whether the two regions shared accounts until the removal. Nodes of release 0.9.0 omit this field.
    var wereAccountsShared: Bool?
}

/// The planned or completed takeover of a lost region's secrets: the JSON form of a `PromotionPlan`.
struct RegionPromotion: RegionPlan, Sendable {
    /// The lost region.
    var region: String
    /// The promotion's epoch, which rises with every takeover.
    var number: UInt32
    /// The number of replicas here that become primaries.
    var replicas: Int
    /// The number of parameters that do. Nodes of release 0.9.0 omit this field and the next three.
    var parameters: Int?
    /// The ARNs of the parameters that the promotion deletes, because they are past their expiration.
    var expiredParameters: [String]?
    /// The ARNs of the replicas whose primaries no longer exist.
    var orphans: [String]?
    /// The lost region's standby rules, which this region reverses.
    var adoptedRules: [Rule]?
    /// Whether this region becomes the home of the shared accounts.
    var movesHome: Bool
    /// The other regions that will replicate from this one.
    var followers: [String]
    /// The regions that also replicate from the lost region, but cannot switch to this one because they are not paired
    /// with it.
    var unpaired: [String]
    /// Whether rotations become dormant instead of disabled. Nodes of release 0.9.0 omit this field.
    var leavesRotationsDormant: Bool?
    /// Whether this region is a standby of the lost one. Nodes before release 0.12.0 omit this field.
    var isStandby: Bool?
    /// What the promotion would lose. This and the warnings exist only in a standby's plan, and are not part of its ID.
    var readiness: StandbyReport?
    var warnings: [String]?
    var isPromoted: Bool
    var plan: String?
    /// Whether the promotion ends an unfinished switch-over. Nodes of release 0.9.0 omit this field.
    var endsSwitchOver: Bool?
    /// This region's last takeover from the lost region, if nothing is left to take over.
    var lastPromotion: RegionList.Row.Takeover?
    /// This region's name, if it is the standby of a region that still answers, and neither has paused the other.
    var switchOverTarget: String?
    /// What is left to do, once promoted. Nodes before release 0.12.0 omit this field.
    var nextSteps: [String]?

    var isEmpty: Bool { replicas == 0 && parameters ?? 0 == 0 && !movesHome }

    var hasChanges: Bool { !isEmpty || endsSwitchOver == true }

    struct Rule: Codable, Equatable {
        /// Nil for all accounts.
        var account: String?
        var prefix: String
    }

    var text: String {
        let switchOverText =
            "The unfinished switch-over with region \(region) \(isPromoted ? "has ended" : "will end").\n"
        return (endsSwitchOver == true ? switchOverText : "") + takeoverText
    }

    private var takeoverText: String {
        guard !isEmpty else {
            guard let lastPromotion else { return "Nothing here follows region \(region).\n" }
            return "Promotion \(lastPromotion.number) already took over from region \(region) at \(lastPromotion.at). "
                + "Nothing is left to take over.\n"
        }
        let secrets = resourceCountText(secrets: replicas, parameters: parameters ?? 0)
        var lines = [
            "Promotion \(number): this region \(isPromoted ? "has taken" : "will take") over \(secrets) from region \(region)."
        ]
        if movesHome {
            lines.append("It \(isPromoted ? "is" : "will be") home to the accounts, and shares all that it has.")
        }
        lines += followers.map {
            "Region \($0) will follow this one: labels, tags and policies there become as they are here."
        }
        lines += unpaired.map {
            "Region \($0) follows \(region) too, and will not follow this one: the two are not paired."
        }
        lines += (expiredParameters ?? []).map {
            "\($0) has expired, and is deleted once this region is its primary. Read it before, if you need it."
        }
        lines += (orphans ?? []).map { "\($0) has no primary in \(region) any more, and is taken over too." }
        if let adoptedRules, !adoptedRules.isEmpty {
            lines += adoptedRules.map { rule in
                let names = rule.prefix.isEmpty ? "all names" : "the prefix \(rule.prefix.debugDescription)"
                let accounts = rule.account.map { "account \($0)" } ?? "all accounts"
                return
                    "New secrets and parameters will replicate to \(region), by its rule for \(names) in \(accounts)."
            }
            lines.append(
                "This region's own existing ones are not copied until you add the rule with 'conclave region standby add \(region)'."
            )
        }
        if replicas > 0, nextSteps == nil || leavesRotationsDormant != true {
            lines.append(
                leavesRotationsDormant == true
                    ? "After the promotion, these secrets do not rotate until you run 'conclave rotation resume' here."
                    : "A promotion switches the rotation of these secrets off. RotateSecret here switches it on.")
        }
        if !isPromoted {
            lines.append("Changes that have not arrived here are lost.")
            lines.append(
                "If \(region) is only cut off, it still accepts writes until the link is back, and still rotates. "
                    + "Stop its nodes and its runners first."
            )
        }
        if isStandby == true {
            lines.append(
                "Once \(region) learns of the promotion, it fails /health and answers 503 for what it has lost, until you run 'conclave region rejoin' there."
            )
        }
        lines += (warnings ?? []).map { "Warning: \($0.asOneLine)" }
        if let switchOverTarget {
            lines.append(
                "Region \(region) still answers. If it can take writes, and was not restored or recovered, "
                    + "a switch-over also moves its last changes. Run this there instead: conclave region switch-over --to \(switchOverTarget)"
            )
        }
        if let nextSteps {
            lines += ["", "Left to do:"] + nextSteps.enumerated().map { "\($0 + 1). \($1.asOneLine)" }
        }
        return (readiness.map { "What this region lacks:\n\($0.details.plainText)\n" } ?? "")
            + lines.map { $0 + "\n" }.joined()
    }
}

/// Returns a text like "2 secrets and 1 parameter", which mentions parameters only if there are any.
func resourceCountText(secrets: Int, parameters: Int) -> String {
    let secretsText = secrets == 1 ? "1 secret" : "\(secrets) secrets"
    let parametersText = parameters == 1 ? "1 parameter" : "\(parameters) parameters"
    return parameters == 0 ? secretsText : secrets == 0 ? parametersText : "\(secretsText) and \(parametersText)"
}

/// The arguments of `conclave region add`: the region to pair with, and how to reach and authenticate it.
struct RegionPairing: Codable, Sendable {
    var region: String
    /// Peer addresses of the remote region's nodes.
    var endpoints: [String]
    /// Addresses at which the remote region can dial this cluster. Nil means the nodes' peer addresses; empty means it
    /// cannot dial.
    var ownEndpoints: [String]?
    /// `RegionToken.key`, in hex.
    var tokenKey: String
    /// The SHA-256 hash of the remote CA certificate, taken from the token, in hex.
    var authority: String
}

/// The response body for ``RegionRequest/list``.
struct RegionList: Codable, Sendable {
    struct Row: Codable, Sendable {
        enum State: String, Codable, Sendable {
            case linked, paused
            /// The remote region dials this cluster, so this cluster cannot check whether the link is up.
            case dials
            /// Replication is blocked; ``Row/problem`` has the reason.
            case waits
        }

        var region: String
        /// Spelled `Id` because the snake-case decoder converts `cluster_id` that way.
        var clusterId: String
        var state: State
        var problem: String?
        /// The number of changes that the region has not confirmed. `lagSeconds` is the age of the oldest.
        var pendingChanges: Int
        /// How many of the pending changes are shared accounts. Nodes of release 0.8.0 omit this field.
        var pendingAccounts: Int?
        var lagSeconds: Double
        var endpoints: [String]
        /// This cluster's most recent takeover from the region.
        var promotion: Takeover?
        /// Whether the region has taken over from this one, and this one has not rejoined yet. Nodes of release 0.8.0
        /// omit this field.
        var needsRejoin: Bool?

        struct Takeover: Codable, Sendable {
            /// The promotion's epoch, which rises with every takeover.
            var number: UInt32
            var at: String

            init(_ promotion: Promotion) {
                number = promotion.epoch
                at = UTCTime(millisecondsSince1970: promotion.at.millisecondsSince1970).text
            }
        }

        init(_ overview: RegionHandler.PairedRegionStatus) {
            let record = overview.record
            region = record.region.name
            clusterId = record.region.clusterID
            state =
                record.isPaused
                ? .paused : overview.problem != nil ? .waits : record.region.endpoints.isEmpty ? .dials : .linked
            problem = overview.problem
            needsRejoin = overview.needsRejoin
            pendingChanges = overview.lag.changeCount
            pendingAccounts = overview.lag.accountCount
            lagSeconds = overview.lag.seconds
            endpoints = record.region.endpoints.map(\.description)
            promotion = record.lastPromotion.map(Takeover.init)
        }

        var colour: ColouredText.Colour {
            if needsRejoin == true { return .bad }
            return switch state {
            case .linked, .dials: .good
            case .paused: .warning
            case .waits: .bad
            }
        }
    }

    var regions: [Row]

    var text: ColouredText {
        guard !regions.isEmpty else {
            return "No region is paired with this one. 'conclave region token create --help' says how to begin.\n"
        }
        let rows = regions.map { row in
            [
                row.region, row.needsRejoin == true ? "rejoin" : row.state.rawValue, "\(row.pendingChanges)",
                "\(Int(row.lagSeconds)) s",
                row.endpoints.isEmpty ? "-" : row.endpoints.joined(separator: ", "),
            ]
        }
        let problems = regions.compactMap { row in row.problem.map { "\(row.region) \($0)\n" } }
        let accounts = regions.filter { $0.pendingAccounts ?? 0 > 0 }.map { row in
            "Changes of accounts wait for \(row.region): keys and rights that were revoked here still work there.\n"
        }
        let promotions = regions.compactMap { row in
            row.promotion.map { "Promotion \($0.number) took over from \(row.region) at \($0.at).\n" }
        }
        let rejoins = regions.filter { $0.needsRejoin == true }.map { row in
            "Region \(row.region) has taken over, and this region serves old values. Run: \(ClusterPermissions.Hold.takenOver.command(region: row.region))\n"
        }
        let table = TextTable.coloured(["REGION", "STATE", "WAITING", "LAG", "ENDPOINTS"], rows) {
            $1 == 1 ? regions[$0].colour : nil
        }
        return "\(table)\((rejoins + problems + accounts + promotions).joined())"
    }
}
