import Foundation
import Keyring
import Testing

@testable import Crypto
@testable import KMS
@testable import Operator
@testable import ParameterStore
@testable import State
@testable import StateSupport

@Suite("Applying parameter commands")
struct ParameterRuleTests {
    private let fixture: StoreFixture
    private let day = ParameterPolicy.Period(count: 1, unit: .days)

    init() throws { fixture = try StoreFixture() }

    private func counts() throws -> ParameterCounts? { try fixture.store.parameters.counts().first?.counts }

    @Test func `a hundred versions are kept, and a label on the oldest blocks writes`() throws {
        for number in 1...101 { #expect(try fixture.write("a", "\(number)") == .answered(.version(Int64(number)))) }
        #expect(try fixture.history("a") == (2...101).map(String.init) && fixture.rowCount("parameterVersions") == 99)
        #expect(try fixture.change(.label(.of("a"), version: 1, ["x"])) == .refused(.versionNotFound(1)))
        try fixture.change(.label(.of("a"), version: 2, ["x"]))
        #expect(try fixture.write("a") == .refused(.oldestVersionHasLabel(2)))
        #expect(
            try fixture.change(.label(.of("a"), version: nil, ["x", "y"]))
                == .answered(.labelled(version: 101, .string, from: [2, nil])))
        #expect(try fixture.write("a") == .answered(.version(102)))
    }

    @Test func `a write validated against outdated settings is refused`() throws {
        try fixture.write("a") { $0.settings.allowedPattern = "v" }
        #expect(
            try fixture.write("a") {
                $0.previousSettings = .plain
                $0.settings = .plain
            } == .refused(.outdated))
        #expect(try fixture.write("a") { $0.previousSettings = nil } == .refused(.outdated))
        #expect(try fixture.write("a") { $0.overwrites = false } == .refused(.alreadyExists))
        #expect(try fixture.write("b") { $0.previousSettings = .plain } == .refused(.outdated))
        #expect(try fixture.history("a") == ["v"] && fixture.parameter("b") == nil)
    }

    @Test func `a write authorized against outdated tags is refused`() throws {
        let id = try ParameterID.of("a")
        let tags = [Tag(key: TagKey("team"), value: "blue")]
        func delete(knowing tags: [State.Tag]) throws -> Outcome {
            let permit = Permit(accountRevisions: [], resourceFingerprint: Digest(tagsOfParameters: [tags]))
            return try fixture.apply(
                Mutation(
                    account: id.account, at: fixture.now, keyTerm: 1, permit: permit,
                    command: .parameters(.delete([id]))))
        }
        try fixture.write("a") { $0.tags = tags }
        #expect(try delete(knowing: []) == .failed(.accessChanged))
        #expect(try delete(knowing: tags) == .answered(.deleted([.string])))
    }

    @Test func `a deletion is refused if a parameter got a KMS key after it was authorized`() throws {
        let ids: [ParameterID] = try [.of("a"), .of("b")]
        let key = KeyGeneration(key: KeyID(account: ids[1].account, uuidValue: 1), number: 0)
        try fixture.write("a")
        try fixture.write("b") { $0.value = .underKMSKey(reference: key.reference, blob: [1]) }
        #expect(try fixture.change(.delete(ids, expectingNoKey: ids)) == .failed(.accessChanged))
        #expect(try fixture.change(.delete(ids, expectingNoKey: [ids[0]])) == .answered(.deleted([.string, .string])))
    }

    @Test func `a deletion leaves only removal records for watchers, and updates the counts`() throws {
        try fixture.write("a")
        try fixture.write("b")
        try fixture.write("a") {
            $0.settings = .advanced
            $0.policies = [ParameterPolicy(rule: .noChangeNotification(after: day))]
        }
        #expect(try counts() == ParameterCounts(standard: 1, advanced: 1))
        #expect(
            try fixture.change(.delete([.of("a"), .of("b"), .of("c")])) == .answered(.deleted([.string, .string, nil])))
        #expect(try counts() == ParameterCounts())
        #expect(
            try ["parameters", "parameterVersions", "parameterPolicies", "parameterRemovals"].map(fixture.rowCount) == [
                0, 0, 0, 3,
            ])
        fixture.jumpClock(days: 2)
        let later = fixture.now
        #expect(try PolicyEnforcer.commands(in: fixture.store, at: later, prunesTombstones: true).isEmpty)
        fixture.store.steadyClock.confirm(later)
        for (account, command) in try PolicyEnforcer.commands(in: fixture.store, at: later, prunesTombstones: true) {
            try fixture.apply(command, account: account, at: later)
        }
        #expect(try fixture.rowCount("parameterRemovals") == 1)
    }

    @Test func `policies use the mutation's time, and a write restarts the no-change period`() throws {
        let id = try ParameterID.of("a")
        let start = fixture.now
        let rules: [ParameterPolicy.Rule] = [
            .expiration(start.adding(days: 9)), .expirationNotification(before: day), .noChangeNotification(after: day),
        ]
        func finished() throws -> [Bool]? { try fixture.parameter("a")?.currentVersion.policies.map(\.isFinished) }
        func due(at time: Timestamp) throws -> Int {
            try PolicyEnforcer.commands(in: fixture.store, at: time, prunesTombstones: false).count
        }
        func findings(at time: Timestamp) throws -> [String] {
            try ParameterFindings(store: fixture.store, now: time).all().map(\.code)
        }
        try fixture.write("a") {
            $0.settings = .advanced
            $0.policies = rules.map { ParameterPolicy(rule: $0) }
        }
        #expect(try due(at: start) == 0 && findings(at: start) == [])

        let late = start.adding(days: 9).adding(milliseconds: -1)
        #expect(try due(at: late) == 1)
        try fixture.change(.enforcePolicies(id), at: late)
        #expect(try finished() == [false, true, true] && due(at: late) == 0)
        #expect(try findings(at: late) == ["parameter-expires-soon", "parameter-unchanged"])
        fixture.now = late
        try fixture.write("a")
        #expect(try finished() == [false, true, false] && findings(at: late) == ["parameter-expires-soon"])
        try fixture.change(.enforcePolicies(id), at: start.adding(days: 9))
        #expect(try fixture.parameter("a") == nil && findings(at: late) == [])
    }

    @Test func `key rotation rewraps every version, including a late write under old keys`() throws {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent(
            "keyring-" + Keyring.randomIdentifier()
        ).path
        defer { try? FileManager.default.removeItem(atPath: path) }
        let oldKeys = fixture.store.keyring.copy()
        try fixture.createClusterWithSealedKey()
        for value in ["1", "2"] { try fixture.write("a", value) }
        try fixture.rekey(keyFile: path) { $0.phase == .rewrapping && $0.sweepCursor == nil }
        try fixture.write("a", "3", by: oldKeys)
        try fixture.write("a", "4")
        try fixture.rekey(keyFile: path) { $0.phase == .idle }
        #expect(try fixture.store.keyring.terms == 2...2 && fixture.history("a") == ["1", "2", "3", "4"])
        #expect(
            try fixture.store.parameters.verifyAll() == TableCheck(rowCount: 1, valueCount: 4, destroyedValueCount: 0))
    }
}
