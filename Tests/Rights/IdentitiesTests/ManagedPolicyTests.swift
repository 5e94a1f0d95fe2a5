import Testing

@testable import Identities

struct ManagedPolicyTests {
    @Test func lifeOfAManagedPolicy() throws {
        var office = Office()
        let arn = try office.policy("Read", path: "/team/", tags: [Tag(key: "k", value: "v")])
        #expect(arn == Example.arn("policy/team/Read"))
        let policy = try office.iam.policy(arn)
        #expect(policy.defaultVersion == "v1")
        #expect((policy.attachmentCount, policy.boundaryCount) == (0, 0))
        #expect(policy.updatedAt == policy.identity.createdAt)
        #expect(policy.description == nil)
        // The case of an ARN does not count.
        #expect(try office.iam.policy(Example.arn("policy/team/READ")) == policy)
        #expect(throws: IdentityFailure.noSuch("Policy \(Example.arn("policy/Read")) was not found.")) {
            try office.iam.policy(Example.arn("policy/Read"))
        }
        #expect(throws: IdentityFailure.exists("A policy called READ already exists. Duplicate names are not allowed.")) { try office.policy("READ") }
        try office.iam.deletePolicy(arn)
        #expect(throws: IdentityFailure.noSuch("Policy \(arn) was not found.")) { try office.iam.deletePolicy(arn) }
    }

    @Test("versions count up, come newest first, and no number comes twice") func versions() throws {
        var office = Office()
        let arn = try office.policy("p")
        for number in 2...5 {
            let version = try office.iam.createPolicyVersion(arn, document: Example.allowAll, asDefault: number == 3, at: Example.now + Int64(number))
            #expect(version.id == "v\(number)")
            #expect(version.isDefault == (number == 3))
        }
        #expect(try office.iam.policy(arn).defaultVersion == "v3")
        #expect(try office.iam.policy(arn).updatedAt == Example.now + 5)
        let full = "A managed policy can have up to 5 versions. Before you create a new version, you must delete an existing version."
        #expect(throws: IdentityFailure.limit(full)) {
            try office.iam.createPolicyVersion(arn, document: Example.allowAll, asDefault: false, at: Example.now)
        }
        let isDefault = IdentityFailure.conflict("Cannot delete the default version of a policy.")
        #expect(throws: isDefault) { try office.iam.deletePolicyVersion("v3", of: arn) }
        try office.iam.deletePolicyVersion("v5", of: arn)
        #expect(try office.iam.createPolicyVersion(arn, document: Example.denyAll, asDefault: false, at: Example.now).id == "v6")
        #expect(try walk(by: 2) { try office.iam.policyVersions(arn, $0) }.all.map(\.id) == ["v6", "v4", "v3", "v2", "v1"])
        #expect(try office.iam.policyVersion("v6", of: arn).document == Example.denyAll)
        try office.iam.setDefaultPolicyVersion("v1", of: arn)
        #expect(try office.iam.policyVersion("v1", of: arn).isDefault)
        let hasVersions =
            "This policy has more than one version. Before you delete a policy, you must delete the policy's versions. The default version is "
            + "deleted with the policy."
        #expect(throws: IdentityFailure.conflict(hasVersions)) { try office.iam.deletePolicy(arn) }
    }

    @Test func missingVersions() throws {
        var office = Office()
        let arn = try office.policy("p")
        let unknown = Example.arn("policy/unknown")
        let noVersion = IdentityFailure.noSuch("Policy \(arn) version v9 does not exist or is not attachable.")
        #expect(throws: noVersion) { try office.iam.policyVersion("v9", of: arn) }
        #expect(throws: noVersion) { try office.iam.setDefaultPolicyVersion("v9", of: arn) }
        #expect(throws: noVersion) { try office.iam.deletePolicyVersion("v9", of: arn) }
        #expect(throws: IdentityFailure.noSuch("Policy \(unknown) version v1 does not exist or is not attachable.")) {
            try office.iam.policyVersion("v1", of: unknown)
        }
        let noPolicy = IdentityFailure.noSuch("Policy \(unknown) does not exist or is not attachable.")
        #expect(throws: noPolicy) { try office.iam.policyVersions(unknown, .whole) }
        #expect(throws: noPolicy) { try office.iam.createPolicyVersion(unknown, document: Example.allowAll, asDefault: true, at: 0) }
    }

    @Test func sizeQuota() throws {
        var office = Office()
        let (fitting, long) = (Example.document(ofCharacters: 6_144), Example.document(ofCharacters: 6_145))
        let arn = try office.policy("p", fitting)
        let exceeded = IdentityFailure.limit("Cannot exceed quota for PolicySize: 6144")
        #expect(throws: exceeded) { try office.policy("q", long) }
        #expect(throws: exceeded) { try office.iam.createPolicyVersion(arn, document: long, asDefault: false, at: 0) }
    }

    @Test func listsAreNarrowedDown() throws {
        var office = Office()
        let (used, boundary) = (try office.policy("used"), try office.policy("limit", path: "/x/"))
        try office.policy("AdministratorAccess")
        try office.user("ann", boundary: boundary)
        try office.iam.attachPolicy(used, to: .user("ann"))
        func names(_ page: Page<ManagedPolicy>) -> [String] { page.elements.map(\.identity.name) }
        #expect(names(office.iam.policies(.whole, scope: .local)) == ["AdministratorAccess", "limit", "used"])
        #expect(names(office.iam.policies(.whole, scope: .local, pathPrefix: "/x")) == ["limit"])
        #expect(names(office.iam.policies(.whole, onlyAttached: true)) == ["limit", "used"])
        #expect(names(office.iam.policies(.whole, usage: .permissions)) == ["used"])
        #expect(names(office.iam.policies(.whole, usage: .boundary)) == ["limit"])
        #expect(names(office.iam.policies(.whole, scope: .aws)).contains("SecretsManagerReadWrite"))
        let all = office.iam.policies(.whole).elements.map(\.identity.arn)
        #expect(try walk(by: 1) { office.iam.policies($0) }.all.map(\.identity.arn) == all)
        #expect(Set(all).count == AWSPolicies.all.count + 3)
    }

    @Test("AWS's policies can be attached and read, not changed") func policiesOfAWS() throws {
        var office = Office()
        let arn = "arn:aws:iam::aws:policy/AdministratorAccess"
        try office.user("ann")
        try office.iam.attachPolicy(arn, to: .user("ann"))
        #expect(try office.iam.policy(arn).attachmentCount == 1)
        #expect(try office.iam.policyVersion("v1", of: arn).document.contains(#""Action":"*""#))
        #expect(throws: IdentityFailure.self) { try office.iam.deletePolicy(arn) }
        #expect(throws: IdentityFailure.self) { try office.iam.createPolicyVersion(arn, document: Example.denyAll, asDefault: true, at: 0) }
        #expect(throws: IdentityFailure.self) { try office.iam.setDefaultPolicyVersion("v1", of: arn) }
        #expect(throws: IdentityFailure.self) { try office.iam.tag(.policy(arn: arn), [Tag(key: "k", value: "v")]) }
        let unknown = "arn:aws:iam::aws:policy/AmazonBraketFullAccess"
        #expect(throws: IdentityFailure.noSuch("Policy \(unknown) does not exist or is not attachable.")) {
            try office.iam.attachPolicy(unknown, to: .user("ann"))
        }
    }

    @Test("every document of AWS's has a meaning", arguments: AWSPolicies.all.all.map(\.name)) func documentsOfAWS(_ name: String) throws {
        let record = try #require(AWSPolicies.all[Place(ignoringCase: name)])
        _ = try PolicyDocument(identityPolicy: record.versions[0].document.text)
    }
}
