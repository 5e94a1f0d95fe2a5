import Backups
import Keyring
import State

extension LogGenerator {
    func generateBackups() throws {
        let propose = proposer(of: BackupCommand.self)
        try propose(30, .setSchedule(nil))
        try propose(
            80, .setSchedule(BackupSchedule(intervalSeconds: 3_600, keptCount: number(1...9), isContinuous: chance(40)))
        )
        try propose(50, .registerSeal(activeNode().id, RootSeal(kind: "file", wrappedKey: bytes())))
        try propose(50, .succeeded(pick([.save, .drill])))
        try propose(50, .failed(pick([.save, .drill]), uniqueName()))
        try propose(50, .startSeries)
        try propose(50, .flush)
        try propose(50, .recordForeignWriter(seriesStart: Timestamp(millisecondsSince1970: 1_770_000_000_000)))
    }
}
