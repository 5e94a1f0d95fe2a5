/// An IAM quota (iam-api.md section 4).
package struct Quota: Sendable {
    /// The quota's name in the LimitExceeded message.
    let name: String
    package let max: Int

    init(_ name: String, _ max: Int) {
        self.name = name
        self.max = max
    }

    // Per-account quotas.
    package static let users = Quota("UsersPerAccount", 5_000)
    package static let groups = Quota("GroupsPerAccount", 300)
    package static let roles = Quota("RolesPerAccount", 1_000)
    package static let policies = Quota("PoliciesPerAccount", 1_500)
    package static let instanceProfiles = Quota("InstanceProfilesPerAccount", 1_000)
    package static let grants = Quota("AccessGrantsPerAccount", 10_000)
    package static let openIDProviders = Quota("OpenIdConnectProvidersPerAccount", 100)

    /// Total stored bytes of users, groups, roles and policies. AWS has no such limit, but its other quotas would allow
    /// gigabytes of whitespace and tags. Ordinary documents stay far below this limit.
    package static let accountSize = Quota("IdentityBytesPerAccount", 134_217_728)

    package static let accessKeysPerUser = Quota("AccessKeysPerUser", 2)
    package static let attachedPoliciesPerUser = Quota("PoliciesPerUser", 10)
    package static let attachedPoliciesPerGroup = Quota("PoliciesPerGroup", 10)
    package static let attachedPoliciesPerRole = Quota("PoliciesPerRole", 10)
    static let rolesPerInstanceProfile = Quota("InstanceSessionsPerInstanceProfile", 1)
    static let clientIDsPerProvider = Quota("ClientIdsPerOpenIdConnectProvider", 100)

    // Document sizes in characters, excluding whitespace.
    package static let policySize = Quota("PolicySize", 6_144)
    package static let trustPolicySize = Quota("ACLSizePerRole", 2_048)
    /// The larger limit for a trust policy that lists people who may sign in. AWS has no such policies.
    package static let signInTrustPolicySize = Quota("ACLSizePerRole", 32_768)

    // Limits that have their own error messages.
    package static let userPolicySizeMax = 2_048
    package static let groupPolicySizeMax = 5_120
    package static let rolePolicySizeMax = 10_240
    package static let versionsPerPolicyMax = 5
    package static let groupsPerUserMax = 10
    package static let tagsMax = 50
    static let thumbprintsMax = 5

    /// Total bytes of all documents in one record. AWS's quotas ignore whitespace, so a record could otherwise grow
    /// without bound. This limit is Conclave's own, and far above what those quotas allow for ordinary documents.
    package static let documentBytesMax = 262_144

    /// - Throws: LimitExceeded if `count` exceeds the quota.
    func check(_ count: Int) throws(IdentityFailure) {
        guard count <= max else { throw exceededError }
    }

    var exceededError: IdentityFailure { IdentityFailure(.limitExceeded, "Cannot exceed quota for \(name): \(max)") }
}
