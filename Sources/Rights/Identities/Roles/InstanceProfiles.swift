package struct InstanceProfile: Hashable, Sendable {
    package let identity: Identity
    package let role: Role?
    package let tags: [IAMTag]
}

/// Instance profiles: named containers for a role (iam-api.md section 9). Conclave runs nothing on instances, but
/// provisioning tools create them.
extension AccountIdentities {
    package mutating func createInstanceProfile(
        _ name: String, path: String = "/", tags: [IAMTag] = [], id: String, at now: Int64
    ) throws(IdentityFailure) -> InstanceProfile {
        let tags = try Self.mergedTags(tags, of: InstanceProfileRecord.self)
        try checkCanCreate(InstanceProfileRecord.self, name)
        let record = InstanceProfileRecord(name: name, path: path, id: id, createdAt: now, tags: tags)
        put(record)
        return instanceProfile(record)
    }

    package func instanceProfile(_ name: String) throws(IdentityFailure) -> InstanceProfile {
        instanceProfile(try find(InstanceProfileRecord.self, name))
    }

    package func instanceProfiles(_ request: PageRequest, pathPrefix: String = "/") -> Page<InstanceProfile> {
        page(InstanceProfileRecord.self, request, pathPrefix: pathPrefix).map { instanceProfile($0) }
    }

    package func instanceProfiles(ofRole name: String, _ request: PageRequest) throws(IdentityFailure) -> Page<
        InstanceProfile
    > {
        let role = try find(RoleRecord.self, name)
        let records = instanceProfiles.records(after: request.startAfter).filter { $0.role == role.id }
        return Page(request, of: records) { $0.sortKey }.map { instanceProfile($0) }
    }

    package mutating func deleteInstanceProfile(_ name: String) throws(IdentityFailure) {
        let record = try find(InstanceProfileRecord.self, name)
        guard record.role == nil else { throw .deletionBlocked("remove roles from instance profile") }
        remove(record)
    }

    package mutating func addRole(_ roleName: String, toInstanceProfile name: String) throws(IdentityFailure) {
        var record = try find(InstanceProfileRecord.self, name)
        let role = try find(RoleRecord.self, roleName)
        guard record.role == nil else { throw Quota.rolesPerInstanceProfile.exceededError }
        record.role = role.id
        put(record)
    }

    package mutating func removeRole(_ roleName: String, fromInstanceProfile name: String) throws(IdentityFailure) {
        var record = try find(InstanceProfileRecord.self, name)
        let role = try find(RoleRecord.self, roleName)
        guard record.role == role.id else {
            throw .notFound("Role \(roleName) in Instance Profile \(name) cannot be found.")
        }
        record.role = nil
        put(record)
    }

    func instanceProfile(_ record: InstanceProfileRecord) -> InstanceProfile {
        InstanceProfile(
            identity: identity(record), role: record.role.flatMap { roles[id: $0] }.map { role($0) }, tags: record.tags)
    }
}
