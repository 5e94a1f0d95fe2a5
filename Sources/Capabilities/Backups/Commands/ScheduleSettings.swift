package import Operator

/// The backup schedule as `conclave apply` declares it.
package struct ScheduleSettings: Codable, Equatable, Sendable {
    package static let intervalSecondsMax: Int64 = 366 * 86_400
    package static let keptCountDefault: UInt32 = 14
    static let copyWarning =
        "this cluster stays a restored copy. If it shares the original's place for backups, a restore "
        + "must then name a snapshot. If the original is gone, run 'conclave operator resume'."

    package let intervalSeconds: UInt32
    package let keptCount: UInt32
    package let isContinuous: Bool

    package init(intervalSeconds: UInt32, keptCount: UInt32, isContinuous: Bool) {
        self.intervalSeconds = intervalSeconds
        self.keptCount = keptCount
        self.isContinuous = isContinuous
    }
}

extension BackupQueries {
    package func scheduleSettings() throws -> ScheduleSettings? {
        try record().schedule.map {
            ScheduleSettings(
                intervalSeconds: $0.intervalSeconds, keptCount: $0.keptCount, isContinuous: $0.isContinuous)
        }
    }
}

extension AdminClient {
    /// - Returns: Warnings.
    package func set(_ schedule: ScheduleSettings) throws -> [String] {
        try send(
            ScheduleSnapshotsRequest(
                intervalSeconds: schedule.intervalSeconds, keptCount: schedule.keptCount,
                isContinuous: schedule.isContinuous))
        let status = try send(GetBackupStatusRequest())
        return (status.nodeProblem.map { ["this node cannot save snapshots: \($0)"] } ?? [])
            + (status.isCopy == true ? [ScheduleSettings.copyWarning] : [])
    }
}
