/// The one advice of each hold. Findings, errors, the log and commands all take it from here.
extension ClusterPermissions.Hold {
    private static let dataDirectoryOption = " --data-dir DIRECTORY"

    /// The command that ends the hold or, if none does, the one that shows what to do.
    ///
    /// - Parameter region: The other region, for a hold that concerns one.
    package func command(region: String? = nil) -> String {
        let argument = region.map { " \($0)" } ?? ""
        return switch self {
        case .copy, .reverted, .resumeUnfinished, .clockJumped, .regionAwaitsResume: "conclave operator resume"
        case .takenOver: "conclave region rejoin" + argument
        case .regionPaused: "conclave region resume" + argument
        case .rotationDormant: "conclave rotation resume"
        case .standbyUnconfirmed: "conclave rotation resume --without-standby"
        case .superseded, .regionAhead: "conclave status"
        }
    }

    /// The advice as a finding gives it, with the placeholder `DIRECTORY`.
    package func advice(region: String? = nil) -> String {
        let command = command(region: region) + Self.dataDirectoryOption
        return switch self {
        case .superseded:
            "Point the clients at the successor. List the writes here since the time that it was "
                + "restored or recovered to, with 'conclave audit export --since TIME | grep readOnly.:false'. "
                + "Copy what it lacks, as with 'conclave secret copy' and an access key, or from a snapshot, and repeat there what was revoked here. "
                + "Then stop this cluster."
        // A rehearsal that stores no timeline also counts as an unfinished resume.
        case .copy, .resumeUnfinished: "In a rehearsal, nothing. If the original is gone for good: \(command)"
        case .reverted: "If this is a clone and its original still runs, stop this one. Otherwise: \(command)"
        case .clockJumped: "If that date is wrong, set the clocks of all nodes. If it is right: \(command)"
        case .takenOver, .regionAwaitsResume, .regionPaused: command
        case .regionAhead: "Wait until the regions have been compared, and look again: \(command)"
        case .rotationDormant: "Stop the former primary's runners, start one here, and run: \(command)"
        case .standbyUnconfirmed: "Restore the link. If you know that the region has not taken over: \(command)"
        }
    }

    /// The advice for an error, a log line or a page, whose reader has no data directory filled in.
    package func fixText(region: String? = nil) -> String {
        "The operator's fix: " + advice(region: region).replacing(Self.dataDirectoryOption, with: "")
    }

    /// Says what is held back, why, and how the operator ends that.
    ///
    /// - Parameter effect: A clause such as "No function runs".
    package func message(_ effect: String, region: String? = nil) -> String {
        "\(effect), because \(self). \(fixText(region: region))"
    }
}
