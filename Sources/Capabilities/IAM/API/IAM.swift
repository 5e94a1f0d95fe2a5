internal import API

extension Service {
    /// AWS Identity and Access Management (iam-api.md section 2).
    static let iam = Service(
        name: "iam", format: .query(version: "2010-05-08", namespace: "https://iam.amazonaws.com/doc/2010-05-08/"),
        operations: [
            CreateUser.self, GetUser.self, UpdateUser.self, DeleteUser.self, ListUsers.self,
            CreateAccessKey.self, ListAccessKeys.self, UpdateAccessKey.self, DeleteAccessKey.self,
            GetAccessKeyLastUsed.self,
            CreateGroup.self, GetGroup.self, UpdateGroup.self, DeleteGroup.self, ListGroups.self,
            AddUserToGroup.self, RemoveUserFromGroup.self, ListGroupsForUser.self,
            CreateRole.self, GetRole.self, UpdateRole.self, UpdateRoleDescription.self, UpdateAssumeRolePolicy.self,
            DeleteRole.self,
            ListRoles.self,
            CreatePolicy.self, GetPolicy.self, DeletePolicy.self, ListPolicies.self, ListEntitiesForPolicy.self,
            CreatePolicyVersion.self, GetPolicyVersion.self, ListPolicyVersions.self, SetDefaultPolicyVersion.self,
            DeletePolicyVersion.self,
            CreateInstanceProfile.self, GetInstanceProfile.self, DeleteInstanceProfile.self, ListInstanceProfiles.self,
            ListInstanceProfilesForRole.self, AddRoleToInstanceProfile.self, RemoveRoleFromInstanceProfile.self,
            CreateOpenIDConnectProvider.self, GetOpenIDConnectProvider.self, DeleteOpenIDConnectProvider.self,
            ListOpenIDConnectProviders.self,
            UpdateOpenIDConnectProviderThumbprint.self, AddClientIDToOpenIDConnectProvider.self,
            RemoveClientIDFromOpenIDConnectProvider.self,
            CreateAccountAlias.self, DeleteAccountAlias.self, ListAccountAliases.self, GetAccountSummary.self,
            GetAccountAuthorizationDetails.self, SimulatePrincipalPolicy.self, SimulateCustomPolicy.self,
            ListCredentials<NoSSHPublicKeys>.self, ListCredentials<NoMFADevices>.self,
            ListCredentials<NoServiceSpecificCredentials>.self,
            ListCredentials<NoSigningCertificates>.self, ListVirtualMFADevices.self,
            GetLoginProfile.self, DeleteLoginProfile.self,
        ] + policyOperations(of: UserTarget.self) + policyOperations(of: GroupTarget.self)
            + policyOperations(of: RoleTarget.self)
            + boundaryOperations(of: UserTarget.self) + boundaryOperations(of: RoleTarget.self)
            + tagOperations(of: UserTarget.self) + tagOperations(of: RoleTarget.self)
            + tagOperations(of: PolicyTarget.self)
            + tagOperations(of: InstanceProfileTarget.self) + tagOperations(of: OpenIDProviderTarget.self),
        writeMode: .serialized,
        recordedParameters: RecordedParameters(
            """
            AccessKeyId AccountAlias ActionNames AssumeRolePolicyDocument CallerArn ClientID ClientIDList Description GroupName InstanceProfileName
            Key MaxItems MaxSessionDuration NewGroupName NewPath NewUserName OpenIDConnectProviderArn Path PathPrefix PermissionsBoundary PolicyArn
            PolicyDocument PolicyName PolicySourceArn ResourcePolicy RoleName SetAsDefault Status TagKeys Tags ThumbprintList Url UserName Value
            VersionId
            """, policies: ["AssumeRolePolicyDocument", "PolicyDocument", "ResourcePolicy"]),
        secretMembers: [], requiredComponents: []
    ).servingFailover()

    private static func policyOperations<Target: PolicyHolderTarget>(of target: Target.Type) -> [any Operation.Type] {
        [
            PutInlinePolicy<Target>.self, GetInlinePolicy<Target>.self, DeleteInlinePolicy<Target>.self,
            ListInlinePolicies<Target>.self,
            AttachPolicy<Target>.self, DetachPolicy<Target>.self, ListAttachedPolicies<Target>.self,
        ]
    }

    private static func boundaryOperations<Target: BoundaryTarget>(of target: Target.Type) -> [any Operation.Type] {
        [PutPermissionsBoundary<Target>.self, DeletePermissionsBoundary<Target>.self]
    }

    private static func tagOperations<Target: TaggableTarget>(of target: Target.Type) -> [any Operation.Type] {
        [TagEntity<Target>.self, UntagEntity<Target>.self, ListTags<Target>.self]
    }
}
