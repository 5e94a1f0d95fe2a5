import SeededRandom
import Testing

@testable import Identities

struct RowTests {
    @Test("a change names the rows that it touches, and no others") func changesNameTheirRows() throws {
        var office = Office()
        try office.user("Ann")
        #expect(office.iam.takeChanges().map(\.key) == [[2] + Array("ann".utf8)])
        #expect(office.iam.takeChanges().isEmpty)
        try office.iam.updateUser("ann", newName: "bea")
        let changes = office.iam.takeChanges()
        #expect(changes.map { String(decoding: $0.key.dropFirst(), as: UTF8.self) } == ["ann", "bea"])
        #expect(changes.map { $0.content == nil } == [true, false])
        // What changes nothing touches nothing.
        try office.iam.updateUser("bea", newName: "bea")
        #expect(office.iam.takeChanges().isEmpty)
        try office.iam.deleteUser("bea")
        #expect(office.iam.takeChanges().map { $0.content == nil } == [true])
    }

    @Test func aRefusedChangeTouchesNothing() throws {
        var office = Office()
        try office.user("ann")
        try office.user("bea")
        _ = office.iam.takeChanges()
        let before = office.iam.contents
        #expect(throws: IdentityFailure.self) { try office.iam.updateUser("ann", newName: "bea", newPath: "/x/") }
        #expect(throws: IdentityFailure.self) { try office.iam.tag(.user("ann"), [Tag(key: "a", value: ""), Tag(key: "aws:", value: "")]) }
        #expect(throws: IdentityFailure.self) { try office.iam.putInlinePolicy("x", "{", on: .user("ann")) }
        #expect(office.iam.takeChanges().isEmpty)
        #expect(office.iam.contents == before)
    }

    @Test("rows are JSON that other releases can read") func rowsAreReadAcrossReleases() throws {
        var iam = Example.empty
        let later = #"{"createdAt":1,"id":"AIDA1","name":"Ann","news":{"a":[1]},"path":"/"}"#
        try iam.load(key: [2] + Array("ann".utf8), content: Array(later.utf8))
        #expect(try iam.user(.name("ann")).identity.id == "AIDA1")
        try iam.tag(.user("ann"), [Tag(key: "k", value: "v")])
        let content = try #require(iam.takeChanges().first?.content)
        #expect(String(decoding: content, as: UTF8.self) == #"{"createdAt":1,"id":"AIDA1","name":"Ann","path":"/","tags":[{"key":"k","value":"v"}]}"#)
        // A kind of row that this release does not know.
        try iam.load(key: [200, 1], content: [1])
        iam.forget(key: [200, 1])
    }

    @Test("damage is told, with the key of the row", arguments: ["{", #"{"name":"ann"}"#, #"{"createdAt":1,"id":"AIDA1","name":"bea","path":"/"}"#])
    func damagedRows(_ content: String) {
        var iam = Example.empty
        let key = [2] + Array("ann".utf8)
        #expect(throws: UnreadableRow(key: key)) { try iam.load(key: key, content: Array(content.utf8)) }
        #expect(iam.users.count == 0)
    }

    @Test("whatever happens, rows hold it all, and the indexes agree", arguments: sampled(1...8)) func randomChanges(_ seed: UInt64) throws {
        var changes = RandomChanges(seed: seed)
        var (store, follower) = (RowStore(), Example.empty)
        for step in 1...600 {
            changes.makeOne()
            try store.take(from: &changes.office.iam, follower: &follower)
            guard step % 50 == 0 else { continue }
            #expect(changes.office.iam.flaws.isEmpty)
            #expect(follower.flaws.isEmpty)
            #expect(follower.contents == changes.office.iam.contents)
            #expect(try store.loaded().contents == changes.office.iam.contents)
        }
        #expect(changes.successCount > 200)
        #expect(store.rows.keys.allSatisfy { $0.count <= 200 })
    }
}
