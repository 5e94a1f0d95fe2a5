import Logging
import NIOCore
import Raft
import Testing

@testable import CommandLine

@testable import Encodings

@testable import Node

@testable import Operator

@testable import State

extension KeysReport {
    static let idle = KeysReport(term: 1, phase: "idle", waitingFor: [])
}

@Suite("Status output for operators")
struct StatusTests {
    private func row(_ id: UInt64, _ role: NodeRole, leader: UInt64?) -> ClusterStatus.NodeRow {
        ClusterStatus.NodeRow(
            id: id, peerAddress: "n\(id):1", apiAddress: "n\(id):2", role: role, leader: leader,
            voter: role != .learner,
            term: role == .unreachable ? nil : 1, version: "1", state: .active)
    }

    private func text(_ rows: [ClusterStatus.NodeRow], _ health: ClusterStatus.Health, toleratedLosses: Int?) -> String
    {
        ClusterTable.text(
            ClusterStatus(
                clusterID: "c", region: "r", node: 1, leader: rows.first { $0.role == .leader }?.id, term: 1,
                nodes: rows, health: health,
                toleratedLosses: toleratedLosses, level: FeatureLevel.newest.rawValue, keys: .idle)
        ).plainText
    }

    @Test("the status says how many more nodes may fail")
    func toleratedLosses() {
        let two = [row(1, .leader, leader: 1), row(2, .follower, leader: 1)]
        #expect(
            text(two, .healthy, toleratedLosses: 0).hasSuffix(
                "\nNo further node may be lost, or the cluster stops serving.\n"))
        #expect(text(two, .healthy, toleratedLosses: 1).hasSuffix("\nOne more node may be lost.\n"))
        #expect(text(two, .healthy, toleratedLosses: 2).hasSuffix("\n2 more nodes may be lost.\n"))
        #expect(
            text(two, .noQuorum, toleratedLosses: nil).hasSuffix("reach each other and have a leader.\n"))
        #expect(
            text([two[0], row(2, .unreachable, leader: nil)], .noQuorum, toleratedLosses: nil).hasSuffix(
                "when more than half of the voting nodes answer.\n"))
    }

    @Test(
        "a node far behind the leader makes the cluster degraded",
        arguments: [(UInt64(4_000), ClusterStatus.Health.healthy), (UInt64(3_999), .degraded)])
    func behind(applied: UInt64, expected: ClusterStatus.Health) {
        func status(_ id: NodeID, _ role: Role, applied: UInt64) -> NodeStatus {
            var facts = NodeBoard.Facts()
            facts.role = role
            facts.leader = NodeID(1)
            facts.commit = LogIndex(5_000)
            facts.applied = LogIndex(applied)
            var status = NodeStatus(
                facts, id: id, diskFreeByteCount: nil, isDiskLow: false, certificateNotAfter: 0, version: "1",
                stateHashes: [])
            status.hasPassedProbe = true
            status.heard = [1, 2].filter { $0 != id.raw }
            return status
        }
        let view = ClusterView(
            localStatus: status(NodeID(1), .leader, applied: 5_000),
            peerStatuses: [status(NodeID(2), .follower, applied: applied)])
        let rows = [row(1, .leader, leader: 1), row(2, .follower, leader: 1)]
        #expect(NodeContext.health(view, [NodeID(1), NodeID(2)], rows) == expected)
    }

    @Test(
        "the status names nodes whose audit trail is failing, or off while others have one",
        arguments: [
            ([.off, .off], "lost.\n"), ([.on, .on], "lost.\n"), ([.on, nil], "lost.\n"),
            ([.on, .off], "lost.\nNode 2 keeps no audit trail, and others do. 'conclave status' says what to do.\n"),
            ([.failing, .on], "lost.\nNode 1 cannot write its audit trail. Its log says why.\n"),
        ] as [([AuditTrailStatus?], String)])
    func trails(states: [AuditTrailStatus?], end: String) {
        var rows = [row(1, .leader, leader: 1), row(2, .follower, leader: 1)]
        rows[0].audit = states[0]
        rows[1].audit = states[1]
        #expect(text(rows, .healthy, toleratedLosses: 1).hasSuffix(end))
    }

    @Test(
        "the status says whether an upgrade is held",
        arguments: [(false, "an upgrade is under way."), (true, "an upgrade is held.")])
    func upgrade(isHeld: Bool, expected: String) {
        var node = row(1, .leader, leader: 1)
        node.levelMax = FeatureLevel.newest.rawValue
        var status = ClusterStatus(
            clusterID: "c", region: "r", node: 1, leader: 1, term: 1, nodes: [node], health: .healthy,
            level: FeatureLevel.oldestServed.rawValue, upgradeHeld: isHeld, keys: .idle)
        #expect(ClusterTable.text(status).plainText.contains(expected))
        status.level = FeatureLevel.newest.rawValue
        status.migrating = true
        #expect(ClusterTable.text(status).plainText.contains("still being migrated"))
    }

    @Test("the status avoids Raft terminology")
    func roles() {
        let roles: [(NodeRole, UInt64?)] = [
            (NodeRole(Role.preCandidate), nil), (.candidate, nil), (.follower, nil), (.learner, 1), (.recovering, 1),
            (.unreachable, nil),
        ]
        let shown = text(roles.enumerated().map { row(UInt64($0), $1.0, leader: $1.1) }, .degraded, toleratedLosses: 0)
        #expect(["andidate", "learner", "recovering", "unreachable"].allSatisfy { !shown.contains($0) }, "\(shown)")
        #expect(shown.split(separator: "\n").count(where: { $0.contains("looks for a leader") }) == 3)
    }

    @Test("a node whose release cannot run beside this one is named", arguments: [("0.12.0", true), ("0.13.0", false)])
    func tooOldNode(version: String, isTooOld: Bool) {
        var node = row(1, .leader, leader: 1)
        node.version = version
        let status = ClusterStatus(
            clusterID: "c", region: "r", node: 1, leader: 1, term: 1, nodes: [node], health: .healthy,
            level: FeatureLevel.v0_12.rawValue, keys: .idle)
        #expect((UpgradeReport(status).tooOldNode != nil) == isTooOld)
    }

    @Test("a hold is reported even before an upgrade starts")
    func hold() {
        func text(held: Bool, migrating: Bool = false) -> String {
            UpgradeReport(
                ClusterStatus(
                    clusterID: "c", region: "r", node: 1, leader: 1, term: 1, nodes: [row(1, .leader, leader: 1)],
                    health: .healthy,
                    level: FeatureLevel.newest.rawValue, upgradeHeld: held, migrating: migrating, keys: .idle)
            ).text
        }
        #expect(text(held: false).hasSuffix("There is nothing to do.\n"))
        let end = "The nodes are still migrating their data, and serve meanwhile. There is nothing to do.\n"
        #expect(text(held: false, migrating: true).hasSuffix(end))
        #expect(
            text(held: true, migrating: true).contains("still migrating")
                && text(held: true, migrating: true).contains("is held"))
        #expect(
            text(held: true).hasSuffix("The next upgrade is held. To end the hold, run this command with --activate.\n")
        )
    }

    @Test(
        "the printed start command uses the addresses given for the new node",
        arguments: [
            ("127.0.0.1:1", "--listen 127.0.0.1:1"), ("[2001:db8::1]:1", "--listen [2001:db8::1]:1"),
            ("localhost:1", "--listen localhost:1"),
            ("node-1.example:1", "--listen 0.0.0.0:1 --api-advertise node-1.example:1"),
        ])
    func startCommand(address: String, flags: String) throws {
        let api = try #require(NodeAddress(address))
        let peers = try #require(NodeAddress("10.0.0.1:2"))
        let directory = DataDirectory(path: "/d")
        #expect(
            directory.startCommand(sealKeyFile: directory.sealKeyFile, api: api, peers: peers)
                == "conclave serve --data-dir '/d' \(flags) --peer-listen 10.0.0.1:2")
        #expect(directory.startCommand(sealKeyFile: "/k", api: api, peers: peers).contains(" --seal-key-file '/k' "))
    }

    @Test("addresses are logged as host:port", arguments: [("127.0.0.1", "127.0.0.1:8443"), ("::1", "[::1]:8443")])
    func addresses(host: String, expected: String) throws {
        #expect(try SocketAddress(ipAddress: host, port: 8443).hostAndPort == expected)
        #expect(try SocketAddress(unixDomainSocketPath: "/a").hostAndPort == nil)
    }
}
