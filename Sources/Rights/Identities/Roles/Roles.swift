package struct Role: Hashable, Sendable {
    package let identity: Identity
    /// Defines who may assume the role. Users and roles appear by ARN, or by unique ID if they were deleted.
    package let trustPolicy: String
    package let description: String?
    /// In seconds.
    package let maxSessionDuration: Int
    package let lastUse: LastUse?
    package let tags: [IAMTag]
    /// The ARN of the managed policy that caps the role's permissions.
    package let permissionsBoundary: String?
}

/// Roles (iam-api.md section 7).
extension AccountIdentities {
    /// The default maximum session duration, in seconds.
    package static let maxSessionDurationDefault = 3_600

    package mutating func createRole(
        _ name: String, path: String = "/", trustPolicy: String, description: String? = nil,
        maxSessionDuration: Int = maxSessionDurationDefault,
        boundary: String? = nil, tags: [IAMTag] = [], id: String, at now: Int64
    ) throws(IdentityFailure) -> Role {
        let tags = try Self.mergedTags(tags, of: RoleRecord.self)
        let trustPolicy = try validatedTrustPolicy(trustPolicy)
        try checkCanCreate(RoleRecord.self, name)
        let record = RoleRecord(
            name: name, path: path, id: id, createdAt: now, trustPolicy: trustPolicy,
            description: description?.isEmpty == true ? nil : description,
            maxSessionDuration: maxSessionDuration, boundary: try boundary.map(boundaryID), tags: tags)
        put(record)
        return role(record)
    }

    package func role(_ name: String) throws(IdentityFailure) -> Role { role(try find(RoleRecord.self, name)) }

    package func roles(_ request: PageRequest, pathPrefix: String = "/") -> Page<Role> {
        page(RoleRecord.self, request, pathPrefix: pathPrefix).map { role($0) }
    }

    /// Updates the fields that are not nil.
    package mutating func updateRole(_ name: String, description: String? = nil, maxSessionDuration: Int? = nil)
        throws(IdentityFailure) -> Role
    {
        var record = try find(RoleRecord.self, name)
        if let description { record.description = description.isEmpty ? nil : description }
        if let maxSessionDuration { record.maxSessionDuration = maxSessionDuration }
        put(record)
        return role(record)
    }

    package mutating func updateTrustPolicy(_ document: String, ofRole name: String) throws(IdentityFailure) {
        var record = try find(RoleRecord.self, name)
        record.trustPolicy = try validatedTrustPolicy(document)
        put(record)
    }

    package mutating func deleteRole(_ name: String) throws(IdentityFailure) {
        let record = try find(RoleRecord.self, name)
        guard !isReferenced(.instanceProfile(record.id)) else {
            throw .deletionBlocked("remove roles from instance profile")
        }
        // The next grant would create the role again, without the boundary and the Denies that it has.
        guard grants.count == 0 || record.sortKey != SortKey(ignoringCase: AccessGrant.roleName) else {
            throw .deletionBlocked("revoke all grants to teams and people")
        }
        try requireNoPolicies(record)
        remove(record)
        removeLastUse(of: record.id)
    }

    func role(_ record: RoleRecord) -> Role { role(record, trustPolicy: trustPolicyForDisplay(record)) }

    func role(_ record: RoleRecord, trustPolicy: String) -> Role {
        Role(
            identity: identity(record), trustPolicy: trustPolicy, description: record.description,
            maxSessionDuration: record.maxSessionDuration, lastUse: lastUses[id: record.id]?.use, tags: record.tags,
            permissionsBoundary: record.boundary.flatMap(arn(ofPolicy:)))
    }
}
