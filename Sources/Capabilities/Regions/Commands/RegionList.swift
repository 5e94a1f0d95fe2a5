internal import CommandLine
internal import Encodings
internal import Operator
internal import Replicas
internal import State

/// The answer to ``ListRegionsRequest``.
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
        /// How many of the pending changes are shared accounts. Nil if the caller may not see that.
        var pendingAccounts: Int?
        var lagSeconds: Double
        var endpoints: [String]
        /// This cluster's most recent takeover from the region.
        var promotion: Takeover?
        /// Whether the region has taken over from this one, and this one has not rejoined yet.
        var needsRejoin: Bool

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
            if needsRejoin { return .bad }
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
                row.region, row.needsRejoin ? "rejoin" : row.state.rawValue, "\(row.pendingChanges)",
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
        let rejoins = regions.filter(\.needsRejoin).map { row in
            "Region \(row.region) has taken over, and this region serves old values. Run: \(ClusterPermissions.Hold.takenOver.command(region: row.region))\n"
        }
        let table = TextTable.coloured(["REGION", "STATE", "WAITING", "LAG", "ENDPOINTS"], rows) {
            $1 == 1 ? regions[$0].colour : nil
        }
        return "\(table)\((rejoins + problems + accounts + promotions).joined())"
    }
}
