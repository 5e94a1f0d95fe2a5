import RegionLinks
import ByteCodec
import LMDB
import Testing

@testable import Standby
@testable import Replicas
@testable import Rotation
@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("A switch-over loses no write, and never leaves two primaries")
struct SwitchOverTests {
    private static let names = ["requested", "ruled-1", "ruled-2"]
    private static let fenced = SwitchOverFailure.inProgress(target: "b").asFailure
    private static let refused = SwitchOverFailure.stepRefused.asFailure

    let a: RegionFixture
    let b: RegionFixture

    /// `a` is the home of the accounts, and has the primaries.
    init() throws {
        a = try RegionFixture("a")
        b = try RegionFixture("b")
        try a.pair(with: b)
        try a.apply(.setLevel(.newest, region: "b"))
        try b.apply(.setLevel(.newest, region: "a"))
        try a.apply(.accounts(.share(with: "b")))
        try b.apply(.accounts(.follow("a")))
        let session = try TestDelivery(from: a, to: b).session
        let part = AccountPart(isFirst: true, isLast: true, rows: [], rootKeys: [])
        try b.apply(.accounts(.storePart(part, from: "a", session: session)))
        try a.fixture.apply(.standby(.addRules(region: "b", [StandbyRule(prefix: "ruled")])))
        try a.create("requested", "0", replicas: ReplicaRequest([.init(region: "b")]))
        for name in Self.names.dropFirst() { try a.create(name, "0") }
        try a.create("local", "0")
        try a.drain(to: b)
    }

    private func fence() throws {
        try a.apply(switchOver: .begin(target: "b"))
        try a.advance(to: b)
        try #require(try a.store.standby.activeSwitchOver()?.phase == .fenced)
    }

    private func beginHandover() throws {
        try fence()
        try a.advance(to: b)
        try #require(try a.store.standby.activeSwitchOver()?.phase == .handover)
    }

    private func primaries(of name: String) throws -> [String] {
        try [a, b].filter { try $0.replication(name)?.primaryRegion == nil }.map(\.region)
    }

    @Test("the fence refuses only what would have to reach the target, until an abort")
    func fenceAndAbort() throws {
        try fence()
        for name in Self.names { #expect(try a.put(name, "v2").failure == Self.fenced) }
        #expect(try a.create("ruled-3", "0").failure == Self.fenced)
        #expect(try a.apply(.addReplicas(.of("local"), ReplicaRequest([.init(region: "b")]))).failure == Self.fenced)
        #expect(try a.put("local", "v2").failure == nil)
        #expect(try a.create("local-2", "0").failure == nil)
        try a.apply(switchOver: .abort(id: try #require(try a.store.standby.activeSwitchOver()).id))
        for name in Self.names { #expect(try a.put(name, "v2").failure == nil) }
    }

    @Test("the handover waits for the last change, and cannot be aborted")
    func handoverNeedsDrain() throws {
        _ = try a.put("ruled-1", "v2")
        try fence()
        try a.advance(to: b)
        #expect(try a.store.standby.activeSwitchOver()?.phase == .fenced)
        try a.drain(to: b)
        try a.advance(to: b)
        let switchOver = try #require(try a.store.standby.activeSwitchOver())
        #expect(switchOver.phase == .handover)
        #expect(try a.apply(switchOver: .abort(id: switchOver.id)).failure == Self.refused)
    }

    @Test("a source that becomes the home behind its fence hands the accounts over too")
    func homeMovesBehindFence() throws {
        let (source, target, home) = try (RegionFixture("a"), RegionFixture("b"), RegionFixture("c"))
        try home.addStandbys(source, target)
        try source.create("s", "0", replicas: ReplicaRequest([.init(region: "b")]))
        try source.apply(switchOver: .begin(target: "b"))
        let id = try #require(try source.store.standby.activeSwitchOver()).id
        try TestDelivery(from: source, to: target, channelTypes: [SwitchOverChannel.self]).drain()
        try source.apply(switchOver: .fence(id: id)).throwIfRefused()
        try source.apply(.beginPromotion(from: "c", number: 1))
        try TestDelivery(from: source, to: target, channelTypes: [SwitchOverChannel.self]).drain()
        try source.apply(switchOver: .beginHandover(id: id)).throwIfRefused()
        #expect(try source.store.sharedAccounts.home()?.region == "b")
    }

    @Test("the former primary follows without a rejoin, and keeps its versions")
    func formerPrimaryFollows() throws {
        for token in ["v2", "v3", "v4"] { _ = try a.put("ruled-1", token) }
        try a.drain(to: b)
        try beginHandover()
        try b.accept(try #require(try a.demoteAll()), from: a)
        _ = try b.put("ruled-1", "v5")
        try b.drain(to: a)
        #expect(try a.content("ruled-1") == b.content("ruled-1"))
        #expect(try a.fixture.record("ruled-1")?.versions.map(\.id.rawValue) == ["v1", "v2", "v3", "v4", "v5"])
        #expect(try a.store.replicas.takenOverCountByRegion().isEmpty)
        #expect(try [a, b].map { try $0.store.sharedAccounts.home()?.region } == ["b", "b"])
    }

    @Test("a repeated handover leaves alone the replica of a secret that was detached since")
    func repeatedAfterDetachment() throws {
        let name = ItemKind.secret.name
        try beginHandover()
        let handover = try #require(try a.demoteAll())
        try b.accept(handover, from: a)
        try a.apply(switchOver: .complete(id: try #require(try a.store.standby.activeSwitchOver()).id, refusedCount: 0))
        try b.deliver(to: a)
        try a.detach(.secret)
        try a.deliver(to: b)
        try b.delete(.secret)
        try b.deliver(to: a)
        try a.write(.secret, "v2")
        try a.deliver(to: b)
        try #require(try primaries(of: name) == ["a"] && b.replication(name) != nil)
        try b.accept(handover, from: a)
        #expect(try primaries(of: name) == ["a"])
    }

    @Test("a replica that is detached before its primary's demotion does not stall the handover")
    func detachedBeforeDemotion() throws {
        try beginHandover()
        try b.detach(.secret)
        try b.deliver(to: a)
        try a.deliver(to: b)
        try TestDelivery(from: a, to: b, channelTypes: [SwitchOverChannel.self]).drain()
        #expect(try a.store.standby.activeSwitchOver() == nil)
        #expect(try a.status(ItemKind.secret.name, in: "b") == .failed(.nameTaken))
    }

    @Test("a third replica that a detached target does not know becomes an orphan")
    func detachedAfterDemotion() throws {
        let (name, c) = (ItemKind.secret.name, try RegionFixture("c"))
        for region in [a, b] { try region.pair(with: c) }
        try a.apply(.addReplicas(.of(name), ReplicaRequest([.init(region: "c")])))
        try a.deliver(to: b, c)
        try beginHandover()
        let handover = try #require(try a.demoteAll())
        try b.detach(.secret)
        try b.accept(handover, from: a)
        try b.apply(.addReplicas(.of(name), ReplicaRequest([.init(region: "a")])))
        try b.deliver(to: a)
        try a.deliver(to: c)
        try c.deliver(to: a)
        #expect(try c.replication(name)?.origin?.orphanState == .noPrimary)
    }

    @Test("a target that has lost state takes nothing over")
    func changedHistory() throws {
        try beginHandover()
        var handover = try #require(try a.demoteAll())
        handover.historyID &+= 1
        #expect(try b.accept(handover, from: a).failure == RegionFailure.sessionEnded.asFailure)
        #expect(try primaries(of: "ruled-1").isEmpty)
    }

    @Test("a promotion in the source takes everything back", arguments: [false, true])
    func takeBack(hasTargetAccepted: Bool) throws {
        try beginHandover()
        let handover = try #require(try a.demoteAll())
        if hasTargetAccepted { try b.accept(handover, from: a) }
        try a.apply(switchOver: .endForPromotion(from: "b"))
        let plan = try a.store.replicas.promotionPlan(from: "b")
        #expect(plan.movesHome && plan.replicas.count == Self.names.count && plan.epoch > handover.epoch)
        try a.apply(.beginPromotion(from: "b", number: plan.epoch))
        for name in Self.names { try a.apply(.takeOver(.of(name))) }
        try b.drain(to: a)
        try a.drain(to: b)
        try b.accept(handover, from: a)
        for name in Self.names {
            #expect(try primaries(of: name) == ["a"])
            #expect(try a.put(name, "v2").failure == nil)
        }
    }

    @Test(
        "a handed-over rule that the other region lacks ends with a switch-over, but not with a promotion",
        arguments: [false, true])
    func removedRule(isPromotion: Bool) throws {
        try beginHandover()
        try b.accept(try #require(try a.demoteAll()), from: a)
        try a.completeSwitchOver()
        try b.drain(to: a)
        var record = try #require(try a.store.standby.records(.outgoing).first)
        #expect(record.handedOverRules == [StandbyRule(prefix: "ruled")])
        var row: [UInt8] = []
        record.write(to: &row)
        let decoded = try StandbyRecord(decoding: row.span.bytes)
        #expect(row.first == 3 && decoded == record)

        // `b` has announced no rule.
        if isPromotion {
            try a.apply(.beginPromotion(from: "b", number: 9))
        } else {
            let historyID = try #require(try a.store.replicas.region("b")).localHistoryID
            try a.accept(Handover(epoch: 9, historyID: historyID, movesHome: true, resources: []), from: b)
        }
        record.handedOverRules = []
        #expect(try a.store.standby.records(.outgoing) == (isPromotion ? [record] : []))
    }

    @Test("demoted resources are reported once no switch-over hands them over", arguments: [false, true])
    func withoutPrimary(isRefused: Bool) throws {
        try beginHandover()
        _ = try a.demoteAll()
        #expect(try a.store.switchOver.resourcesWithoutPrimary(limit: 10).isEmpty)
        #expect(try a.apply(.removeRegion(region: "b")).failure == Self.fenced)
        if isRefused {
            try a.completeSwitchOver(refusedCount: 1)
        } else {
            try a.apply(switchOver: .endForPromotion(from: "b"))
        }
        #expect(try a.store.switchOver.resourcesWithoutPrimary(limit: 10).count == Self.names.count)
    }

    @Test("accounts that do not fit into the target's list are compared too")
    func remainingAccounts() throws {
        try fence()
        let switchOver = try #require(try a.store.standby.activeSwitchOver())
        var state = try b.store.switchOver.targetState(
            for: try #require(try b.store.replicas.region("a")), needing: [], withAccounts: true)
        let accounts = state.accounts.map(\.account)
        let firstAccount = try #require(accounts.first)
        state.accounts = []
        #expect(
            try a.store.switchOver.report(for: switchOver, from: state).refusalReason == .accountBehind(firstAccount))
        state.remainingAccountsDigest = try b.store.switchOver.digest(ofAccounts: accounts)
        #expect(try a.store.switchOver.report(for: switchOver, from: state).refusalReason == nil)
    }

    @Test("a function that the target cannot use prevents the fence")
    func unusableFunction() throws {
        try a.apply(switchOver: .begin(target: "b"))
        let switchOver = try #require(try a.store.standby.activeSwitchOver())
        var state = try b.store.switchOver.targetState(
            for: try #require(try b.store.replicas.region("a")), needing: [], withAccounts: false)
        state.report.refusalReason = .functionUnusable(
            FunctionKey(account: StoreFixture.account, name: "f"), problem: "Fix the role.")
        let bytes = state.encode()
        let decoded = try SwitchOverTargetState(decoding: bytes.span.bytes)
        #expect(decoded == state)
        let report = try a.store.switchOver.report(for: switchOver, from: state)
        try a.apply(switchOver: .storeReport(id: switchOver.id, phase: .quiescing, report))
        #expect(try a.apply(switchOver: .fence(id: switchOver.id)).failure == Self.refused)
        let stored = try #require(try a.store.standby.activeSwitchOver())
        let blocker = try a.store.environment.read { txn in try a.store.switchOver.blocker(of: stored, in: txn) }
        #expect(blocker?.isTransient == false && blocker?.text.hasSuffix("Fix the role.") == true)
    }

    @Test("a function's copy needs no rotation that names it, but only during a switch-over")
    func functionCopyDuringSwitchOver() throws {
        let key = FunctionKey(account: StoreFixture.account, name: "f")
        let session = try TestDelivery(from: a, to: b).session
        for isActive in [true, false] {
            try b.apply(switchOver: .setIncoming(isActive, source: "a", session: session))
            let accepted = try b.store.environment.read { txn in
                try b.store.standby.acceptedFunctions(among: [key], from: "a", in: txn)
            }
            #expect(accepted.contains(key) == isActive)
        }
    }

    @Test("the stored and sent bytes are fixed")
    func formats() throws {
        func number(_ value: UInt64) -> [UInt8] {
            var bytes: [UInt8] = []
            bytes.write(value)
            return bytes
        }
        func encode(_ command: SwitchOverCommand) -> [UInt8] {
            var bytes: [UInt8] = []
            command.write(to: &bytes)
            return bytes
        }
        let report = SwitchOver.TargetReport(historyID: 3, highestEpoch: 0, refusalReason: .notPaired(with: "c"))
        let reportBytes = number(3) + [0, 0, 0, 0, 6, 1, 99]
        let handover = Handover(epoch: 0, historyID: 3, movesHome: true, resources: [])
        let handoverBytes = [0, 0, 0, 0] + number(3) + [1, 0]
        let commands: [(SwitchOverCommand, [[UInt8]])] = [
            (.begin(target: "b"), [[1, 1, 98]]),
            (.storeReport(id: 7, phase: .fenced, report), [[2], number(7), [2], reportBytes]),
            (.fence(id: 7), [[3], number(7)]), (.beginHandover(id: 7), [[4], number(7)]),
            (.demote(id: 7, []), [[5], number(7), [0]]),
            (.complete(id: 7, refusedCount: 1), [[6], number(7), number(1)]),
            (.abort(id: 7), [[7], number(7)]),
            (.setIncoming(true, source: "a", session: 7), [[8, 1, 1, 97], number(7)]),
            (.takeOver(source: "a", session: 7, handover), [[9, 1, 97], number(7), handoverBytes]),
            (.endForPromotion(from: "b"), [[10, 1, 98]]),
        ]
        for (command, parts) in commands {
            let body = Array(parts.joined())
            #expect(encode(command) == [40] + body)
            let decoded = try ByteReader.decode(body.span.bytes) { reader throws(DecodingFailure) in
                try SwitchOverCommand(tag: 40, from: &reader)
            }
            #expect(decoded == command)
        }
        #expect(
            [SwitchOverMessage.idle, .prepare([], needsAccounts: true, checksFunctions: false), .handOver(handover)].map
            { $0.encode() } == [
                [1], [2, 0, 1, 0], [3] + handoverBytes,
            ])

        let switchOver = SwitchOver(
            target: "b", id: 7, startedAt: StoreFixture.start, phase: .handover,
            scope: SwitchOverScope(secretCount: 4, parameterCount: 5, movesHome: true, followingRegions: ["c"]),
            report: report, demotedCount: 2)
        var time: [UInt8] = []
        time.write(StoreFixture.start)
        var row: [UInt8] = []
        switchOver.write(to: &row)
        let parts: [[UInt8]] = [
            [1, 1, 98], number(7), time, [3], number(4), number(5), [1, 1, 1, 99, 1], reportBytes, [0, 0, 0, 0],
            number(2), number(0),
        ]
        #expect(row == Array(parts.joined()))
        let decoded = try SwitchOver(decoding: row.span.bytes)
        #expect(decoded == switchOver)
    }
}

/// Takes the steps of the operator's command and of the ``SwitchOverChannel`` one at a time.
extension RegionFixture {
    @discardableResult
    fileprivate func apply(switchOver command: SwitchOverCommand) throws -> Outcome {
        try fixture.apply(.switchOver(command))
    }

    /// Finishes the backfill, and delivers the home of the accounts and all pending changes.
    fileprivate func drain(to target: RegionFixture) throws {
        while try store.standby.records(.outgoing).contains(where: { $0.backfill != nil }) {
            try fixture.apply(.standby(.backfill(region: target.region)))
        }
        try TestDelivery.all(from: self, to: target)
    }

    /// Asks the target whether it can take over, and tries to enter the next phase.
    fileprivate func advance(to target: RegionFixture) throws {
        guard let switchOver = try store.standby.activeSwitchOver(), !switchOver.hasBegunHandover else { return }
        let state = try target.store.switchOver.targetState(
            for: try #require(try target.store.replicas.region(region)), needing: [], withAccounts: true)
        let report = try store.switchOver.report(for: switchOver, from: state)
        try apply(switchOver: .storeReport(id: switchOver.id, phase: switchOver.phase, report))
        try apply(
            switchOver: switchOver.phase == .quiescing ? .fence(id: switchOver.id) : .beginHandover(id: switchOver.id))
    }

    /// - Returns: The handover to send; nil before the handover begins.
    fileprivate func demoteAll() throws -> Handover? {
        guard let switchOver = try store.standby.activeSwitchOver(),
            let batch = try store.switchOver.handoverBatch(of: switchOver, after: 0)
        else { return nil }
        try apply(switchOver: .demote(id: switchOver.id, batch.primaries))
        return try store.switchOver.handoverBatch(of: switchOver, after: 0).map { switchOver.handover(of: $0.demoted) }
    }

    @discardableResult
    fileprivate func accept(_ handover: Handover, from source: RegionFixture) throws -> Outcome {
        let session = try TestDelivery(from: source, to: self).session
        return try apply(switchOver: .takeOver(source: source.region, session: session, handover))
    }

    fileprivate func completeSwitchOver(refusedCount: UInt64 = 0) throws {
        if let id = try store.standby.activeSwitchOver()?.id {
            try apply(switchOver: .complete(id: id, refusedCount: refusedCount))
        }
    }
}
