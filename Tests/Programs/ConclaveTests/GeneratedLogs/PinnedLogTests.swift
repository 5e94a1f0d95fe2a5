import Foundation
import Testing

@testable import State

/// The rules of a released level never change, or its logs would replay to another state.
@Suite("Pinned logs of the frozen levels")
struct PinnedLogTests {
    private static let levels = (0...FeatureLevel.newest.rawValue).map { FeatureLevel(rawValue: $0) }
    private static let pinnedLevels = levels.filter { FileManager.default.fileExists(atPath: PinnedLog.path(of: $0)) }
    private static let levelToRecord = ProcessInfo.processInfo.environment["CONCLAVE_PIN_LEVEL"].flatMap { UInt16($0) }

    /// The newest level is frozen once its release has a sample.
    @Test func everyFrozenLevelHasAPinnedLog() {
        let missing = Self.levels.filter { level in
            let sample = "\(PinnedLog.releasesFolder)/\(level.release ?? "").tar.xz"
            return (level < .newest || FileManager.default.fileExists(atPath: sample))
                && !Self.pinnedLevels.contains(level)
        }
        #expect(missing.isEmpty, "record each with its release's code: see docs/develop/formats.md")
    }

    @Test(arguments: pinnedLevels.map(\.rawValue))
    func aPinnedLogReplaysToItsStateHash(level: UInt16) throws {
        let log = try PinnedLog(level: FeatureLevel(rawValue: level))
        let hashes = try log.replay()
        if let (pinned, _) = zip(log.entries, hashes).first(where: { !$1.starts(with: $0.hashPrefix) }) {
            let advice = "keep the old rule or encoding, and put the new one behind the newest level"
            Issue.record("entry \(pinned.entry.index) leads to another state; \(advice): \(pinned.entry.content)")
        }
        #expect(hashes.last == log.stateHash)
    }

    /// Run this at a release's commit, with the release's level in `CONCLAVE_PIN_LEVEL`.
    @Test(.enabled(if: levelToRecord != nil, "on request: set CONCLAVE_PIN_LEVEL"))
    func recordPinnedLog() throws {
        let level = FeatureLevel(rawValue: try #require(Self.levelToRecord))
        let path = PinnedLog.path(of: level)
        try #require(!FileManager.default.fileExists(atPath: path), "a pinned log is never recorded again")
        let log = try LogGenerator.generateLog(seed: 1, level: level)
        try #require(log.coverage.missing == [])
        try PinnedLog(log, level: level).write(to: path)
        let stored = try PinnedLog(level: level)
        #expect(try stored.replay().last == stored.stateHash)
    }
}
