import Testing

@testable import Identities

struct GroupTests {
    @Test func lifeOfAGroup() throws {
        var office = Office()
        let ops = try office.group("Ops", path: "/a/")
        #expect(ops.arn == Example.arn("group/a/Ops"))
        for name in ["c", "a", "b"] {
            try office.user(name)
            // Twice is as good as once.
            for _ in 0..<2 { try office.iam.addUser(name, toGroup: "OPS") }
        }
        #expect(try walk(by: 2) { try office.iam.group("ops", $0).users }.all.map(\.identity.name) == ["a", "b", "c"])
        #expect(try office.iam.groups(ofUser: "a", .whole).elements == [ops])

        try office.iam.updateGroup("ops", newName: "dev", newPath: "/")
        #expect(try office.iam.groups(ofUser: "a", .whole).elements.map(\.arn) == [Example.arn("group/dev")])
        try office.iam.removeUser("a", fromGroup: "dev")
        try office.iam.removeUser("a", fromGroup: "dev")
        #expect(try office.iam.groups(ofUser: "a", .whole).elements.isEmpty)
        #expect(office.iam.groups(.whole).elements.map(\.name) == ["dev"])
    }

    @Test func refusals() throws {
        var office = Office()
        try office.user("ann")
        try office.group("ops")
        try office.group("dev")
        let (noUser, noGroup) = ("The user with name x cannot be found.", "The group with name y cannot be found.")
        // Of two that are missing, the user is told.
        #expect(throws: IdentityFailure.noSuch(noUser)) { try office.iam.addUser("x", toGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noUser)) { try office.iam.removeUser("x", fromGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try office.iam.addUser("ann", toGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try office.iam.removeUser("ann", fromGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try office.iam.group("y", .whole) }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try office.iam.updateGroup("y", newName: "z") }
        #expect(throws: IdentityFailure.exists("Group with name Ops already exists.")) { try office.group("Ops") }
        #expect(throws: IdentityFailure.exists("Group with name OPS already exists.")) { try office.iam.updateGroup("dev", newName: "OPS") }
    }

    @Test func deletionOrder() throws {
        var office = Office()
        try office.user("ann")
        try office.group("ops")
        let arn = try office.policy("p")
        try office.iam.addUser("ann", toGroup: "ops")
        try office.iam.attachPolicy(arn, to: .group("ops"))
        try office.iam.putInlinePolicy("inline", Example.allowRead, on: .group("ops"))
        #expect(throws: IdentityFailure.conflict("Cannot delete entity, must remove users from group first.")) { try office.iam.deleteGroup("ops") }
        try office.iam.removeUser("ann", fromGroup: "ops")
        #expect(throws: IdentityFailure.conflict("Cannot delete entity, must detach all policies first.")) { try office.iam.deleteGroup("ops") }
        try office.iam.detachPolicy(arn, from: .group("ops"))
        #expect(throws: IdentityFailure.conflict("Cannot delete entity, must delete policies first.")) { try office.iam.deleteGroup("ops") }
        try office.iam.deleteInlinePolicy("inline", on: .group("ops"))
        try office.iam.deleteGroup("ops")
    }

    @Test func aUserIsInTenGroups() throws {
        var office = Office()
        try office.user("ann")
        for number in 0...10 { try office.group("g\(number)") }
        for number in 0..<10 { try office.iam.addUser("ann", toGroup: "g\(number)") }
        #expect(throws: IdentityFailure.limit("The maximum number of groups per user is exceeded for user: ann.")) {
            try office.iam.addUser("ann", toGroup: "g10")
        }
        try office.iam.addUser("ann", toGroup: "g3")
    }
}
