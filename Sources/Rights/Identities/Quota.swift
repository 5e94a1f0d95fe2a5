/// How many there may be of something (iam-api.md section 4).
package struct Quota: Sendable {
    /// As the refusal names it.
    let name: String
    package let max: Int

    init(_ name: String, _ max: Int) {
        self.name = name
        self.max = max
    }

    // In an account.
    static let users = Quota("UsersPerAccount", 5_000)
    static let groups = Quota("GroupsPerAccount", 300)
    static let roles = Quota("RolesPerAccount", 1_000)
    static let policies = Quota("PoliciesPerAccount", 1_500)
    static let instanceProfiles = Quota("InstanceProfilesPerAccount", 1_000)
    static let openIDProviders = Quota("OpenIdConnectProvidersPerAccount", 100)

    /// Bytes of everything that is stored of users, groups, roles and policies. AWS has no such limit, but its others would leave room for gigabytes
    /// of white space and tags; documents that people can read stay far below this.
    package static let accountSize = Quota("IdentityBytesPerAccount", 134_217_728)

    static let accessKeysPerUser = Quota("AccessKeysPerUser", 2)
    static let attachedPoliciesPerUser = Quota("PoliciesPerUser", 10)
    static let attachedPoliciesPerGroup = Quota("PoliciesPerGroup", 10)
    static let attachedPoliciesPerRole = Quota("PoliciesPerRole", 10)
    static let rolesPerInstanceProfile = Quota("InstanceSessionsPerInstanceProfile", 1)
    static let clientIDsPerProvider = Quota("ClientIdsPerOpenIdConnectProvider", 100)

    // Characters of a document, white space not counted.
    static let policySize = Quota("PolicySize", 6_144)
    static let trustPolicySize = Quota("ACLSizePerRole", 2_048)
    /// Of a trust policy that admits people who sign in, which lists them. AWS has no such policies.
    static let signInTrustPolicySize = Quota("ACLSizePerRole", 32_768)

    // With refusals of their own.
    static let userPolicySizeMax = 2_048
    static let groupPolicySizeMax = 5_120
    static let rolePolicySizeMax = 10_240
    static let versionsPerPolicyMax = 5
    static let groupsPerUserMax = 10
    static let tagsMax = 50
    static let thumbprintsMax = 5

    /// Bytes of all documents in one record. AWS counts no white space, so that a record could grow without end; this limit of ours is far above
    /// what its quotas leave to documents that people can read.
    static let documentBytesMax = 262_144

    /// - Throws: LimitExceeded if there would be too many.
    func admit(_ count: Int) throws(IdentityFailure) {
        guard count <= max else { throw exceeded }
    }

    var exceeded: IdentityFailure { IdentityFailure(.limitExceeded, "Cannot exceed quota for \(name): \(max)") }
}
