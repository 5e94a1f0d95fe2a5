import Testing

@testable import Identities

struct ManagedPolicyTests {
    @Test func managedPolicyLifecycle() throws {
        var fixture = AccountFixture()
        let arn = try fixture.policy("Read", path: "/team/", tags: [IAMTag(key: "k", value: "v")])
        #expect(arn == Example.arn("policy/team/Read"))
        let policy = try fixture.iam.policy(arn)
        #expect(policy.defaultVersion == "v1")
        #expect((policy.attachmentCount, policy.boundaryCount) == (0, 0))
        #expect(policy.updatedAt == policy.identity.createdAt)
        #expect(policy.description == nil)
        // ARNs are case-insensitive.
        #expect(try fixture.iam.policy(Example.arn("policy/team/READ")) == policy)
        #expect(throws: IdentityFailure.noSuch("Policy \(Example.arn("policy/Read")) was not found.")) {
            try fixture.iam.policy(Example.arn("policy/Read"))
        }
        #expect(throws: IdentityFailure.exists("A policy called READ already exists. Duplicate names are not allowed."))
        { try fixture.policy("READ") }
        try fixture.iam.deletePolicy(arn)
        #expect(throws: IdentityFailure.noSuch("Policy \(arn) was not found.")) { try fixture.iam.deletePolicy(arn) }
    }

    @Test("version numbers increase, are listed newest first, and are never reused") func versions() throws {
        var fixture = AccountFixture()
        let arn = try fixture.policy("p")
        for number in 2...5 {
            let version = try fixture.iam.createPolicyVersion(
                arn, document: Example.allowAll, asDefault: number == 3, at: Example.now + Int64(number))
            #expect(version.id == "v\(number)")
            #expect(version.isDefault == (number == 3))
        }
        #expect(try fixture.iam.policy(arn).defaultVersion == "v3")
        #expect(try fixture.iam.policy(arn).updatedAt == Example.now + 5)
        let full =
            "A managed policy can have up to 5 versions. Before you create a new version, you must delete an existing version."
        #expect(throws: IdentityFailure.limit(full)) {
            try fixture.iam.createPolicyVersion(arn, document: Example.allowAll, asDefault: false, at: Example.now)
        }
        let isDefault = IdentityFailure.conflict("Cannot delete the default version of a policy.")
        #expect(throws: isDefault) { try fixture.iam.deletePolicyVersion("v3", of: arn) }
        try fixture.iam.deletePolicyVersion("v5", of: arn)
        #expect(
            try fixture.iam.createPolicyVersion(arn, document: Example.denyAll, asDefault: false, at: Example.now).id
                == "v6")
        #expect(
            try paginate(by: 2) { try fixture.iam.policyVersions(arn, $0) }.all.map(\.id) == [
                "v6", "v4", "v3", "v2", "v1",
            ])
        #expect(try fixture.iam.policyVersion("v6", of: arn).document == Example.denyAll)
        try fixture.iam.setDefaultPolicyVersion("v1", of: arn)
        #expect(try fixture.iam.policyVersion("v1", of: arn).isDefault)
        let hasVersions =
            "This policy has more than one version. Before you delete a policy, you must delete the policy's versions. The default version is "
            + "deleted with the policy."
        #expect(throws: IdentityFailure.conflict(hasVersions)) { try fixture.iam.deletePolicy(arn) }
    }

    @Test func missingVersions() throws {
        var fixture = AccountFixture()
        let arn = try fixture.policy("p")
        let unknown = Example.arn("policy/unknown")
        let noVersion = IdentityFailure.noSuch("Policy \(arn) version v9 does not exist or is not attachable.")
        #expect(throws: noVersion) { try fixture.iam.policyVersion("v9", of: arn) }
        #expect(throws: noVersion) { try fixture.iam.setDefaultPolicyVersion("v9", of: arn) }
        #expect(throws: noVersion) { try fixture.iam.deletePolicyVersion("v9", of: arn) }
        #expect(throws: IdentityFailure.noSuch("Policy \(unknown) version v1 does not exist or is not attachable.")) {
            try fixture.iam.policyVersion("v1", of: unknown)
        }
        let noPolicy = IdentityFailure.noSuch("Policy \(unknown) does not exist or is not attachable.")
        #expect(throws: noPolicy) { try fixture.iam.policyVersions(unknown, .whole) }
        #expect(throws: noPolicy) {
            try fixture.iam.createPolicyVersion(unknown, document: Example.allowAll, asDefault: true, at: 0)
        }
    }

    @Test func sizeQuota() throws {
        var fixture = AccountFixture()
        let fitting = Example.document(ofCharacters: 6_144)
        let long = Example.document(ofCharacters: 6_145)
        let arn = try fixture.policy("p", fitting)
        let exceeded = IdentityFailure.limit("Cannot exceed quota for PolicySize: 6144")
        #expect(throws: exceeded) { try fixture.policy("q", long) }
        #expect(throws: exceeded) { try fixture.iam.createPolicyVersion(arn, document: long, asDefault: false, at: 0) }
    }

    @Test func listsCanBeFiltered() throws {
        var fixture = AccountFixture()
        let used = try fixture.policy("used")
        let boundary = try fixture.policy("limit", path: "/x/")
        try fixture.policy("AdministratorAccess")
        try fixture.user("ann", boundary: boundary)
        try fixture.iam.attachPolicy(used, to: .user("ann"))
        func names(_ page: Page<ManagedPolicy>) -> [String] { page.elements.map(\.identity.name) }
        #expect(names(fixture.iam.policies(.whole, scope: .local)) == ["AdministratorAccess", "limit", "used"])
        #expect(names(fixture.iam.policies(.whole, scope: .local, pathPrefix: "/x")) == ["limit"])
        #expect(names(fixture.iam.policies(.whole, onlyAttached: true)) == ["limit", "used"])
        #expect(names(fixture.iam.policies(.whole, usage: .permissions)) == ["used"])
        #expect(names(fixture.iam.policies(.whole, usage: .boundary)) == ["limit"])
        #expect(names(fixture.iam.policies(.whole, scope: .aws)).contains("SecretsManagerReadWrite"))
        let all = fixture.iam.policies(.whole).elements.map(\.identity.arn)
        #expect(try paginate(by: 1) { fixture.iam.policies($0) }.all.map(\.identity.arn) == all)
        #expect(Set(all).count == AWSPolicies.table.count + 3)
    }

    @Test("AWS-managed policies can be attached and read, but not changed") func policiesOfAWS() throws {
        var fixture = AccountFixture()
        let arn = "arn:aws:iam::aws:policy/AdministratorAccess"
        try fixture.user("ann")
        try fixture.iam.attachPolicy(arn, to: .user("ann"))
        #expect(try fixture.iam.policy(arn).attachmentCount == 1)
        #expect(try fixture.iam.policyVersion("v1", of: arn).document.contains(#""Action":"*""#))
        #expect(throws: IdentityFailure.self) { try fixture.iam.deletePolicy(arn) }
        #expect(throws: IdentityFailure.self) {
            try fixture.iam.createPolicyVersion(arn, document: Example.denyAll, asDefault: true, at: 0)
        }
        #expect(throws: IdentityFailure.self) { try fixture.iam.setDefaultPolicyVersion("v1", of: arn) }
        #expect(throws: IdentityFailure.self) { try fixture.iam.tag(.policy(arn: arn), [IAMTag(key: "k", value: "v")]) }
        let unknown = "arn:aws:iam::aws:policy/AmazonBraketFullAccess"
        #expect(throws: IdentityFailure.noSuch("Policy \(unknown) does not exist or is not attachable.")) {
            try fixture.iam.attachPolicy(unknown, to: .user("ann"))
        }
    }

    @Test("every AWS-managed policy document is valid", arguments: AWSPolicies.table.all.map(\.name))
    func documentsOfAWS(
        _ name: String
    ) throws {
        let record = try #require(AWSPolicies.table[SortKey(ignoringCase: name)])
        _ = try PolicyDocument(identityPolicy: record.versions[0].document.text)
    }
}
