import ByteCodec
import LMDB
import Testing

@testable import KMS
@testable import Replicas
@testable import Standby
@testable import State
@testable import StateSupport

@Suite("A standby's copies of the primary's keys")
struct KeyCopyTests {
    private let account = StoreFixture.account
    private let primary = "us-east-1"
    private let standby: RegionFixture
    private let session: UInt64
    private var localKey: KeyID { id(99) }

    init() throws {
        let source = try RegionFixture(primary)
        standby = try RegionFixture("eu-west-1")
        try source.pair(with: standby)
        session = try TestDelivery(from: source, to: standby).session
    }

    private func id(_ number: UInt128) -> KeyID { KeyID(account: account, uuidValue: number) }

    private func copy(_ number: UInt128, _ aliases: [String], state: KeyRecord.State = .enabled) -> KeyCopy {
        var record = KeyRecord(id: id(number), createdAt: standby.fixture.now, policy: "{}")
        record.state = state
        return KeyCopy(record: record, aliases: aliases, grants: [])
    }

    private func send(_ updates: [KeyCopyUpdate]) throws {
        for request in KeyComparisonRequest.batches(of: updates) {
            let bytes = request.encode()
            #expect(bytes.count < 256 << 10)
            let decoded = try KeyComparisonRequest(decoding: bytes.span.bytes).copyUpdates ?? []
            let command = StandbyKeysCommand.updateCopies(region: primary, session: session, decoded)
            #expect(try standby.fixture.apply(Command(command)) == .done)
        }
    }

    private func put(_ copy: KeyCopy) throws {
        let parts = copy.parts(byteCountMax: StateLimits.deliveryBytesMax)
        try send(parts.enumerated().map { .put($1, part: UInt16($0), count: UInt16(parts.count)) })
    }

    /// Stores the keys 1 and 2, which have both matched the local key.
    private func match(first: [String], second: [String]) throws {
        for copy in [copy(1, first), copy(2, second)] {
            try put(copy)
            let summary = try standby.store.standbyKeys.summary(
                of: copy.record, alias: "a", aliases: copy.aliases, for: primary)
            let rows = try KeyHistory(of: primary, in: standby.store)
                .changedRows(for: [summary], [KeyMatch(keyID: localKey.uuid, comparison: .matches)])
            try standby.fixture.apply(Command(StandbyKeysCommand.storeRemoteKeys(region: primary, session: nil, rows)))
        }
        try send([.complete(account, keys: [id(1), id(2)])])
    }

    private func matches(_ name: String?, local: [String] = ["a"], history: Bool = false) throws -> RemoteKeyMatches {
        try RemoteKeyReader(store: standby.store).matches(
            for: RemoteKeyQuery(key: localKey, region: primary, keyName: name, includesHistory: history),
            localAliases: local)
    }

    @Test("a value's alias selects its key, whatever aliases the local key has", arguments: [[], ["b"], ["a", "b"]])
    func aliasSelectsKey(local: [String]) throws {
        try match(first: ["a"], second: ["b"])
        #expect(try matches("a", local: local).numbers == [1])
        #expect(try matches("b", local: local).numbers == [2])
        #expect(try matches("unknown", local: local).numbers == [1, 2])
        #expect(try matches(nil, local: local).numbers == [1, 2])
    }

    @Test("a key that has lost its alias decides until the redelivery", arguments: [[], ["old"]])
    func movedAlias(remaining: [String]) throws {
        try match(first: ["a"], second: [])
        try put(copy(1, remaining))
        try put(copy(2, ["a"]))
        #expect(try matches("a").numbers == [1, 2])
        try send([.redelivered(account)])
        #expect(try matches("a").numbers == [2])
        #expect(try matches("a", local: ["a", "old"]).numbers == (remaining.isEmpty ? [2] : [1, 2]))
        #expect(try matches("a", history: true).numbers == [1, 2])
    }

    @Test("deleting a local alias does not release a version that kept the name of a moved alias")
    func deletedLocalAlias() throws {
        let now = standby.fixture.now
        let basis = try #require(try standby.store.kms.key(.key(DefaultKey.id(in: account)))).basis
        let alias = KeyAlias(name: "old", key: localKey, createdAt: now, changedAt: now)
        try standby.fixture.apply(.changeKeys(ChangeKeys(basis: basis, changes: [.alias(alias)])))
        try match(first: ["a", "old"], second: [])
        try put(copy(1, ["old"]))
        try put(copy(2, ["a"]))
        try send([.redelivered(account)])
        #expect(try matches("a", local: ["a"]).numbers == [1, 2])
    }

    @Test("an unusable key refuses its own values and dropped ciphertext", arguments: [false, true])
    func unusableKey(isDeleted: Bool) throws {
        try match(first: ["a"], second: ["b"])
        if isDeleted {
            try send([.complete(account, keys: [id(2)])])
        } else {
            try put(copy(1, ["a"], state: .disabled))
        }
        #expect(try matches("a").areUnusable)
        #expect(try !matches("b").areUnusable)
        #expect(try matches(nil, history: true).areUnusable)
    }

    @Test("copies apply only while they are complete")
    func completeness() throws {
        try put(copy(1, ["a"]))
        #expect(try !matches("a").areCopied)
        try send([.complete(account, keys: [id(1)])])
        #expect(try matches("a").areCopied)
        try send([.suspend(account)])
        #expect(try !matches("a").areCopied)
    }

    @Test("grants that exceed a log entry arrive in parts, and revoked ones leave none behind")
    func manyGrants() throws {
        try match(first: ["a"], second: [])
        var key = copy(1, ["a"])
        key.record.policy = String(repeating: " ", count: 131_072)
        let context = EncryptionContext([.init(key: TagKey("k"), value: String(repeating: "v", count: 8_000))])
        let scope = KeyGrant.Scope(operations: ["Decrypt"], constraint: .init(context, isExact: true))
        for count in [70, 20, 0] {
            key.grants = (0..<count).map {
                KeyGrant(key: id(1), issuer: account, createdAt: key.record.createdAt, grantee: "\($0)", scope: scope)
            }
            try put(key)
            let isEqual = try matches("a").keys.first?.copy == key
            #expect(isEqual)
        }
    }

    @Test("an ended session cannot change the copies")
    func endedSession() throws {
        let command = StandbyKeysCommand.updateCopies(
            region: primary, session: session - 1, [.complete(account, keys: [])])
        #expect(try standby.fixture.apply(Command(command)) != .done)
        #expect(try !matches("a").areCopied)
    }
}

extension RemoteKeyMatches {
    fileprivate var numbers: [UInt128] { keys.compactMap { $0.copy?.record.id.uuidValue } }
}
