import SeededRandom
import Testing

@testable import Identities

struct RowTests {
    @Test("a change reports exactly the rows that it touches") func changesNameTheirRows() throws {
        var fixture = AccountFixture()
        try fixture.user("Ann")
        #expect(fixture.iam.takeChanges().map(\.key) == [[2] + Array("ann".utf8)])
        #expect(fixture.iam.takeChanges().isEmpty)
        try fixture.iam.updateUser("ann", newName: "bea")
        let changes = fixture.iam.takeChanges()
        #expect(changes.map { String(decoding: $0.key.dropFirst(), as: UTF8.self) } == ["ann", "bea"])
        #expect(changes.map { $0.content == nil } == [true, false])
        // A no-op update touches no rows.
        try fixture.iam.updateUser("bea", newName: "bea")
        #expect(fixture.iam.takeChanges().isEmpty)
        try fixture.iam.deleteUser("bea")
        #expect(fixture.iam.takeChanges().map { $0.content == nil } == [true])
    }

    @Test func aRefusedChangeTouchesNothing() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        try fixture.user("bea")
        _ = fixture.iam.takeChanges()
        let before = fixture.iam.contents
        #expect(throws: IdentityFailure.self) { try fixture.iam.updateUser("ann", newName: "bea", newPath: "/x/") }
        #expect(throws: IdentityFailure.self) {
            try fixture.iam.tag(.user("ann"), [IAMTag(key: "a", value: ""), IAMTag(key: "aws:", value: "")])
        }
        #expect(throws: IdentityFailure.self) { try fixture.iam.putInlinePolicy("x", "{", on: .user("ann")) }
        #expect(fixture.iam.takeChanges().isEmpty)
        #expect(fixture.iam.contents == before)
    }

    @Test("rows are JSON that other releases can read") func rowsAreReadAcrossReleases() throws {
        var iam = Example.empty
        let later = #"{"createdAt":1,"id":"AIDA1","name":"Ann","news":{"a":[1]},"path":"/"}"#
        try iam.load(key: [2] + Array("ann".utf8), content: Array(later.utf8))
        #expect(try iam.user(.name("ann")).identity.id == "AIDA1")
        try iam.tag(.user("ann"), [IAMTag(key: "k", value: "v")])
        let content = try #require(iam.takeChanges().first?.content)
        #expect(
            String(decoding: content, as: UTF8.self)
                == #"{"createdAt":1,"id":"AIDA1","name":"Ann","path":"/","tags":[{"key":"k","value":"v"}]}"#)
        // A kind of row that this release does not know.
        try iam.load(key: [200, 1], content: [1])
        iam.unload(key: [200, 1])
    }

    @Test(
        "a damaged row is reported with its key",
        arguments: ["{", #"{"name":"ann"}"#, #"{"createdAt":1,"id":"AIDA1","name":"bea","path":"/"}"#])
    func damagedRows(_ content: String) {
        var iam = Example.empty
        let key = [2] + Array("ann".utf8)
        #expect(throws: UnreadableRow(key: key)) { try iam.load(key: key, content: Array(content.utf8)) }
        #expect(iam.users.count == 0)
    }

    @Test(
        "after random changes, the rows reproduce the account and the indexes are consistent", arguments: sampled(1...8)
    ) func randomChanges(_ seed: UInt64) throws {
        var changes = RandomChanges(seed: seed)
        var store = RowStore()
        var follower = Example.empty
        for step in 1...600 {
            changes.applyOne()
            try store.take(from: &changes.fixture.iam, follower: &follower)
            guard step % 50 == 0 else { continue }
            #expect(changes.fixture.iam.inconsistencies.isEmpty)
            #expect(follower.inconsistencies.isEmpty)
            #expect(follower.contents == changes.fixture.iam.contents)
            #expect(try store.loaded().contents == changes.fixture.iam.contents)
        }
        #expect(changes.successCount > 200)
        #expect(store.rows.keys.allSatisfy { $0.count <= 200 })
    }
}
