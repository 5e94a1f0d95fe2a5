import Testing

@testable import Identities

struct UserTests {
    @Test func lifeOfAUser() throws {
        var office = Office()
        let ann = try office.user("Ann", path: "/team/", tags: [Tag(key: "Team", value: "core")])
        #expect(ann.identity.arn == Example.arn("user/team/Ann"))
        #expect(ann.identity.createdAt == Example.now)
        #expect(ann.permissionsBoundary == nil)
        // Case does not count; the answer has the stored name.
        #expect(try office.iam.user(.name("aNN")) == ann)
        #expect(try office.iam.user(.id(ann.identity.id)) == ann)

        try office.key(of: "ann")
        try office.iam.updateUser("ann", newName: "Bea", newPath: "/")
        let bea = try office.iam.user(.name("bea"))
        #expect(bea.identity.arn == Example.arn("user/Bea"))
        #expect(bea.identity.id == ann.identity.id)
        #expect(bea.tags == ann.tags)
        #expect(try office.iam.accessKeys(of: .name("bea"), .whole).elements.map(\.userName) == ["Bea"])
        #expect(throws: IdentityFailure.noSuch("The user with name Ann cannot be found.")) { try office.iam.user(.name("Ann")) }
        try office.iam.updateUser("bea", newName: "BEA")
        #expect(try office.iam.user(.name("bea")).identity.name == "BEA")
    }

    @Test("a taken name is refused in the spelling that was asked for") func takenNames() throws {
        var office = Office()
        try office.user("ann")
        try office.user("bea")
        #expect(throws: IdentityFailure.exists("User with name ANN already exists.")) { try office.user("ANN") }
        #expect(throws: IdentityFailure.exists("User with name Ann already exists.")) { try office.iam.updateUser("bea", newName: "Ann") }
        #expect(throws: IdentityFailure.noSuch("The user with name x cannot be found.")) { try office.iam.updateUser("x", newName: "ann") }
    }

    @Test("a user goes when nothing hangs on it any more, and AWS says what does") func deletionOrder() throws {
        var office = Office()
        try office.user("ann", boundary: try office.policy("limit"))
        try office.group("ops")
        let arn = try office.policy("p")
        let key = try office.key(of: "ann")
        try office.iam.addUser("ann", toGroup: "ops")
        try office.iam.putInlinePolicy("inline", Example.allowRead, on: .user("ann"))
        try office.iam.attachPolicy(arn, to: .user("ann"))

        func refusal(_ what: String) -> IdentityFailure { .conflict("Cannot delete entity, must \(what) first.") }
        #expect(throws: refusal("detach all policies")) { try office.iam.deleteUser("ann") }
        try office.iam.detachPolicy(arn, from: .user("ann"))
        #expect(throws: refusal("delete policies")) { try office.iam.deleteUser("ann") }
        try office.iam.deleteInlinePolicy("inline", on: .user("ann"))
        #expect(throws: refusal("delete access keys")) { try office.iam.deleteUser("ann") }
        try office.iam.deleteAccessKey(key, of: .name("ann"))
        #expect(throws: refusal("remove users from group")) { try office.iam.deleteUser("ann") }
        try office.iam.removeUser("ann", fromGroup: "ops")
        // A boundary does not block.
        try office.iam.deleteUser("ann")
        #expect(throws: IdentityFailure.noSuch("The user with name ann cannot be found.")) { try office.iam.deleteUser("ann") }
    }

    @Test func listsGoByNameAndPath() throws {
        var office = Office()
        for name in ["Dora", "ann", "Cleo", "bea"] { try office.user(name, path: name == "ann" ? "/" : "/myPath/") }
        let (all, counts) = try walk(by: 3) { office.iam.users($0) }
        #expect(all.map(\.identity.name) == ["ann", "bea", "Cleo", "Dora"])
        #expect(counts == [3, 1])
        #expect(try walk(by: 2) { office.iam.users($0) }.counts == [2, 2])
        #expect(office.iam.users(.whole, pathPrefix: "/my").elements.count == 3)
        #expect(office.iam.users(.whole, pathPrefix: "/none/").elements.isEmpty)
    }

    @Test("who comes or goes between two pages moves nobody") func pagesHoldStill() throws {
        var office = Office()
        for name in ["a", "b", "c", "d"] { try office.user(name) }
        let first = office.iam.users(.page(of: 2))
        try office.iam.deleteUser("b")
        try office.user("aa")
        #expect(office.iam.users(.page(of: 2, after: first.marker)).elements.map(\.identity.name) == ["c", "d"])
    }

    @Test func anAccountHas5000Users() throws {
        var office = Office()
        for number in 0..<5_000 { try office.user("user\(number)") }
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for UsersPerAccount: 5000")) { try office.user("one-more") }
    }
}

struct AccessKeyTests {
    @Test func lifeOfAnAccessKey() throws {
        var office = Office()
        let ann = try office.user("ann")
        let id = try office.key(of: "ann")
        #expect(try office.iam.accessKeys(of: .id(ann.identity.id), .whole).elements.map(\.id) == [id])
        let key = try #require(office.iam.signingKey(id))
        #expect(key.isActive)
        #expect(key.wrappedSecret == [1, 2, 3])
        #expect(key.user == ann.identity)

        try office.iam.setAccessKey(id, of: .name("ann"), active: false)
        #expect(office.iam.signingKey(id)?.isActive == false)
        try office.iam.deleteAccessKey(id, of: .name("ann"))
        #expect(office.iam.signingKey(id) == nil)
        #expect(try office.iam.accessKeys(of: .name("ann"), .whole).elements.isEmpty)
    }

    @Test("inactive keys count, too") func aUserHasTwoKeys() throws {
        var office = Office()
        try office.user("ann")
        let id = try office.key(of: "ann")
        try office.key(of: "ann")
        try office.iam.setAccessKey(id, of: .name("ann"), active: false)
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for AccessKeysPerUser: 2")) { try office.key(of: "ann") }
    }

    @Test("a key belongs to one user") func keysOfOthersDoNotExist() throws {
        var office = Office()
        try office.user("ann")
        try office.user("bea")
        let id = try office.key(of: "ann")
        let missing = IdentityFailure.noSuch("The Access Key with id \(id) cannot be found.")
        #expect(throws: missing) { try office.iam.setAccessKey(id, of: .name("bea"), active: false) }
        #expect(throws: missing) { try office.iam.deleteAccessKey(id, of: .name("bea")) }
        #expect(throws: IdentityFailure.noSuch("The user with name x cannot be found.")) { try office.key(of: "x") }
    }

    @Test("a use is written down once an hour") func lastUse() throws {
        var office = Office()
        try office.user("ann")
        let id = try office.key(of: "ann")
        func use(_ second: Int64) -> LastUse { LastUse(at: Example.now + second, region: "eu-north-1", service: "secretsmanager") }
        #expect(office.iam.lastUse(ofAccessKey: id)?.use == nil)
        #expect(office.iam.lastUse(ofAccessKey: id)?.userName == "ann")
        let noted = [0, 3_599, 3_600].map { office.iam.noteUse(of: id, use($0)) }
        #expect(noted == [true, false, true])
        #expect(office.iam.lastUse(ofAccessKey: id)?.use == use(3_600))

        try office.iam.deleteAccessKey(id, of: .name("ann"))
        #expect(office.iam.lastUse(ofAccessKey: id) == nil)
        let isNoted = office.iam.noteUse(of: id, use(9_999))
        #expect(!isNoted)
        #expect(office.iam.lastUses.count == 0)
    }
}
