import ClusterIdentity
import Crypto
import Foundation
import Keyring
import Raft
import Testing

@testable import Node
@testable import Operator
@testable import State
@testable import StateSupport
@testable import WriteAheadLog

/// Replays the logs that each release's own executable wrote, which `Tests/Clients/support/samples` describes.
///
/// If this fails, a rule of `apply` or the encoding of a row was changed for a frozen level: see ``FeatureLevel``.
@Suite("The logs in the samples of all releases")
struct SampleLogTests {
    /// What a release reported about a node.
    private struct Report: Decodable {
        var stateHash: String
        /// Nil for the sample's single node, which was hashed at ``singleNodeHashIndex``.
        var stateHashIndex: UInt64?
    }

    private struct RegionReports: Decodable {
        var primary: Report
        var standby: Report
    }

    /// `ENTRIES` in `Tests/Clients/support/release.py`.
    private static let singleNodeHashIndex: UInt64 = 128
    private static let releasedLevels = (0...FeatureLevel.newest.rawValue).filter {
        $0 < FeatureLevel.newest.rawValue || FileManager.default.fileExists(atPath: sample(of: .newest))
    }

    private static func sample(of level: FeatureLevel) -> String {
        "\(PinnedLog.releasesFolder)/\(level.release ?? "").tar.xz"
    }

    @Test(arguments: releasedLevels)
    func everyLogOfASampleReplaysToItsStateHash(level rawLevel: UInt16) throws {
        let level = FeatureLevel(rawValue: rawLevel)
        let folder = try StateDirectory()
        defer { withExtendedLifetime(folder) {} }
        let tar = try Process.run(
            URL(fileURLWithPath: "/usr/bin/env"), arguments: ["tar", "-xJf", Self.sample(of: level), "-C", folder.path])
        tar.waitUntilExit()
        try #require(tar.terminationStatus == 0)

        var reports = [".": try told(Report.self, in: folder.path)]
        if level >= .v0_10 {
            let regions = try told(RegionReports.self, in: folder.path + "/regions")
            reports["regions/primary"] = regions.primary
            reports["regions/standby"] = regions.standby
        }
        if level >= .v0_11 {
            for name in try FileManager.default.contentsOfDirectory(atPath: folder.path + "/recoveries") {
                for (region, report) in try told([String: Report].self, in: "\(folder.path)/recoveries/\(name)") {
                    reports["recoveries/\(name)/\(region)"] = report
                }
            }
        }
        for (node, report) in reports {
            let index = report.stateHashIndex ?? Self.singleNodeHashIndex
            #expect(try replayLog(in: "\(folder.path)/\(node)", through: index) == report.stateHash, "\(node)")
        }
    }

    private func told<Value: Decodable>(_ type: Value.Type, in folder: String) throws -> Value {
        let decoder = JSONDecoder()
        decoder.keyDecodingStrategy = .convertFromSnakeCase
        return try decoder.decode(type, from: Data(content(of: folder + "/told.json")))
    }

    /// Returns the state hash after an entry. The replay begins with an empty state, or with a restored node's first.
    private func replayLog(in folder: String, through index: UInt64) throws -> String {
        let data = DataDirectory(path: folder + "/data")
        let keyring = try Keyring.open(path: data.keyringFile, seal: SealKey(keyFile: data.sealKeyFile))
        let initialState = folder + "/initial-state"
        try FileManager.default.createDirectory(atPath: initialState, withIntermediateDirectories: true)
        let store = try data.openStore(
            keyring: keyring, region: data.region(), schema: GeneratedLog.schema, at: initialState)

        let node = try NodeIdentity.read(from: data.identityFile, keyring: keyring).node
        let log = try OpenedLog.open(data.nodeSettings(keyring: keyring, node: node)).log
        let first = LogIndex(try store.committedIndex() + 1)
        let entries = log.readForBackup(from: first, through: LogIndex(index), byteCountMax: .max)
        try #require(entries.last?.index.raw == index)
        let segment = LogSegment(lastIndex: index, entries: entries.map { Applier.Entry($0) }, stateHash: nil)
        try #require(try store.replay([segment], until: .index(index)))
        return try store.committedStateHash().hex
    }
}
