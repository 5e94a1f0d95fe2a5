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
        ] + policyOperations(of: UserSubject.self) + policyOperations(of: GroupSubject.self)
            + policyOperations(of: RoleSubject.self)
            + boundaryOperations(of: UserSubject.self) + boundaryOperations(of: RoleSubject.self)
            + tagOperations(of: UserSubject.self) + tagOperations(of: RoleSubject.self)
            + tagOperations(of: PolicySubject.self)
            + tagOperations(of: InstanceProfileSubject.self) + tagOperations(of: OpenIDProviderSubject.self),
        writes: .serialized,
        recorded: RecordedParameters(
            """
            AccessKeyId AccountAlias ActionNames AssumeRolePolicyDocument CallerArn ClientID ClientIDList Description GroupName InstanceProfileName
            Key MaxItems MaxSessionDuration NewGroupName NewPath NewUserName OpenIDConnectProviderArn Path PathPrefix PermissionsBoundary PolicyArn
            PolicyDocument PolicyName PolicySourceArn ResourcePolicy RoleName SetAsDefault Status TagKeys Tags ThumbprintList Url UserName Value
            VersionId
            """, policies: ["AssumeRolePolicyDocument", "PolicyDocument", "ResourcePolicy"]),
        secretMembers: [], components: [])

    private static func policyOperations<Subject: PolicyHolderSubject>(of subject: Subject.Type) -> [any Operation.Type]
    {
        [
            PutInlinePolicy<Subject>.self, GetInlinePolicy<Subject>.self, DeleteInlinePolicy<Subject>.self,
            ListInlinePolicies<Subject>.self,
            AttachPolicy<Subject>.self, DetachPolicy<Subject>.self, ListAttachedPolicies<Subject>.self,
        ]
    }

    private static func boundaryOperations<Subject: BoundedSubject>(of subject: Subject.Type) -> [any Operation.Type] {
        [PutPermissionsBoundary<Subject>.self, DeletePermissionsBoundary<Subject>.self]
    }

    private static func tagOperations<Subject: TaggedSubject>(of subject: Subject.Type) -> [any Operation.Type] {
        [TagEntity<Subject>.self, UntagEntity<Subject>.self, ListTags<Subject>.self]
    }
}
