extension AccountIdentities {
    /// Returns usage counts and quotas under AWS's names (iam-api.md section 9). Unsupported features count as 0.
    ///
    /// - Parameter hasRootKeys: Whether the account's root has access keys.
    package func summary(hasRootKeys: Bool) -> [(name: String, value: Int)] {
        [
            ("Users", users.count), ("UsersQuota", Quota.users.max), ("Groups", groups.count),
            ("GroupsQuota", Quota.groups.max),
            ("Roles", roles.count), ("RolesQuota", Quota.roles.max), ("Policies", policies.count),
            ("PoliciesQuota", Quota.policies.max),
            ("PolicyVersionsInUse", policies.all.reduce(0) { $0 + $1.versions.count }),
            ("InstanceProfiles", instanceProfiles.count),
            ("InstanceProfilesQuota", Quota.instanceProfiles.max), ("Providers", openIDProviders.count),
            ("ServerCertificates", 0),
            ("MFADevices", 0), ("MFADevicesInUse", 0), ("AccountMFAEnabled", 0),
            ("AccountAccessKeysPresent", hasRootKeys ? 1 : 0),
            ("AccountPasswordPresent", 0), ("AccountSigningCertificatesPresent", 0),
            ("AccessKeysPerUserQuota", Quota.accessKeysPerUser.max),
            ("GroupsPerUserQuota", Quota.groupsPerUserMax), ("VersionsPerPolicyQuota", Quota.versionsPerPolicyMax),
            ("AttachedPoliciesPerUserQuota", Quota.attachedPoliciesPerUser.max),
            ("AttachedPoliciesPerGroupQuota", Quota.attachedPoliciesPerGroup.max),
            ("AttachedPoliciesPerRoleQuota", Quota.attachedPoliciesPerRole.max),
            ("PolicySizeQuota", Quota.policySize.max),
            ("AssumeRolePolicySizeQuota", Quota.trustPolicySize.max), ("UserPolicySizeQuota", Quota.userPolicySizeMax),
            ("GroupPolicySizeQuota", Quota.groupPolicySizeMax), ("RolePolicySizeQuota", Quota.rolePolicySizeMax),
        ]
    }
}
