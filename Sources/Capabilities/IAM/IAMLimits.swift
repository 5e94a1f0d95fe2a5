internal import API
internal import Identities
internal import Operator
internal import Policies

/// This capability's limits, for docs/reference/limits.md.
enum IAMLimits {
    static let sections = [
        LimitSection(
            "Accounts and identities",
            [
                .count(Quota.users.max, "Users of an account"),
                .count(Quota.groups.max, "Groups of an account"),
                .count(Quota.roles.max, "Roles of an account"),
                .count(Quota.policies.max, "Managed policies of an account"),
                .count(Quota.instanceProfiles.max, "Instance profiles of an account"),
                .count(Quota.openIDProviders.max, "OpenID Connect providers of an account"),
                .count(Quota.grants.max, "Grants to teams and people in an account"),
                .bytes(Quota.accountSize.max, "All identities, policies and grants of an account"),
                .count(Quota.accessKeysPerUser.max, "Access keys of a user"),
                .count(Quota.groupsPerUserMax, "Groups of a user"),
                .count(Quota.tagsMax, "Tags of an identity or policy"),
                .seconds(IAMShapes.maxSessionDuration.range.upperBound, "Duration of a role's session"),
                .seconds(AssumableRole.chainedSecondsMax, "Duration of a role's session that another role starts"),
                .seconds(
                    LongTermCaller.durationShape.range.upperBound,
                    "Duration of a user's session from GetSessionToken or GetFederationToken"),
                .seconds(
                    LongTermCaller.rootSecondsMax,
                    "Duration of the root's session from GetSessionToken or GetFederationToken"),
                .count(SessionRequest.managedPoliciesMax, "Managed policies of a session"),
                .count(SessionShapes.tagCountMax, "Tags of a session"),
            ]),
        LimitSection(
            "Policies",
            [
                .count(PolicyError.Limit.statements.rawValue, "Statements of a policy"),
                .count(PolicyError.Limit.values.rawValue, "Values in one list of a policy"),
                .bytes(PolicyError.Limit.patternBytes.rawValue, "A resource or pattern in a policy"),
                .count(PolicyReader.depthMax, "Levels of nesting in a policy"),
                .characters(PolicyReader.resourceCharacterCountMax, "A secret's policy"),
                .characters(Quota.policySize.max, "A managed policy, without white space"),
                .characters(Quota.trustPolicySize.max, "A trust policy, without white space"),
                .characters(Quota.signInTrustPolicySize.max, "A trust policy that admits people who sign in"),
                .characters(Quota.userPolicySizeMax, "A user's inline policies, without white space"),
                .characters(Quota.groupPolicySizeMax, "A group's inline policies, without white space"),
                .characters(Quota.rolePolicySizeMax, "A role's inline policies, without white space"),
                .bytes(Quota.documentBytesMax, "The inline policies of an identity, with white space"),
                .count(Quota.attachedPoliciesPerUser.max, "Managed policies attached to a user"),
                .count(Quota.attachedPoliciesPerGroup.max, "Managed policies attached to a group"),
                .count(Quota.attachedPoliciesPerRole.max, "Managed policies attached to a role"),
                .count(Quota.versionsPerPolicyMax, "Versions of a managed policy"),
                .count(StepBudget.decisionMax, "Evaluation steps of an access decision; more mean a denial"),
            ]),
    ]
}
