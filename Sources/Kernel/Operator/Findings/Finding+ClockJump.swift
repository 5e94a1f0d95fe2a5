internal import Encodings
package import State

extension SteadyClock {
    /// Describes a jump to `now`, such as "365 days ahead"; nil if there is none.
    package func jumpText(at now: Timestamp) -> String? {
        steadyTime(ifJumpedTo: now).map { steadyTime in
            let days = (abs(now.millisecondsSince1970 - steadyTime.millisecondsSince1970) + 43_200_000) / 86_400_000
            return "\(days) \(days == 1 ? "day" : "days") \(now > steadyTime ? "ahead" : "back")"
        }
    }

    /// - Parameter now: The majority's time. A single wrong clock is the finding `clock-wrong`.
    func findings(at now: Timestamp?) -> [Finding] {
        guard let now, let jump = jumpText(at: now) else { return [] }
        let date = UTCTime(millisecondsSince1970: now.millisecondsSince1970).text.prefix(10)
        let note =
            latestTime(now) > now
            ? " Rotations keep their dates, and new recovery windows are longer by as much."
            : " If that date is wrong, set the clocks soon: sessions and approvals that begin now keep their late end."
        return [
            Finding(
                ClusterFindingCode.clockJumped,
                text: "The clocks have jumped \(jump), and show \(date). Scheduled deletions and pruning by age wait."
                    + note,
                advice: ClusterPermissions.Hold.clockJumped.advice())
        ]
    }
}
