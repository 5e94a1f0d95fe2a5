import Foundation
import Testing

@testable import Node

@Suite("Upgrade holds")
struct UpgradeHoldTests {
    @Test("the operator's latest setting wins, on any node and despite clock skew")
    func latestSettingWins() {
        var first = UpgradeHold()
        var second = UpgradeHold()
        func exchange() {
            first.merge(second)
            second.merge(first)
            #expect(first == second)
        }
        first.setHeld(true, at: 5_000)
        exchange()
        #expect(second.isHeld)
        second.setHeld(false, at: 1_000)
        exchange()
        #expect(!first.isHeld)
        // The operator sets the hold on a node that was disconnected in the meantime.
        var away = UpgradeHold()
        away.setHeld(true, at: 9_000)
        first.merge(away)
        #expect(first.isHeld)
    }

    @Test("a hold survives a restart, and a damaged file is an error")
    func file() throws {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("hold-\(UUID().uuidString)").path
        defer { try? FileManager.default.removeItem(atPath: path) }
        #expect(try UpgradeHold.read(path) == UpgradeHold())
        var hold = UpgradeHold()
        hold.setHeld(true)
        try hold.write(to: path)
        #expect(try UpgradeHold.read(path) == hold)
        for damaged in ["", "{}"] {
            try Data(damaged.utf8).write(to: URL(fileURLWithPath: path))
            #expect(throws: NodeProblem.self) { try UpgradeHold.read(path) }
        }
    }

    @Test("with a full disk, a peer's hold applies at once and is stored when the peer repeats it")
    func fullDisk() throws {
        let directory = FileManager.default.temporaryDirectory.appendingPathComponent("hold-\(UUID().uuidString)").path
        let path = directory + "/upgrade-hold"
        var store = try UpgradeHoldStore(path: path)
        #expect(throws: (any Error).self) { try store.setHeld(true) }
        #expect(!store.latest.isHeld)
        var peerHold = UpgradeHold()
        peerHold.setHeld(true)
        // The missing directory makes writes fail, which simulates a full disk.
        #expect(throws: (any Error).self) { try store.merge(peerHold) }
        #expect(store.latest == peerHold)
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: false)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        try store.merge(peerHold)
        #expect(try UpgradeHold.read(path) == peerHold)
    }
}
