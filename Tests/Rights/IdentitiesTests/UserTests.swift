import Testing

@testable import Identities

struct UserTests {
    @Test func userLifecycle() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("Ann", path: "/team/", tags: [IAMTag(key: "Team", value: "core")])
        #expect(ann.identity.arn == Example.arn("user/team/Ann"))
        #expect(ann.identity.createdAt == Example.now)
        #expect(ann.permissionsBoundary == nil)
        // Lookup is case-insensitive and returns the stored name.
        #expect(try fixture.iam.user(.name("aNN")) == ann)
        #expect(try fixture.iam.user(.id(ann.identity.id)) == ann)

        try fixture.key(of: "ann")
        try fixture.iam.updateUser("ann", newName: "Bea", newPath: "/")
        let bea = try fixture.iam.user(.name("bea"))
        #expect(bea.identity.arn == Example.arn("user/Bea"))
        #expect(bea.identity.id == ann.identity.id)
        #expect(bea.tags == ann.tags)
        #expect(try fixture.iam.accessKeys(of: .name("bea"), .whole).elements.map(\.userName) == ["Bea"])
        #expect(throws: IdentityFailure.noSuch("The user with name Ann cannot be found.")) {
            try fixture.iam.user(.name("Ann"))
        }
        try fixture.iam.updateUser("bea", newName: "BEA")
        #expect(try fixture.iam.user(.name("bea")).identity.name == "BEA")
    }

    @Test("a duplicate name is refused, and the error uses the requested spelling") func takenNames() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        try fixture.user("bea")
        #expect(throws: IdentityFailure.exists("User with name ANN already exists.")) { try fixture.user("ANN") }
        #expect(throws: IdentityFailure.exists("User with name Ann already exists.")) {
            try fixture.iam.updateUser("bea", newName: "Ann")
        }
        #expect(throws: IdentityFailure.noSuch("The user with name x cannot be found.")) {
            try fixture.iam.updateUser("x", newName: "ann")
        }
    }

    @Test("a user with dependents cannot be deleted, and AWS's error names them") func deletionOrder() throws {
        var fixture = AccountFixture()
        try fixture.user("ann", boundary: try fixture.policy("limit"))
        try fixture.group("ops")
        let arn = try fixture.policy("p")
        let key = try fixture.key(of: "ann")
        try fixture.iam.addUser("ann", toGroup: "ops")
        try fixture.iam.putInlinePolicy("inline", Example.allowRead, on: .user("ann"))
        try fixture.iam.attachPolicy(arn, to: .user("ann"))

        func refusal(_ what: String) -> IdentityFailure { .conflict("Cannot delete entity, must \(what) first.") }
        #expect(throws: refusal("detach all policies")) { try fixture.iam.deleteUser("ann") }
        try fixture.iam.detachPolicy(arn, from: .user("ann"))
        #expect(throws: refusal("delete policies")) { try fixture.iam.deleteUser("ann") }
        try fixture.iam.deleteInlinePolicy("inline", on: .user("ann"))
        #expect(throws: refusal("delete access keys")) { try fixture.iam.deleteUser("ann") }
        try fixture.iam.deleteAccessKey(key, of: .name("ann"))
        #expect(throws: refusal("remove users from group")) { try fixture.iam.deleteUser("ann") }
        try fixture.iam.removeUser("ann", fromGroup: "ops")
        // A boundary does not block deletion.
        try fixture.iam.deleteUser("ann")
        #expect(throws: IdentityFailure.noSuch("The user with name ann cannot be found.")) {
            try fixture.iam.deleteUser("ann")
        }
    }

    @Test func listsAreSortedByNameAndFilteredByPath() throws {
        var fixture = AccountFixture()
        for name in ["Dora", "ann", "Cleo", "bea"] { try fixture.user(name, path: name == "ann" ? "/" : "/myPath/") }
        let (all, counts) = try paginate(by: 3) { fixture.iam.users($0) }
        #expect(all.map(\.identity.name) == ["ann", "bea", "Cleo", "Dora"])
        #expect(counts == [3, 1])
        #expect(try paginate(by: 2) { fixture.iam.users($0) }.counts == [2, 2])
        #expect(fixture.iam.users(.whole, pathPrefix: "/my").elements.count == 3)
        #expect(fixture.iam.users(.whole, pathPrefix: "/none/").elements.isEmpty)
    }

    @Test("adding or deleting users between pages does not shift the next page") func paginationIsStable() throws {
        var fixture = AccountFixture()
        for name in ["a", "b", "c", "d"] { try fixture.user(name) }
        let first = fixture.iam.users(.page(of: 2))
        try fixture.iam.deleteUser("b")
        try fixture.user("aa")
        #expect(fixture.iam.users(.page(of: 2, after: first.nextMarker)).elements.map(\.identity.name) == ["c", "d"])
    }

    @Test func anAccountHasAtMost5000Users() throws {
        var fixture = AccountFixture()
        for number in 0..<5_000 { try fixture.user("user\(number)") }
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for UsersPerAccount: 5000")) {
            try fixture.user("one-more")
        }
    }
}

struct AccessKeyTests {
    @Test func accessKeyLifecycle() throws {
        var fixture = AccountFixture()
        let ann = try fixture.user("ann")
        let id = try fixture.key(of: "ann")
        #expect(try fixture.iam.accessKeys(of: .id(ann.identity.id), .whole).elements.map(\.id) == [id])
        let key = try #require(fixture.iam.signingKey(id))
        #expect(key.isActive)
        #expect(key.wrappedSecret == [1, 2, 3])
        #expect(key.user == ann.identity)

        try fixture.iam.updateAccessKey(id, of: .name("ann"), active: false)
        #expect(fixture.iam.signingKey(id)?.isActive == false)
        try fixture.iam.deleteAccessKey(id, of: .name("ann"))
        #expect(fixture.iam.signingKey(id) == nil)
        #expect(try fixture.iam.accessKeys(of: .name("ann"), .whole).elements.isEmpty)
    }

    @Test("a user has at most two keys, including inactive ones") func aUserHasTwoKeys() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        let id = try fixture.key(of: "ann")
        try fixture.key(of: "ann")
        try fixture.iam.updateAccessKey(id, of: .name("ann"), active: false)
        #expect(throws: IdentityFailure.limit("Cannot exceed quota for AccessKeysPerUser: 2")) {
            try fixture.key(of: "ann")
        }
    }

    @Test("a key belongs to one user") func keysOfOthersDoNotExist() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        try fixture.user("bea")
        let id = try fixture.key(of: "ann")
        let missing = IdentityFailure.noSuch("The Access Key with id \(id) cannot be found.")
        #expect(throws: missing) { try fixture.iam.updateAccessKey(id, of: .name("bea"), active: false) }
        #expect(throws: missing) { try fixture.iam.deleteAccessKey(id, of: .name("bea")) }
        #expect(throws: IdentityFailure.noSuch("The user with name x cannot be found.")) { try fixture.key(of: "x") }
    }

    @Test("last use is recorded at most once an hour") func lastUse() throws {
        var fixture = AccountFixture()
        try fixture.user("ann")
        let id = try fixture.key(of: "ann")
        func use(_ second: Int64) -> LastUse {
            LastUse(at: Example.now + second, region: "eu-north-1", service: "secretsmanager")
        }
        #expect(fixture.iam.lastUse(ofAccessKey: id)?.use == nil)
        #expect(fixture.iam.lastUse(ofAccessKey: id)?.userName == "ann")
        let noted = [0, 3_599, 3_600].map { fixture.iam.recordUse(of: id, use($0)) }
        #expect(noted == [true, false, true])
        #expect(fixture.iam.lastUse(ofAccessKey: id)?.use == use(3_600))

        try fixture.iam.deleteAccessKey(id, of: .name("ann"))
        #expect(fixture.iam.lastUse(ofAccessKey: id) == nil)
        let isNoted = fixture.iam.recordUse(of: id, use(9_999))
        #expect(!isNoted)
        #expect(fixture.iam.lastUses.count == 0)
    }
}
