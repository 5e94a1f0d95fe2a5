import Testing

@testable import Identities

struct GroupTests {
    @Test func groupLifecycle() throws {
        var fixture = AccountFixture()
        let ops = try fixture.group("Ops", path: "/a/")
        #expect(ops.arn == Example.arn("group/a/Ops"))
        for name in ["c", "a", "b"] {
            try fixture.user(name)
            // Adding a user is idempotent.
            for _ in 0..<2 { try fixture.iam.addUser(name, toGroup: "OPS") }
        }
        #expect(
            try paginate(by: 2) { try fixture.iam.group("ops", $0).users }.all.map(\.identity.name) == ["a", "b", "c"])
        #expect(try fixture.iam.groups(ofUser: "a", .whole).elements == [ops])

        try fixture.iam.updateGroup("ops", newName: "dev", newPath: "/")
        #expect(try fixture.iam.groups(ofUser: "a", .whole).elements.map(\.arn) == [Example.arn("group/dev")])
        try fixture.iam.removeUser("a", fromGroup: "dev")
        try fixture.iam.removeUser("a", fromGroup: "dev")
        #expect(try fixture.iam.groups(ofUser: "a", .whole).elements.isEmpty)
        #expect(fixture.iam.groups(.whole).elements.map(\.name) == ["dev"])
    }

    @Test func refusals() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        try fixture.group("ops")
        try fixture.group("dev")
        let noUser = "The user with name x cannot be found."
        let noGroup = "The group with name y cannot be found."
        // If both are missing, the error names the user.
        #expect(throws: IdentityFailure.noSuch(noUser)) { try fixture.iam.addUser("x", toGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noUser)) { try fixture.iam.removeUser("x", fromGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try fixture.iam.addUser("ann", toGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try fixture.iam.removeUser("ann", fromGroup: "y") }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try fixture.iam.group("y", .whole) }
        #expect(throws: IdentityFailure.noSuch(noGroup)) { try fixture.iam.updateGroup("y", newName: "z") }
        #expect(throws: IdentityFailure.exists("Group with name Ops already exists.")) { try fixture.group("Ops") }
        #expect(throws: IdentityFailure.exists("Group with name OPS already exists.")) {
            try fixture.iam.updateGroup("dev", newName: "OPS")
        }
    }

    @Test func deletionOrder() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        try fixture.group("ops")
        let arn = try fixture.policy("p")
        try fixture.iam.addUser("ann", toGroup: "ops")
        try fixture.iam.attachPolicy(arn, to: .group("ops"))
        try fixture.iam.putInlinePolicy("inline", Example.allowRead, on: .group("ops"))
        #expect(throws: IdentityFailure.conflict("Cannot delete entity, must remove users from group first.")) {
            try fixture.iam.deleteGroup("ops")
        }
        try fixture.iam.removeUser("ann", fromGroup: "ops")
        #expect(throws: IdentityFailure.conflict("Cannot delete entity, must detach all policies first.")) {
            try fixture.iam.deleteGroup("ops")
        }
        try fixture.iam.detachPolicy(arn, from: .group("ops"))
        #expect(throws: IdentityFailure.conflict("Cannot delete entity, must delete policies first.")) {
            try fixture.iam.deleteGroup("ops")
        }
        try fixture.iam.deleteInlinePolicy("inline", on: .group("ops"))
        try fixture.iam.deleteGroup("ops")
    }

    @Test func aUserIsInAtMostTenGroups() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        for number in 0...10 { try fixture.group("g\(number)") }
        for number in 0..<10 { try fixture.iam.addUser("ann", toGroup: "g\(number)") }
        #expect(throws: IdentityFailure.limit("The maximum number of groups per user is exceeded for user: ann.")) {
            try fixture.iam.addUser("ann", toGroup: "g10")
        }
        try fixture.iam.addUser("ann", toGroup: "g3")
    }
}
