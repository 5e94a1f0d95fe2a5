internal import CommandLine
internal import ParameterStore
internal import Secrets
internal import State

/// The planned or completed rejoin of secrets that another region took over while this one was lost: the JSON form of a
/// `RejoinPlan`. Nodes of release 0.8.0 omit the optional fields.
struct RegionRejoin: RegionPlan, Sendable {
    struct Secret: Codable, Sendable {
        var account: String
        var name: String
        /// Versions that were never replicated to the new primary.
        var lostVersions: [String]
        var removedVersions: [String]?
        var keptVersionCount: Int?
    }

    struct Parameter: Codable, Sendable {
        var account: String
        var name: String
        /// Versions that were never replicated to the new primary.
        var lostVersions: [Int64]
    }

    var region: String
    var secrets: [Secret]
    /// Nodes of release 0.9.0 omit this field too.
    var parameters: [Parameter]?
    /// The accounts whose users, roles and policies are replaced.
    var accounts: [String]
    var keepsHistory: Bool?
    var isDone: Bool
    var plan: String?

    init(_ rejoin: RejoinPlan, region: String, isDone: Bool) {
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
        self.isDone = isDone
        plan = RegionHandler.id(ofPlan: rejoin.digest)
    }

    var text: String {
        let secretCountText = resourceCountText(secrets: secrets.count, parameters: parameters?.count ?? 0)
        let accountsText = accounts.map {
            "The users, roles and policies of the account \($0) will be as region \(region) has them.\n"
        }.joined()
        if isDone {
            let removesVersions = secrets.contains { $0.removedVersions?.isEmpty != true }
            return (removesVersions ? table : "") + "\(secretCountText) here will follow region \(region).\n"
                + accountsText
        }
        let historyText =
            keepsHistory == true
            ? "Their versions stay here, without labels. Those under REMOVED may have to make room: a secret has at most 100."
            : "Their history is not kept: every version is removed here, unless region \(region) has a label on it."
        return table + """
            Region \(region) has taken over \(secretCountText). They can be read here as they were, and not be changed.
            When they follow region \(region), they get its values, labels, tags and policies.
            \(historyText)
            To keep one as a secret of its own, call StopReplicationToReplica on it before.

            """ + parametersText + accountsText
    }

    private var parametersText: String {
        guard let parameters, !parameters.isEmpty else { return "" }
        let rows = parameters.map { parameter in
            let versions = parameter.lostVersions.map(\.description).joined(separator: ", ")
            return [parameter.account, parameter.name, versions.isEmpty ? "-" : versions]
        }
        let fate =
            keepsHistory == true
            ? "stays in 'conclave region replaced list' for \(ReplacedParameter.divergedRecoveryWindowDays) days"
            : "loses them"
        return "\n" + TextTable.text(["ACCOUNT", "PARAMETER", "NEVER ARRIVED"], rows) + """
            Parameters get the versions of region \(region). One with versions that never arrived \(fate).
            To keep one as a parameter of its own, run 'conclave region standby detach' before.

            """
    }

    private var table: String {
        func list(_ versions: [String]) -> String { versions.isEmpty ? "-" : versions.joined(separator: ", ") }
        let rows: [[String]] = secrets.map { secret in
            let removed = secret.removedVersions.map(list) ?? "all"
            return [secret.account, secret.name, list(secret.lostVersions), "\(secret.keptVersionCount ?? 0)", removed]
        }
        return TextTable.text(["ACCOUNT", "SECRET", "NEVER ARRIVED", "KEPT", "REMOVED"], rows)
    }
}
