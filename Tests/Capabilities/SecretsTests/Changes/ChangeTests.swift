import ByteCodec
import LMDB
import Testing

@testable import Secrets
@testable import SecretsSupport
@testable import State
@testable import StateSupport

@Suite("Change queries for watchers")
struct ChangeTests {
    let fixture: StoreFixture

    init() throws { fixture = try StoreFixture() }

    private func watched(_ addresses: [SecretAddress] = [], prefixes: [String] = [""]) -> WatchedSecrets {
        WatchedSecrets(addresses, prefixes: prefixes, in: StoreFixture.account)
    }

    /// Returns the names of changed secrets. Deleted secrets are prefixed with a minus sign.
    private func names(_ watched: WatchedSecrets, after position: UInt64, limit: Int = 100) throws -> (
        names: [String], through: UInt64
    )? {
        guard
            case .found(let found, let through) = try fixture.store.changes(
                of: watched, after: position, through: fixture.index, limit: limit)
        else { return nil }
        return (found.map { ($0.isDeleted ? "-" : "") + $0.arn.name.rawValue }, through)
    }

    private func remove(_ name: String) throws { try fixture.apply(.deleteSecret(.of(name), .immediately)) }

    @Test("each secret appears once, in order of last change, with and without the feed", arguments: [false, true])
    func order(hasFeed: Bool) throws {
        if hasFeed { _ = fixture.store.changeFeed.subscribe(to: watched().filter, appliedIndex: 0) }
        for name in ["a/1", "a/2", "a/3", "a/4", "b"] { _ = try fixture.create(name, token: "v1") }
        let start = fixture.index
        _ = try fixture.put("a/3", "v2")
        _ = try fixture.put("a/1", "v2")
        try remove("a/2")
        try fixture.apply(.createSecret(CreateSecret(secret: .of("a/2", suffix: "Other1"))))
        _ = try fixture.put("b", "v2")
        _ = try fixture.put("a/3", "v3")
        try fixture.apply(
            .recordAccess([AccessMark(secret: .of("a/4"), version: VersionID("v1"))], day: fixture.now.day))
        let folder = watched([.of("a/1")], prefixes: ["a/", "a/3"])
        #expect(try names(folder, after: start)?.names == ["a/1", "-a/2", "a/2", "a/3"])
        let page = try #require(try names(folder, after: start, limit: 2))
        #expect(try page.names == ["a/1", "-a/2"] && names(folder, after: page.through)?.names == ["a/2", "a/3"])
        let whole = SecretAddress(key: SecretAddress.of("a/2").key, suffix: SecretReference.of("a/2").suffix)
        #expect(try names(watched([whole], prefixes: []), after: start)?.names == ["-a/2"])
        #expect(
            try fixture.store.changes(of: folder, after: start, through: fixture.index, limit: 100, costMax: 10)
                == .tooCostly)
    }

    @Test("later catch-up pages need no scan, and return each secret once at its last change")
    func catchUp() throws {
        for number in 0..<200 { _ = try fixture.create("s\(number)", token: "v1") }
        var (seen, position) = try #require(try names(watched(), after: 0, limit: 2))
        _ = try fixture.put("s2", "v2")
        try remove("s3")
        // This budget covers two changes, but not a scan.
        let page = try fixture.store.changes(
            of: watched(), after: position, through: fixture.index, limit: 2, costMax: 150)
        #expect(page != .tooCostly)
        while position < fixture.index {
            let page = try #require(try names(watched(), after: position, limit: 2))
            seen += page.names
            position = page.through
        }
        #expect(seen == ["s0", "s1"] + (4..<200).map { "s\($0)" } + ["s2", "-s3"])
    }

    @Test("a scan skips secrets outside the caller's policies, unless they have a resource policy")
    func reach() throws {
        for name in ["pay/a", "shop/a", "shop/b"] { _ = try fixture.create(name) }
        try fixture.apply(.putResourcePolicy(.of("shop/b"), policy: "{}"))
        let reach: Set = [Array("secret:pay/".utf8)]
        guard
            case .found(let found, _) = try fixture.store.changes(
                of: watched(), after: 0, through: fixture.index, limit: 9, readablePrefixes: reach)
        else {
            throw StoreError.corrupted(table: "secrets")
        }
        #expect(found.map(\.arn.name.rawValue) == ["pay/a", "shop/b"])
    }

    @Test("a prefix may be longer than the part of a name stored in the key")
    func longNames() throws {
        let start = String(repeating: "x", count: 500)
        for end in ["a1", "b1", "c1"] { _ = try fixture.create(start + end) }
        #expect(
            try names(watched(prefixes: [start + "a", start + "c"]), after: 0)?.names == [start + "a1", start + "c1"])
    }

    @Test(
        "changes are tracked only once the state is upgraded, even for older mutations",
        arguments: [FeatureLevel.v0_8, .v0_9])
    func levels(layout: FeatureLevel) throws {
        let fixture = try StoreFixture(layout: layout)
        fixture.level = .v0_8
        _ = try fixture.create("s")
        #expect(try fixture.record("s")?.changeIndex == (layout == .v0_9 ? 1 : 0))
        try fixture.apply(.deleteSecret(.of("s"), .immediately))
        #expect(try fixture.rowCount("removals") == (layout == .v0_9 ? 2 : 0))
    }

    @Test("removals expire after two days, and older positions are reported as expired")
    func expiry() throws {
        for name in ["a", "b"] { _ = try fixture.create(name) }
        try remove("a")
        let between = fixture.index
        let due = fixture.now.adding(days: 2)
        try remove("b")
        #expect(try fixture.store.secrets.expiredTombstones(by: due.adding(milliseconds: -1), limit: 10) == [])
        #expect(try fixture.store.secrets.expiredTombstones(by: due, limit: 10) == [SecretReference.of("a").arn])
        try fixture.apply(.purgeDeletedSecret(.of("a")), at: due)
        #expect(try names(watched(), after: between - 1) == nil && names(watched(), after: between)?.names == ["-b"])
        #expect(try fixture.store.secrets.expiredTombstones(by: due, limit: 10) == [])
    }

    @Test("an account with too many removals drops the oldest")
    func limit() throws {
        for name in ["a", "b"] { _ = try fixture.create(name) }
        try remove("a")
        let store = fixture.store
        let between = fixture.index
        let key = RemovalsHeader.key(StoreFixture.account)
        var row: [UInt8] = []
        RemovalsHeader(count: RemovalsHeader.countMax).encode(to: &row)
        try store.environment.write { txn in
            try store.sealOutsideLog(row, in: store.tables.removals, key: ShortBytes { $0.write(raw: key) }, &txn)
        }
        try remove("b")
        #expect(try names(watched(), after: between - 1) == nil && names(watched(), after: between)?.names == ["-b"])
        #expect(try fixture.rowCount("removals") == 2)
    }

    @Test("rows have a stable encoding")
    func bytes() throws {
        var record = SecretRecord(
            number: 1, SecretAddress.of("s").key, suffix: SecretReference.of("s").suffix, at: StoreFixture.start)
        let before = record.encode()
        record.changeIndex = 0x0102
        let after = record.encode()
        #expect(after == [0x83, 0, 0, 0, 0, 0, 0, 1, 2] + before.dropFirst())
        #expect(try SecretRecord(decoding: after.span.bytes) == record)

        var row: [UInt8] = []
        RemovalsHeader(count: 2, prunedUpToIndex: 3).encode(to: &row)
        #expect(row == [1, 0, 0, 0, 2, 0, 0, 0, 0, 0, 0, 0, 3])

        let arn = SecretReference.of("s").arn
        let removed = ChangedSecret(
            index: 5, changedAt: Timestamp(millisecondsSince1970: 6), isDeleted: true,
            accessAttributes: SecretAccessAttributes(
                arn: arn, primaryRegion: "r", type: nil, tags: [], policy: "p", rotationFunction: nil),
            defaultKeyName: "k",
            versions: [ChangedSecret.Version(id: VersionID("v"), labels: [StagingLabel("L")], keyReference: "x")])
        var written: [UInt8] = []
        var expected: [UInt8] = [1, 0, 0, 0, 0, 0, 0, 0, 5, 0, 0, 0, 0, 0, 0, 0, 6]
        removed.encode(to: &written)
        expected.write(arn)
        expected += [1, 0x72, 0, 0, 1, 1, 0x70, 0, 1, 1, 0x6B, 1, 1, 0x76, 1, 1, 0x4C, 1, 0x78]
        let stored = written
        #expect(try stored == expected && ChangedSecret(decodingRemoved: stored.span.bytes) == removed)
    }
}
