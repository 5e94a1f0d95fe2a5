import ByteCodec
import LMDB
import Testing

@testable import Secrets
@testable import SecretsSupport

@testable import State
@testable import StateSupport

@Suite("At most a hundred versions")
struct VersionLimitTests {
    let fixture: StoreFixture

    init() throws { fixture = try StoreFixture() }

    /// A secret with a hundred versions, written a second apart.
    private func fill() throws -> Timestamp {
        _ = try fixture.create("s", token: "v1")
        for number in 2...100 { _ = try fixture.put("s", "v\(number)") }
        #expect(try fixture.record("s")?.versions.count == 100)
        return try #require(try fixture.record("s")?.versions.first?.createdAt)
    }

    @Test("within 24 hours the next write is refused and changes nothing")
    func refused() throws {
        let first = try fill()
        let before = try fixture.record("s")
        let almost = first.adding(days: 1).adding(milliseconds: -1)
        let put = Command.putSecretValue(PutSecretValue(secret: .of("s"), version: .of("v101", "v", in: "s")))
        #expect(try fixture.apply(put, at: almost) == .failed(.tooManyVersions))
        #expect(try fixture.record("s") == before)
        #expect(try fixture.rowCount("values") == 100)
    }

    @Test("after 24 hours the oldest unlabelled version makes room, its value with it")
    func dropped() throws {
        let first = try fill()
        let put = Command.putSecretValue(PutSecretValue(secret: .of("s"), version: .of("v101", "v", in: "s")))
        #expect(try fixture.apply(put, at: first.adding(days: 1)).failure == nil)
        let versions = try #require(try fixture.record("s")?.versions.map(\.id.rawValue))
        #expect(versions == (2...101).map { "v\($0)" })
        #expect(try fixture.rowCount("values") == 100)
        let again = Command.putSecretValue(PutSecretValue(secret: .of("s"), version: .of("v102", "v", in: "s")))
        #expect(try fixture.apply(again, at: first.adding(days: 1)) == .failed(.tooManyVersions), "the next one is not a day old")
        #expect(try fixture.store.secrets.value(at: .of("s"), VersionSelector(id: VersionID("v1"))) == .failure(.versionNotFound(VersionID("v1"))))
    }

    @Test("a repeated token of a full secret drops nothing")
    func repeated() throws {
        let later = try fill().adding(days: 2)
        func put(_ value: String) throws -> Outcome {
            try fixture.apply(.putSecretValue(PutSecretValue(secret: .of("s"), version: .of("v3", value, in: "s"))), at: later)
        }
        let before = try fixture.record("s")
        #expect(try put("v") == .version(SecretReference.of("s").arn, VersionID("v3"), stages: []))
        #expect(try put("other") == .failed(.tokenAlreadyUsed(VersionID("v3"), SecretReference.of("s").arn)))
        #expect(try fixture.record("s") == before)
    }

    @Test("the row of a secret hardly grows with versions that have lost their labels")
    func rowSize() throws {
        func byteCount() throws -> Int { try fixture.dump().first { $0.table == "secrets" }?.value.count ?? 0 }
        let key = "arn:aws:kms:eu-north-1:123456789012:key/12345678-1234-1234-1234-123456789012"
        try fixture.apply(.createSecret(CreateSecret(secret: .of("s"), kmsKeyID: key, version: .of("v1", "v", in: "s"))))
        for number in 2...4 { _ = try fixture.put("s", "v\(number)") }
        let before = try byteCount()
        for number in 5...100 { _ = try fixture.put("s", "v\(number)") }
        #expect(try byteCount() - before < 97 * 30)
    }

    @Test("versions whose ids have one mark are told apart")
    func marks() throws {
        var ids: [UInt32: String] = [:]
        var pair: [String] = []
        while pair.isEmpty {
            let id = VersionID("token-\(ids.count)")
            if let other = ids.updateValue(id.rawValue, forKey: id.mark) { pair = [other, id.rawValue] }
        }
        for token in pair + ["v3", "v4"] { _ = token == pair[0] ? try fixture.create("s", token: token) : try fixture.put("s", token, value: token) }
        for id in pair {
            #expect(try fixture.store.secrets.value(at: .of("s"), VersionSelector(id: VersionID(id))).get().version.versionID.rawValue == id)
        }
        _ = try fixture.move("s", "KEEP", to: pair[1])
        #expect(try fixture.labels("s")[pair[1]] == ["KEEP"])
        #expect(try fixture.record("s")?.versions.map(\.id.rawValue) == pair + ["v3", "v4"])
    }

    @Test("below the level of release 0.3, a value's row that was altered, or moved, is noticed before anything is decided by it", arguments: [true, false])
    func altered(isMoved: Bool) throws {
        let fixture = try StoreFixture(layout: .v0_2)
        for number in 1...4 { _ = number == 1 ? try fixture.create("s", token: "v1") : try fixture.put("s", "v\(number)") }
        let values = fixture.store.tables.values.raw
        try fixture.store.environment.write { txn in
            let found = try values.get(StateKeys.number(isMoved ? 2 : 1).span.bytes, in: txn)?.withUnsafeBytes { [UInt8]($0) }
            var row = try #require(found)
            // The last byte of the time of creation, behind format, length and id.
            if !isMoved { row[1 + 1 + 2 + 7] ^= 1 }
            try values.put(StateKeys.number(1).span.bytes, row.span.bytes, in: &txn)
        }
        let expected = StoreError.corrupted(table: "values")
        #expect(throws: expected) { try fixture.store.secrets.record(at: .of("s"), withDeprecated: true) }
        #expect(throws: expected) { try fixture.store.secrets.value(at: .of("s"), VersionSelector(id: VersionID("v1"))) }
        #expect(throws: expected) { try fixture.put("s", "v1") }
        #expect(try fixture.store.secrets.value(at: .of("s"), VersionSelector()).get().version.versionID == VersionID("v4"))
    }

    @Test("a labelled version stays, however old")
    func labelled() throws {
        _ = try fixture.create("s", token: "v1")
        _ = try fixture.move("s", "KEEP", to: "v1")
        for number in 2...100 { _ = try fixture.put("s", "v\(number)") }
        let later = fixture.now.adding(days: 2)
        try fixture.apply(.putSecretValue(PutSecretValue(secret: .of("s"), version: .of("v101", "v", in: "s"))), at: later)
        let versions = try #require(try fixture.record("s")?.versions.map(\.id.rawValue))
        #expect(versions.first == "v1")
        #expect(!versions.contains("v2"))
    }

    @Test("UpdateSecret with a value meets the same limit")
    func update() throws {
        _ = try fill()
        let version = NewVersion.of("v101", "v", in: "s")
        #expect(try fixture.apply(.updateSecret(UpdateSecret(secret: .of("s"), description: "d", version: version))) == .failed(.tooManyVersions))
        #expect(try fixture.record("s")?.description == nil)
        #expect(try fixture.apply(.updateSecret(UpdateSecret(secret: .of("s"), description: "d"))).failure == nil)
    }
}
