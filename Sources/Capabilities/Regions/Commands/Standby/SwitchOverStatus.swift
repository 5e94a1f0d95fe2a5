internal import Replicas
internal import Standby
internal import State

/// The plan, progress or result of a switch-over.
struct SwitchOverStatus: Codable, Sendable {
    enum State: String, Codable, Sendable {
        case planned, quiescing, fenced, handover, completed, aborted
    }

    var region: String
    /// Nil if no switch-over has been started.
    var id: String?
    var state: State
    var secrets: UInt64
    var parameters: UInt64
    var movesHome: Bool
    /// The third regions that follow the target afterwards.
    var followers: [String]
    /// The third regions that this region has rules for. The target does not adopt those rules.
    var otherStandbys: [String] = []
    /// The target's last reported findings about the rotation functions that it would run.
    var functionWarnings: [String] = []
    /// The keys and policies that differ between the regions. Nil in the answers to later steps.
    var accessWarnings: [String]?
    /// In a plan, the number of functions that the target gets, and can check, only once the switch-over begins.
    var uncheckedFunctions = 0
    /// The number of demoted resources that the target did not take over.
    var refused: UInt64 = 0
    /// Whether this region may have been restored from a snapshot, after which the switch-over went on.
    var mayBeRestoredCopy = false
    var waitingFor: String?
    /// What an operator must fix before the switch-over can continue.
    var problem: String?
    /// The ARNs of the secrets that ``problem`` names because their rotation is failing.
    var failingRotations: [String]

    init(to region: String, _ state: State, _ scope: SwitchOverScope, _ blocker: SwitchOverBlocker? = nil) {
        self.region = region
        self.state = state
        secrets = scope.secretCount
        parameters = scope.parameterCount
        movesHome = scope.movesHome
        followers = scope.followingRegions
        failingRotations = blocker?.failingRotations ?? []
        if blocker?.isTransient == true { waitingFor = blocker?.text } else { problem = blocker?.text }
    }

    init(_ switchOver: SwitchOver, _ blocker: SwitchOverBlocker? = nil) {
        let state: State =
            switch switchOver.phase {
            case .quiescing: .quiescing
            case .fenced: .fenced
            case .handover: .handover
            case .completed: .completed
            }
        self.init(to: switchOver.target, state, switchOver.scope, blocker)
        id = "\(switchOver.id)"
        refused = switchOver.refusedCount
    }

    var text: String {
        let counts =
            "\(secrets) secret\(secrets == 1 ? "" : "s") and \(parameters) parameter\(parameters == 1 ? "" : "s")"
        let roles = "the primary of \(counts)" + (movesHome ? ", and the home of the accounts" : "")
        let waiting = waitingFor.map { " Waiting for \($0)." } ?? ""
        var lines: [String]
        switch state {
        case .planned, .completed:
            guard secrets > 0 || parameters > 0 || movesHome else {
                return "Nothing is left to move to region \(region).\n"
            }
            let isDone = state == .completed
            lines = ["Region \(region) \(isDone ? "is now" : "would become") \(roles)."]
            if refused > 0 { lines = ["Region \(region) was handed \(counts), and refused \(refused) of them."] }
            lines += followers.map { "Region \($0) \(isDone ? "follows" : "would follow") it." }
            lines += otherStandbys.map {
                "Warning: secrets and parameters that are created in \(region) reach the standby \($0) only under a "
                    + "rule of \(region). Run there: conclave region standby add \($0)"
            }
            lines += functionWarnings.map { "Warning: \($0)" }
            if let accessWarnings, !accessWarnings.isEmpty {
                lines.append("Warning: in \(region), a switch-over ends the refusals that hold only for this region:")
                lines += accessWarnings.map { "  \($0)" }
            }
            if uncheckedFunctions > 0 {
                lines.append(
                    "Rotation functions that \(region) can check only once the switch-over begins: \(uncheckedFunctions)."
                )
            }
            if !isDone, uncheckedFunctions > 0 || !functionWarnings.isEmpty {
                lines.append("If \(region) cannot rotate with a function, the switch-over aborts before writes stop.")
            }
            if let waitingFor { lines.append("The switch-over would first wait for \(waitingFor).") }
            if isDone, movesHome {
                lines.append(
                    "Create accounts and deactivate root keys in \(region); here, that affects only this region.")
            }
            lines.append(
                isDone
                    ? "Move the DNS name to \(region), or point the programs that write at it. This region follows it, and still serves reads."
                    : "Their rotations move too, and need a runner in \(region). Nothing was changed.")
        case .quiescing: lines = ["No new rotation starts here.\(waiting)"]
        case .fenced: lines = ["Writes are stopped.\(waiting)"]
        case .handover: lines = ["Handing over.\(waiting)"]
        case .aborted: lines = ["The switch-over to \(region) is aborted. This region takes writes as before."]
        }
        return lines.map { $0 + "\n" }.joined()
    }
}
