internal import Operator
internal import State

extension StateStore {
    /// How long a switch-over may take before its finding is critical.
    private static let switchOverMillisecondsMax: Int64 = 60_000

    /// Reports unfinished switch-overs from and to this region.
    func switchOverFindings(at now: Timestamp) throws -> [Finding] {
        func finding(_ region: String, since: Timestamp, _ text: String, advice: String) -> Finding {
            Finding(
                "switch-over-unfinished",
                since.adding(milliseconds: Self.switchOverMillisecondsMax) < now ? .critical : .warning,
                subject: "region \(region)", text: text, advice: advice, since: since, gracePeriod: .seconds(10))
        }
        var findings = try incomingSwitchOvers().map {
            finding(
                $0.source, since: $0.startedAt,
                "The switch-over from region \($0.source) is unfinished, so neither region may be taking writes. "
                    + "Run the command on a node there. If that region is lost, use 'conclave region promote' here.",
                advice: "conclave region switch-over --to \(scope.region) --data-dir ITS_DIRECTORY")
        }
        if let switchOver = try activeSwitchOver() {
            let target = switchOver.target
            let effect = switchOver.phase == .quiescing ? "starts no rotation of" : "refuses writes to"
            let alternative =
                switchOver.isReleased
                ? "If that region is lost, use 'conclave region promote' here." : "To end it instead, add --abort."
            findings.append(
                finding(
                    target, since: switchOver.startedAt,
                    "The switch-over to region \(target) is unfinished, and this region \(effect) what moves there. "
                        + alternative,
                    advice: "conclave region switch-over --to \(target) --data-dir DIRECTORY"))
        }
        return findings
    }
}
