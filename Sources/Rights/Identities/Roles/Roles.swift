package struct Role: Hashable, Sendable {
    package let identity: Identity
    /// Who may take the role; users and roles by their ARNs, or by unique id if they are gone.
    package let trustPolicy: String
    package let description: String?
    /// In seconds.
    package let maxSessionDuration: Int
    package let lastUse: LastUse?
    package let tags: [Tag]
    /// ARN of the managed policy that bounds what the role can be granted.
    package let permissionsBoundary: String?
}

/// Roles (iam-api.md section 7).
extension AccountIdentities {
    /// Seconds that a session can last, unless the role says otherwise.
    package static let sessionDurationDefault = 3_600

    package mutating func createRole(
        _ name: String, path: String = "/", trustPolicy: String, description: String? = nil, maxSessionDuration: Int = sessionDurationDefault,
        boundary: String? = nil, tags: [Tag] = [], id: String, at now: Int64
    ) throws(IdentityFailure) -> Role {
        let tags = try Self.merged(tags, of: RoleRecord.self)
        let trustPolicy = try checkedTrust(trustPolicy)
        try admit(RoleRecord.self, name)
        let record = RoleRecord(
            name: name, path: path, id: id, createdAt: now, trustPolicy: trustPolicy, description: description?.isEmpty == true ? nil : description,
            maxSessionDuration: maxSessionDuration, boundary: try boundary.map(boundaryID), tags: tags)
        put(record)
        return role(record)
    }

    package func role(_ name: String) throws(IdentityFailure) -> Role { role(try find(RoleRecord.self, name)) }

    package func roles(_ request: PageRequest, pathPrefix: String = "/") -> Page<Role> {
        page(RoleRecord.self, request, pathPrefix: pathPrefix).map { role($0) }
    }

    /// Changes what is given.
    package mutating func updateRole(_ name: String, description: String? = nil, maxSessionDuration: Int? = nil) throws(IdentityFailure) -> Role {
        var record = try find(RoleRecord.self, name)
        if let description { record.description = description.isEmpty ? nil : description }
        if let maxSessionDuration { record.maxSessionDuration = maxSessionDuration }
        put(record)
        return role(record)
    }

    package mutating func updateTrustPolicy(_ document: String, ofRole name: String) throws(IdentityFailure) {
        var record = try find(RoleRecord.self, name)
        record.trustPolicy = try checkedTrust(document)
        put(record)
    }

    package mutating func deleteRole(_ name: String) throws(IdentityFailure) {
        let record = try find(RoleRecord.self, name)
        guard !isNeeded(.profile(record.id)) else { throw .mustFirst("remove roles from instance profile") }
        try requireNoPolicies(record)
        remove(record)
        forgetUse(of: record.id)
    }

    func role(_ record: RoleRecord) -> Role { role(record, trustPolicy: shownTrust(record)) }

    func role(_ record: RoleRecord, trustPolicy: String) -> Role {
        Role(
            identity: identity(record), trustPolicy: trustPolicy, description: record.description,
            maxSessionDuration: record.maxSessionDuration, lastUse: lastUses[id: record.id]?.use, tags: record.tags,
            permissionsBoundary: record.boundary.flatMap(arn(ofPolicy:)))
    }
}
