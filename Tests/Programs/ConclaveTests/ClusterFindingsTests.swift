import Testing

@testable import Node
@testable import Operator
@testable import State

@Suite("Findings about cluster nodes")
struct ClusterFindingsTests {
    /// Returns the findings of three healthy nodes after `change`, each as its severity and code.
    private func findings(_ change: (inout ClusterStatus) -> Void = { _ in }) -> [String] {
        allFindings(change).map { "\($0.severity.rawValue) \($0.code)" }
    }

    private func allFindings(_ change: (inout ClusterStatus) -> Void) -> [Finding] {
        ClusterFindings(status(change), expectedIndex: 100).allFindings
    }

    private func status(_ change: (inout ClusterStatus) -> Void) -> ClusterStatus {
        let level = FeatureLevel.newest.rawValue
        let nodes = (1...3 as ClosedRange<UInt64>).map { id in
            ClusterStatus.NodeRow(
                id: id, peerAddress: "node-\(id):8444", apiAddress: "node-\(id):8443",
                role: id == 1 ? .leader : .follower, leader: 1, voter: true,
                applied: 100, certificateDays: 3, version: "0.9.0", levelMax: level, state: .active)
        }
        var status = ClusterStatus(
            clusterID: "c", region: "us-east-1", node: 1, leader: 1, term: 1, nodes: nodes, health: .healthy,
            toleratedLosses: 1, level: level, keys: .idle)
        change(&status)
        return status
    }

    @Test(arguments: [1, 2]) func `a removal is advised only while a majority can carry it out`(lostCount: Int) {
        let found = allFindings { status in
            for index in 1...lostCount { status.nodes[index].role = .unreachable }
        }
        #expect(found.contains { $0.advice.contains("cluster remove") } == (lostCount == 1))
    }

    @Test func `a node that is still joining is awaited instead of added again`() {
        let found = allFindings { status in
            status.toleratedLosses = 0
            status.nodes[2].voter = false
        }
        #expect(found.map(\.advice) == ["Wait for node 3 to finish joining. A new node counts once it has caught up."])
    }

    @Test func `a joining node that does not answer is not awaited`() {
        let found = allFindings { status in
            status.toleratedLosses = 0
            status.nodes[2].voter = false
            status.nodes[2].role = .unreachable
        }
        #expect(found.contains { $0.advice.hasPrefix("conclave cluster add") })
    }

    @Test func `a healthy cluster has no findings`() { #expect(findings() == []) }

    @Test func `a cluster that cannot serve is critical`() {
        func loseLeader(_ status: inout ClusterStatus, health: ClusterStatus.Health) {
            status.health = health
            status.leader = nil
            for index in status.nodes.indices { status.nodes[index].leader = nil }
        }
        let alone = findings {
            loseLeader(&$0, health: .noQuorum)
            for index in 1...2 { $0.nodes[index].role = .unreachable }
        }
        #expect(alone == ["critical no-majority", "warning node-unreachable", "warning node-unreachable"])
        #expect(findings { loseLeader(&$0, health: .noQuorum) } == ["critical no-leader"])
        #expect(findings { loseLeader(&$0, health: .degraded) } == ["critical no-leader"])
        #expect(findings { $0.toleratedLosses = 0 } == ["advice no-spare-node"])
    }

    @Test func `a node cut off from the leader reports no outage while another node follows the leader`() {
        let found = findings {
            $0.node = 2
            $0.leader = nil
            $0.nodes[0].role = .unreachable
            $0.nodes[0].leader = nil
            $0.nodes[1].leader = nil
        }
        #expect(found == ["warning node-unreachable"])
    }

    @Test func `a node that follows a leader reports no outage, however few peers it reaches`() {
        #expect(findings { $0.health = .noQuorum } == [])
    }

    @Test func `a node with a log conflict is not reported as merely lagging`() {
        let found = findings {
            $0.nodes[1].conflictIndex = 90
            $0.nodes[1].applied = 95
        }
        #expect(found == ["critical log-conflict"])
    }

    @Test func `each node fault has its own finding`() {
        #expect(findings { $0.nodes[1].role = .unreachable } == ["warning node-unreachable"])
        #expect(findings { $0.nodes[1].state = .leaving } == ["warning node-leaving"])
        #expect(findings { $0.nodes[1].applied = 99 } == ["warning node-lagging"])
        #expect(findings { $0.nodes[1].diskLow = true } == ["critical disk-low"])
        #expect(findings { $0.nodes[1].certificateDays = 2 } == ["critical node-certificate-expiring"])
        #expect(findings { $0.nodes[1].clock = ClockVerdict.wrong.rawValue } == ["critical clock-wrong"])
        #expect(findings { $0.nodes[1].clock = ClockVerdict.disputed.rawValue } == ["critical clocks-disputed"])
    }

    @Test func `a node that fails the read barrier has one finding, which names the cause if it is known`() {
        #expect(findings { $0.nodes[1].passesBarrier = false } == ["warning node-lagging"])
        let found = findings {
            $0.nodes[1].passesBarrier = false
            $0.nodes[1].cannotConnectTo = [1, 3]
            $0.nodes[1].applied = 99
        }
        #expect(found == ["warning node-cannot-connect"])
    }

    @Test func `a cluster that has a leader and completes no read is critical`() {
        let found = findings {
            $0.health = .noQuorum
            for index in $0.nodes.indices { $0.nodes[index].passesBarrier = false }
        }
        #expect(Set(found) == ["critical node-lagging"])
    }

    @Test func `a sealed node is not reported as unreachable`() {
        let found = findings {
            $0.nodes[1].role = .unreachable
            $0.nodes[1].sealed = true
        }
        #expect(found == ["warning node-sealed"])
    }

    @Test(arguments: [
        (0, false, "Wait a moment"), (0, true, "cluster upgrade --activate"), (1, false, "cluster remove --node 2"),
        (2, false, "cluster recover"),
    ])
    func `a cluster with old data says what it waits for`(silentCount: Int, isHeld: Bool, advice: String) {
        var old = status {
            $0.upgradeHeld = isHeld
            for index in 0..<silentCount { $0.nodes[index + 1].role = .unreachable }
        }
        #expect(Finding.upgradeNeeded(old) == nil)
        old.level = FeatureLevel.v0_12.rawValue
        #expect(Finding.upgradeNeeded(old)?.advice.contains(advice) == true)
    }

    @Test func `an upgrade is a warning only while its features are off`() {
        #expect(findings { $0.level = FeatureLevel.oldestServed.rawValue } == ["warning upgrade-unfinished"])
        #expect(findings { $0.nodes[1].version = "0.9.1" } == ["advice upgrade-unfinished"])
        #expect(findings { $0.upgradeHeld = true } == ["advice upgrade-held"])
    }
}
